"""The names in the history of the live steps. A target is an object of the manifests, as ``ObjectId`` prints it."""

from __future__ import annotations

# Parts of the history: an observation's ``scenario``. A drill's name is also the aspect of its results.
STARTS = "starts"
ISOLATED = "isolated"
SURVIVES = "survives"
KILL = "pod killed"
DRAIN = "node drained"
DELETE = "pod deleted"
ROLLOUT = "rollout"
FAST = "fast"
DRILLS = (KILL, DRAIN, DELETE, ROLLOUT)
OF_SURVIVES = (SURVIVES, *DRILLS)

# Operations, beside those of every ledger and fault.
APPLY = "apply"
"""Only refusals are recorded."""
START = "start"
SERVICE_PORT = "service-port"
CANARY = "canary"
PROBE = "probe"
HOST_NAME = "host-name"
BUCKET = "bucket"
SUBJECT = "subject"
"""A workload before the drills; OK if it runs."""
DROPPED_OUT = "dropped-out"
"""A workload that did not become ready again after others were disrupted."""
LEDGER = "ledger"
"""Whether a server takes a write with the credentials of the manifests."""
SHARED = "shared"
"""Whether another pod of the server has that write."""
SAMPLE = "sample"
RATE = "rate"
HTTP_LOAD = "http-load"

STRANGER = "a pod of another namespace"
"""The source of probes from sim's own pod."""
