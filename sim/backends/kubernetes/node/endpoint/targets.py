"""Finds the engine's container that a request means, from the pod's status, with the kubelet's error messages. Pure."""

from __future__ import annotations

from collections.abc import Iterator
from http import HTTPStatus

from sim.backends.kubernetes.node.endpoint.exchange import HttpError
from sim.backends.kubernetes.resources import Object, name_of


def container_statuses(pod: Object) -> Iterator[Object]:
    for kind in ("initContainerStatuses", "containerStatuses", "ephemeralContainerStatuses"):
        yield from pod.get("status", {}).get(kind, ())


def engine_id(status: Object) -> str:
    """Empty when there is no container yet."""
    return str(status.get("containerID", "")).rpartition("/")[2]


def running_container(pod: Object, name: str) -> str:
    """Raises HttpError."""
    status = _status_of(pod, name)
    if "running" not in status.get("state", {}):
        raise HttpError(HTTPStatus.BAD_REQUEST, f'container "{name}" in pod "{name_of(pod)}" is not running')
    return engine_id(status)


def container_with_log(pod: Object, name: str, *, previous: bool) -> str:
    """While a container waits for its restart, the one that ended last. Raises HttpError."""
    status = _status_of(pod, name)
    state, earlier = status.get("state", {}), engine_id(status.get("lastState", {}).get("terminated", {}))
    where = f'container "{name}" in pod "{name_of(pod)}"'
    if previous:
        found, missing = earlier, f"previous terminated {where} not found"
    else:
        found = earlier if "waiting" in state else engine_id(status)
        missing = f"{where} is waiting to start: {state.get('waiting', {}).get('reason', 'ContainerCreating')}"
    if not found:
        raise HttpError(HTTPStatus.BAD_REQUEST, missing)
    return found


def _status_of(pod: Object, name: str) -> Object:
    return next((status for status in container_statuses(pod) if status["name"] == name), {})
