"""The control plane's timings. Most differ from Kubernetes' defaults, so that a drill takes seconds, not minutes."""

AUTOSCALER_SYNC_S = 5
"""How often a HorizontalPodAutoscaler is evaluated. Default: 15."""

AUTOSCALER_DOWNSCALE_WINDOW_S = 30
"""How long the need for fewer pods must last, unless the autoscaler's ``behavior`` says it. Default: 300."""

AUTOSCALER_CPU_INITIALIZATION_S = 300
"""In a pod this young, only CPU measured entirely after it became ready counts. As the default."""

AUTOSCALER_INITIAL_READINESS_S = 30
"""A pod that turns unready this soon after its start counts as never having been ready. As the default."""

METRICS_WINDOW_S = 10
"""How often metrics-server asks the kubelets; it allows no less. Its manifests: 15."""
LONGEST_BACK_OFF_S = 5
"""The longest pause before a kubelet restarts a container that keeps ending. Default: 300."""
NODE_MONITOR_PERIOD_S = 2
"""How often the nodes' Leases are checked. Default: 5."""

NODE_GRACE_S = 22
"""How long a node may be silent before it is unreachable. Default: 50.

A kubelet here renews its Lease every 5 s, so a machine that stalls for 15 s loses no node.
"""

DEFAULT_TOLERATION_S = 5
"""How long a pod without a toleration of its own stays on a node that is not ready or unreachable. Default: 300."""

SYSTEM_CPU_SHARES = 16 * 1024
"""The CPU weight of the control plane, which a real cluster gives CPU of its own. A node has 1024."""

GO_ENVIRONMENT = {"GOGC": "300"}
"""Makes Kubernetes' own programs collect garbage less often, which leaves that CPU time to the pods."""
