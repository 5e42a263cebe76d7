"""Why a workload lacks ready pods, from their states and events. Pure."""

from __future__ import annotations

import math
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from datetime import datetime

from sim.backends.kubernetes.resources import Object, name_of, uid_of
from sim.verify.cluster.view import is_ending, is_ready

_WAITING_FOR_GOOD = frozenset(
    {"CreateContainerConfigError", "CreateContainerError", "InvalidImageName", "ErrImagePull", "ImagePullBackOff"}
)
_OF_VOLUMES = frozenset({"FailedMount", "FailedAttachVolume"})
_CRASHES = 2
UNSCHEDULABLE = "Unschedulable"
ENDED_BY_PROBE = frozenset({0, 137, 143})
"""The exit codes of a container that its node has stopped."""


@dataclass(frozen=True, slots=True)
class Cause:
    """``reason`` is Kubernetes' word for it. ``previous``: the log to read is that of the container's last run.

    ``seen_at_s`` (since the epoch) is the latest time at which it was certainly still so: infinite for what only a
    change of the manifests ends, the start of the run that crashed, and 0 for what time may heal.
    ``quoted``: the parts of ``message`` that the pod's programs wrote. ``doubt``: why a longer wait might have helped.
    """

    reason: str
    message: str
    seen_at_s: float = 0.0
    pod: str = ""
    container: str = ""
    previous: bool = False
    quoted: tuple[str, ...] = ()
    doubt: str = ""

    @property
    def may_be_a_time_out(self) -> bool:
        return not self.seen_at_s or self.reason == "Unhealthy"


def cause_of(controller: Object, pods: Sequence[Object], warnings: Sequence[Object]) -> Cause:
    """The most definite cause. ``controller`` may be empty; ``warnings`` are events, the latest first."""
    unready = [pod for pod in pods if not is_ready(pod) and not is_ending(pod)]
    found = [cause for pod in unready for cause in _of_pod(pod, _about(pod, warnings))]
    for condition in controller.get("status", {}).get("conditions", ()):
        if condition["type"] in {"ReplicaFailure", "Failed"} and condition["status"] == "True":
            crashed = next((each for each in found if each.container), Cause("", ""))
            message = "; ".join(filter(None, (condition.get("message"), crashed.message)))
            return replace(crashed, reason=condition["reason"], message=message, seen_at_s=math.inf)
    if not unready and controller:
        refusals = (each for each in _about(controller, warnings) if each["reason"] == "FailedCreate")
        found += [Cause("FailedCreate", each["message"], math.inf) for each in refusals]
    ending = [name_of(pod) for pod in pods if is_ending(pod)]
    if ending:  # its successor may be waiting for its volume or its place
        return Cause("Terminating", f"{', '.join(ending)} has not ended yet")
    return max(found, key=lambda cause: cause.seen_at_s, default=Cause("NoPod", "no pod was created"))


def why_unschedulable(pod: Object) -> str:
    """The scheduler's words; empty unless it has found no node."""
    conditions = (each for each in pod["status"].get("conditions", ()) if each["type"] == "PodScheduled")
    return next(
        (each.get("message") or UNSCHEDULABLE for each in conditions if each.get("reason") == UNSCHEDULABLE), ""
    )


def _about(found: Object, events: Sequence[Object]) -> list[Object]:
    return [each for each in events if each["involvedObject"].get("uid") == uid_of(found)]


def _of_pod(pod: Object, warnings: Sequence[Object]) -> Iterator[Cause]:
    status, name = pod["status"], name_of(pod)
    if why := why_unschedulable(pod):
        yield Cause(UNSCHEDULABLE, why, math.inf, name)
    containers = [*status.get("initContainerStatuses", ()), *status.get("containerStatuses", ())]
    if not status.get("podIP"):  # a pod gets its address once it has its volumes
        for event in (each for each in warnings if each["reason"] in _OF_VOLUMES):
            # A CSI driver without an attach step reports that while it mounts.
            reason = "FailedAttachVolume" if "Multi-Attach" in event["message"] else event["reason"]
            yield Cause(reason, event["message"], math.inf, name)
    probe = next((each["message"] for each in warnings if each["reason"] == "Unhealthy"), "")
    for container in containers:
        if not container["ready"]:
            yield from _of_container(name, container, probe, has_failed=status.get("phase") == "Failed")
    yield Cause("NotReady", f"the pod is {status.get('phase', 'Pending')}", pod=name)


def _of_container(pod: str, container: Object, probe: str, *, has_failed: bool) -> Iterator[Cause]:
    state, name = container["state"], container["name"]
    waiting, output = state.get("waiting", {}), probe.partition(": ")[2]
    if waiting.get("reason") in _WAITING_FOR_GOOD:
        yield Cause(waiting["reason"], waiting.get("message", ""), math.inf, pod, name)
    ended = state.get("terminated") or container.get("lastState", {}).get("terminated")
    by_probe = bool(ended) and probe.startswith(("Liveness", "Startup")) and ended["exitCode"] in ENDED_BY_PROBE
    # One restart is no crash loop: a drill may have caused it, and what matters is why this run is not ready.
    is_second_run = "running" in state and container["restartCount"] < _CRASHES
    if ended and is_second_run and not by_probe and ended.get("reason") != "OOMKilled":
        ended = None
    if ended and not (state.get("terminated") and ended["exitCode"] == 0 and not container["restartCount"]):
        reason = "OOMKilled" if ended.get("reason") == "OOMKilled" else "Unhealthy" if by_probe else "CrashLoopBackOff"
        how = f"container {name} ended with exit code {ended['exitCode']}, restarts: {container['restartCount']}"
        message = "; ".join(filter(None, (how, ended.get("message"), probe if by_probe else "")))
        repeated = (container["restartCount"] >= _CRASHES or has_failed) and ended.get("startedAt")
        began_s = datetime.fromisoformat(ended["startedAt"]).timestamp() if repeated else 0.0
        yield Cause(reason, message, began_s, pod, name, "terminated" not in state, (ended.get("message", ""), output))
    elif "running" in state:
        reason, message = ("Unhealthy", probe) if probe else ("NotReady", f"container {name} is not ready")
        yield Cause(reason, message, 0.0, pod, name, quoted=(output,))
