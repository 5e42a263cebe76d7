"""Reads the parts of a pod that several parts of the node need. Pure."""

from __future__ import annotations

import re
from datetime import UTC, datetime
from fractions import Fraction

from sim.backends.kubernetes.resources import Object
from sim.errors import SimError

ALLOCATABLE = {"cpu": "32", "memory": "128Gi", "ephemeral-storage": "500Gi", "pods": "110"}
"""What each node advertises. Not the machine's: the production overlay requests more than a laptop has."""

_QUANTITY = re.compile(r"(.*?)([KMGTPE]i|[numkMGTPE])?")
_FACTORS = {
    **{f"{letter}i": Fraction(1024) ** power for power, letter in enumerate("KMGTPE", 1)},
    **{letter: Fraction(1000) ** power for power, letter in enumerate("num kMGTPE", -3)},
}


class CannotStartError(SimError):
    """A container has to wait. ``reason`` is the kubelet's word for it in the pod's status."""

    def __init__(self, message: str, reason: str = "CreateContainerConfigError") -> None:
        super().__init__(message)
        self.reason = reason


def uid_of(found: Object) -> str:
    return str(found["metadata"]["uid"])


def init_containers(pod: Object) -> list[Object]:
    return list(pod["spec"].get("initContainers", ()))


def all_containers(pod: Object) -> list[Object]:
    """In the order in which they start."""
    return [*init_containers(pod), *pod["spec"]["containers"]]


def sidecars(pod: Object) -> list[Object]:
    return [container for container in init_containers(pod) if container.get("restartPolicy") == "Always"]


def has_ended(pod: Object) -> bool:
    return pod.get("status", {}).get("phase") in {"Succeeded", "Failed"}


def reported_containers(pod: Object) -> dict[str, Object]:
    """Each container's status as the API server has it."""
    status = pod.get("status", {})
    return {one["name"]: one for key in ("initContainerStatuses", "containerStatuses") for one in status.get(key, ())}


def port_number(container: Object, port: int | str) -> int | None:
    """None for a name that the container does not declare."""
    if isinstance(port, int):
        return port
    return next((one["containerPort"] for one in container.get("ports", ()) if one.get("name") == port), None)


def quantity(text: str) -> Fraction:
    """Any quantity that the API server accepts, also zero, which a topology may not have."""
    match = _QUANTITY.fullmatch(text)
    number, suffix = match.groups() if match else (text, None)
    return Fraction(number) * _FACTORS[suffix or " "]


def resource(container: Object, kind: str, name: str) -> Fraction:
    """``kind`` is ``limits`` or ``requests``. Zero when there is none."""
    return quantity(container.get("resources", {}).get(kind, {}).get(name, "0"))


def timestamp(epoch_s: float) -> str:
    return datetime.fromtimestamp(epoch_s, UTC).strftime("%Y-%m-%dT%H:%M:%SZ")


def epoch_seconds(text: str) -> float:
    return datetime.fromisoformat(text).timestamp()
