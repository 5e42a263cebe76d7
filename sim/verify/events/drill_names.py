"""The names of the drills that a check knows. Each is also that drill's part of the history."""

DRAINED, EVICTED = "node drained", "pods evicted"
"""The drain on sim's own cluster, and on the user's. The first is also the aspect of a drain that was not tried."""
DELETED = "pod deleted"
FULL_STOP = "full stop"
HANG = "hang"
PARTITION = "partition"
ROLLOUT = "rollout"
