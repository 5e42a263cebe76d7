"""When a pod's containers were starting, as its status tells. Pure."""

from __future__ import annotations

from collections.abc import Iterator
from datetime import datetime

from sim.cluster.inspection.pod_status import container_statuses
from sim.cluster.resources import Object

_SHORTEST_START_S = 4.0
"""Without a probe, a container is Ready before it has done anything."""
_LONGEST_START_S = 60.0
"""A pod that became Ready later may have been Ready before: the status has only the last change."""
_ROUNDING_S = 1.0
"""Its times have whole seconds."""


def has_never_served(pod: Object) -> bool:
    """Whether it is still in its first start, so that all its files are from that."""
    ready = _condition(pod, "Ready")
    if ready.get("status") == "True" or any(status["ready"] for status in pod["status"].get("containerStatuses", ())):
        return False
    return _time_s(ready.get("lastTransitionTime")) <= _time_s(pod["status"].get("startTime")) + _ROUNDING_S


def was_starting(pod: Object, at_s: float) -> bool:
    """Whether that time is in its first start, or in a restart that the status still shows."""
    return any(first_s <= at_s <= last_s + _ROUNDING_S for first_s, last_s in _starts(pod))


def end_of_start_s(pod: Object) -> float:
    """The latest time at which a new pod is still starting. Only probes tell that it has ended earlier."""
    probes = {"readinessProbe", "startupProbe"}
    if all(probes & container.keys() for container in pod["spec"]["containers"]):
        return max(last_s for _, last_s in _starts(pod)) + _ROUNDING_S
    return max(first_s for first_s, _ in _starts(pod)) + _LONGEST_START_S


def _starts(pod: Object) -> Iterator[tuple[float, float]]:
    ready = _condition(pod, "Ready")
    ready_s = _time_s(ready.get("lastTransitionTime")) if ready.get("status") == "True" else 0.0
    longest_s = _SHORTEST_START_S
    for status in container_statuses(pod).values():
        for state in (*status["state"].values(), *status.get("lastState", {}).values()):
            if started_s := _time_s(state.get("startedAt")):
                took_s = _SHORTEST_START_S
                if state is status["state"].get("running"):
                    took_s = min(max(ready_s - started_s, took_s), _LONGEST_START_S)
                longest_s = max(longest_s, took_s)
                yield started_s, started_s + took_s
    for status in pod["status"].get("initContainerStatuses", ()):
        if done := status["state"].get("terminated"):
            yield _time_s(done.get("startedAt")), _time_s(done.get("finishedAt"))
    # The status forgets the first start after two restarts. It is taken to have lasted as long as the last.
    created_s = _time_s(pod["metadata"]["creationTimestamp"])
    yield created_s, max(created_s, _time_s(pod["status"].get("startTime"))) + longest_s


def _condition(pod: Object, kind: str) -> Object:
    return next((each for each in pod["status"].get("conditions", ()) if each["type"] == kind), {})


def _time_s(timestamp: str | None) -> float:
    return datetime.fromisoformat(timestamp).timestamp() if timestamp else 0.0
