"""What a pod's status says of it and of its containers."""

from __future__ import annotations

from sim.cluster.inspection.readiness import has_condition
from sim.cluster.resources import Object, uid_of


def is_ending(pod: Object) -> bool:
    return "deletionTimestamp" in pod["metadata"]


def is_ready(pod: Object) -> bool:
    return not is_ending(pod) and has_condition(pod, "Ready")


def has_ended(pod: Object) -> bool:
    return pod["status"].get("phase") in {"Succeeded", "Failed"}


def is_running(pod: Object) -> bool:
    """Whether all its containers have started, and it is not ending.

    One that crashes or still starts is the kubelet's business.
    """
    statuses = statuses_after_init(pod)
    return not is_ending(pod) and bool(statuses) and all(status.get("started") for status in statuses)


def statuses_after_init(pod: Object) -> list[Object]:
    """Those of its ``containers``; empty until the kubelet has reported on them."""
    return list(pod.get("status", {}).get("containerStatuses", ()))


def container_statuses(pod: Object) -> dict[str, Object]:
    """By name, those of its init containers first."""
    statuses = [*pod["status"].get("initContainerStatuses", ()), *statuses_after_init(pod)]
    return {status["name"]: status for status in statuses}


def restarts_of(pod: Object) -> int:
    return sum(status["restartCount"] for status in container_statuses(pod).values())


def restarts_after_init(pod: Object) -> int:
    return sum(status["restartCount"] for status in statuses_after_init(pod))


def run_of(pod: Object) -> tuple[str, int]:
    """The pod's UID and its count of restarts, which together change with each restart of a container."""
    return uid_of(pod), restarts_after_init(pod)
