"""A symptom while it is being watched, and the signs of one in a pod's status. Pure."""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import dataclass
from datetime import datetime

from sim.cluster.inspection.pod_status import container_statuses
from sim.cluster.resources import Object
from sim.verify.cluster.not_ready import NotReadyCause
from sim.verify.events.symptoms import SymptomKind

TIMED_OUT = re.compile(r"timed? ?out|deadline exceeded", re.IGNORECASE)
_PROBE = re.compile(r"(liveness|readiness|startup) probe", re.IGNORECASE)


@dataclass(frozen=True, slots=True)
class Lineage:
    """The kind and name of an object, then of its owner, and so on."""

    namespace: str
    links: tuple[tuple[str, str], ...]


@dataclass(slots=True, kw_only=True)
class Sighting:
    """The fields are those of ``Symptom``, with times of the clock. ``pod`` is empty for another object."""

    kind: SymptomKind
    lineage: Lineage
    pod: Object
    cause: NotReadyCause
    began_s: float
    ended_s: float
    lasts: bool = False
    log: str = ""
    was_ready: bool = True
    has_started: bool = True
    is_old: bool = False
    exit_code: int = 0
    ran_s: float = 0.0

    @property
    def probe(self) -> str:
        return probe_in(self.cause)

    @property
    def probe_spec(self) -> Object:
        return container_spec(self.pod, self.cause.container).get(self.probe) or {}

    @property
    def timeout_s(self) -> float:
        if not self.probe or not TIMED_OUT.search(self.cause.message):
            return 0.0
        failures = 1 if self.kind is SymptomKind.PROBE_FAILURE else self.probe_spec.get("failureThreshold", 3)
        return float(failures * self.probe_spec.get("timeoutSeconds", 1))


def probe_in(cause: NotReadyCause) -> str:
    """Returns the field of the probe that has failed; empty if none has."""
    named = _PROBE.search(cause.message) if cause.reason == "Unhealthy" else None
    return f"{named[1].lower()}Probe" if named else ""


def runs_to_completion(pod: Object) -> bool:
    return pod["spec"].get("restartPolicy") in {"Never", "OnFailure"}


def container_spec(pod: Object, name: str) -> Object:
    spec = pod.get("spec", {})
    containers = [*spec.get("initContainers", ()), *spec.get("containers", ())]
    return next((container for container in containers if container["name"] == name), {})


def container_in(event: Object) -> str:
    """Returns the name of the container that an event is about; empty if it is about none."""
    return str(event.get("involvedObject", {}).get("fieldPath", "")).partition("{")[2].removesuffix("}")


def ended_runs(pod: Object) -> Iterator[tuple[str, Object, bool]]:
    """Yields each container's name, how one of its runs ended, and whether another has followed that one.

    An init container that has done its work is left out.
    """
    initial = {spec["name"] for spec in pod["spec"].get("initContainers", ()) if "restartPolicy" not in spec}
    for name, status in container_statuses(pod).items():
        for state in ("lastState", "state"):
            ended = status.get(state, {}).get("terminated")
            if ended and (ended["exitCode"] or name not in initial):
                yield name, ended, state == "lastState"


def duration_of_run_s(ended: Object) -> float:
    if not ended.get("startedAt") or not ended.get("finishedAt") or ended.get("reason") == "StartError":
        return 0.0
    return (datetime.fromisoformat(ended["finishedAt"]) - datetime.fromisoformat(ended["startedAt"])).total_seconds()
