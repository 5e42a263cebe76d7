"""The health of an object by its status, in Argo CD's words."""

from __future__ import annotations

from collections.abc import Iterable

from sim.cluster.resources import Object

HEALTHY, PROGRESSING, MISSING, DEGRADED = "Healthy", "Progressing", "Missing", "Degraded"
_BEST_FIRST = (HEALTHY, PROGRESSING, MISSING, DEGRADED)
_READY = ("Ready", "AllReplicasReady", "Available")
"""The conditions by which pods and the operators' resources say that they work."""


def worst(healths: Iterable[str]) -> str:
    return max(healths, key=_BEST_FIRST.index, default=HEALTHY)


def health_of(live: Object | None) -> str:
    if live is None:
        return MISSING
    status = live.get("status") or {}
    conditions = {condition.get("type"): condition for condition in status.get("conditions") or ()}
    true = {name for name, condition in conditions.items() if condition.get("status") == "True"}
    if "Failed" in true or conditions.get("Progressing", {}).get("reason") == "ProgressDeadlineExceeded":
        return DEGRADED
    match live["kind"]:
        case "Deployment" | "StatefulSet":
            counts = ("replicas", "updatedReplicas", "availableReplicas")
            done = _rolled_out(live, live["spec"].get("replicas", 1), counts)
        case "DaemonSet":
            counts = ("currentNumberScheduled", "updatedNumberScheduled", "numberAvailable")
            done = _rolled_out(live, status.get("desiredNumberScheduled", 0), counts)
        case "Job":
            done = "Complete" in true
        case "PersistentVolumeClaim":
            done = status.get("phase") == "Bound"
        case _:
            done = all(name in true for name in _READY if name in conditions)
    return HEALTHY if done else PROGRESSING


def holds_updates_back(controller: Object) -> bool:
    """Whether some pods keep an older template on purpose."""
    spec = controller["spec"]
    strategy = spec.get("updateStrategy") or {}
    return bool(spec.get("paused") or strategy.get("type") == "OnDelete" or _partition(controller))


def _partition(controller: Object) -> int:
    strategy = controller["spec"].get("updateStrategy") or {}
    return int((strategy.get("rollingUpdate") or {}).get("partition") or 0)


def _rolled_out(live: Object, wanted: int, counts: Iterable[str]) -> bool:
    status = live.get("status") or {}
    observed = status.get("observedGeneration", 0) >= live["metadata"]["generation"]
    if holds_updates_back(live):
        counts = [count for count in counts if not count.startswith("updated")]
        # As kubectl does, wait for the pods of a StatefulSet whose ordinal is at least the partition.
        if (partition := _partition(live)) and status.get("updatedReplicas", 0) < wanted - partition:
            return False
    return observed and all(status.get(count, 0) == wanted for count in counts)
