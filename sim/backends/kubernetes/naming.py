"""Labels, annotations and container names that the parts of a cluster share."""

from __future__ import annotations

from sim.backends.containers import labels
from sim.backends.kubernetes.resources import Object, name_of, namespace_of

POD_UID = "sim.pod-uid"
CONTAINER = "sim.container"
NODE = "sim.node"
"""Labels of a pod's containers, beside the stack's. The pause container has no ``CONTAINER``."""

POWER, OFF = "sim.local/power", "off"
"""While a Node has this annotation it is a machine without power: its containers are killed, and it reports nothing."""

HOLD = "sim.local/hold"
"""While a Pod has this annotation its ended containers are not restarted: a drill decides how long a server is down."""

PREVIOUS = "_previous"
"""Added to a container's name when the node restarts it; the one before that is removed."""

_UID_CHARACTERS = 8


def pod_key(pod: Object) -> str:
    """Differs between two pods of one name, such as a StatefulSet's pod and its successor."""
    return f"{namespace_of(pod)}_{name_of(pod)}_{pod['metadata']['uid'][:_UID_CHARACTERS]}"


def pause_name(cluster_id: str, pod: Object) -> str:
    return labels.pause_name(cluster_id, pod_key(pod))


def container_name(cluster_id: str, pod: Object, container: str) -> str:
    """The current container of that name in the pod, running or ended."""
    return labels.container_name(cluster_id, f"{pod_key(pod)}_{container}")
