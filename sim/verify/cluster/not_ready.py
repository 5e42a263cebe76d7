"""Why a workload lacks ready pods, from their states and events. Pure."""

from __future__ import annotations

import math
import re
import time
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from datetime import datetime

from sim.cluster.inspection.pod_status import container_statuses, is_ending, is_ready
from sim.cluster.resources import Object, name_of, uid_of
from sim.verify.events.pods import STOPPED_BY_KUBELET

_WAITING_FOR_GOOD = frozenset(
    {"CreateContainerConfigError", "CreateContainerError", "InvalidImageName", "ErrImagePull", "ImagePullBackOff"}
)
_VOLUME_FAILURES = frozenset({"FailedMount", "FailedAttachVolume"})
_CRASH_LOOP_RESTARTS = 2
_CLIENT_ERROR = re.compile(r"statuscode: 4(?!08|29)\d\d")
UNSCHEDULABLE = "Unschedulable"
BY_HAND = {"cronjob.kubernetes.io/instantiate": "manual"}
"""The annotation of a Job that was made from a CronJob outside its schedule."""


@dataclass(frozen=True, slots=True)
class NotReadyCause:
    """Why a workload is not ready.

    ``reason`` is Kubernetes' word for it. ``previous``: the log to read is that of the container's last run.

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
    allowed_s: float = math.inf
    """If a wait has run out: what it allows on a quiet machine."""
    accepted_host: str = ""

    @property
    def is_rejected(self) -> bool:
        """Whether a probe is answered with a client error. No lack of CPU brings that about."""
        return self.reason == "Unhealthy" and bool(_CLIENT_ERROR.search(self.message))

    @property
    def may_be_a_time_out(self) -> bool:
        return not self.is_rejected and (not self.seen_at_s or self.reason == "Unhealthy")

    def confirmed(self) -> NotReadyCause:
        """A crash is no time-out, however busy the machine is."""
        is_crash = self.reason in {"CrashLoopBackOff", "OOMKilled"}
        return replace(self, seen_at_s=self.seen_at_s or time.time()) if is_crash else self


def cause_of(controller: Object, pods: Sequence[Object], warnings: Sequence[Object]) -> NotReadyCause:
    """The most definite cause. ``controller`` may be empty; ``warnings`` are events, the latest first."""
    unready = [pod for pod in pods if not is_ready(pod) and not is_ending(pod)]
    causes = [cause for pod in unready for cause in _pod_causes(pod, _events_about(pod, warnings))]
    if failure := _controller_failure(controller, causes):
        return failure
    if not unready and controller:
        causes += _creation_failures(controller, warnings)
    ending = [name_of(pod) for pod in pods if is_ending(pod)]
    if ending:  # its successor may be waiting for its volume or its place
        return NotReadyCause("Terminating", f"{', '.join(ending)} has not ended yet")
    return max(causes, key=lambda cause: cause.seen_at_s, default=NotReadyCause("NoPod", "no pod was created"))


def _controller_failure(controller: Object, pod_causes: Sequence[NotReadyCause]) -> NotReadyCause | None:
    """The failure that the controller's conditions report, joined with the first cause in a container."""
    for condition in controller.get("status", {}).get("conditions", ()):
        if condition["type"] in {"ReplicaFailure", "Failed"} and condition["status"] == "True":
            crashed = next((cause for cause in pod_causes if cause.container), NotReadyCause("", ""))
            message = _joined(condition.get("message"), crashed.message)
            # Any other Job keeps its own reason, which is part of a key that users may have accepted.
            is_of_a_cron_job = BY_HAND.items() <= (controller.get("metadata", {}).get("annotations") or {}).items()
            reason = crashed.reason if is_of_a_cron_job and crashed.reason == "OOMKilled" else condition["reason"]
            return replace(crashed, reason=reason, message=message, seen_at_s=math.inf)
    return None


def _creation_failures(controller: Object, warnings: Sequence[Object]) -> list[NotReadyCause]:
    return [
        NotReadyCause("FailedCreate", event["message"], seen_at_s=math.inf)
        for event in _events_about(controller, warnings)
        if event["reason"] == "FailedCreate"
    ]


def why_unschedulable(pod: Object) -> str:
    """The scheduler's words; empty unless it has found no node."""
    for condition in pod["status"].get("conditions", ()):
        if condition["type"] == "PodScheduled" and condition.get("reason") == UNSCHEDULABLE:
            return str(condition.get("message") or UNSCHEDULABLE)
    return ""


def _events_about(subject: Object, events: Sequence[Object]) -> list[Object]:
    return [event for event in events if event["involvedObject"].get("uid") == uid_of(subject)]


def _pod_causes(pod: Object, warnings: Sequence[Object]) -> Iterator[NotReadyCause]:
    status, name = pod["status"], name_of(pod)
    if why := why_unschedulable(pod):
        yield NotReadyCause(UNSCHEDULABLE, why, seen_at_s=math.inf, pod=name)
    if not status.get("podIP"):  # a pod gets its address once it has its volumes
        for event in warnings:
            if event["reason"] not in _VOLUME_FAILURES:
                continue
            # A CSI driver without an attach step reports that while it mounts.
            reason = "FailedAttachVolume" if "Multi-Attach" in event["message"] else event["reason"]
            yield NotReadyCause(reason, event["message"], seen_at_s=math.inf, pod=name)
    probe = next((event["message"] for event in warnings if event["reason"] == "Unhealthy"), "")
    for container in container_statuses(pod).values():
        if not container["ready"]:
            before_end = _liveness_failure_behind(container, warnings) or probe
            yield from _container_causes(name, container, probe, before_end, has_failed=status.get("phase") == "Failed")
    yield NotReadyCause("NotReady", f"the pod is {status.get('phase', 'Pending')}", pod=name)


def _liveness_failure_behind(container: Object, warnings: Sequence[Object]) -> str:
    """The message of a liveness probe that has failed in its last run. Later failures of other probes bury it."""
    ended = container["state"].get("terminated") or container.get("lastState", {}).get("terminated") or {}
    for event in warnings if ended.get("startedAt") else ():
        is_own = event["involvedObject"].get("fieldPath", "").endswith(f"{{{container['name']}}}")
        is_of_that_run = (event.get("lastTimestamp") or "") >= ended["startedAt"]
        if is_own and is_of_that_run and event["message"].startswith("Liveness"):
            return str(event["message"])
    return ""


def _container_causes(
    pod: str, container: Object, probe: str, probe_before_end: str, *, has_failed: bool
) -> Iterator[NotReadyCause]:
    """The causes in a container's status. ``probe`` is the message of the pod's latest failed probe."""
    state, name = container["state"], container["name"]
    waiting = state.get("waiting", {})
    if waiting.get("reason") in _WAITING_FOR_GOOD:
        yield NotReadyCause(waiting["reason"], waiting.get("message", ""), seen_at_s=math.inf, pod=pod, container=name)
    ended = state.get("terminated") or container.get("lastState", {}).get("terminated")
    if ended and _is_a_crash(container, ended, probe):
        yield _crash_cause(pod, container, ended, probe_before_end, has_failed=has_failed)
    elif "running" in state and probe:
        yield failed_probe(pod, name, probe)
    elif "running" in state:
        yield NotReadyCause("NotReady", f"container {name} is not ready", pod=pod, container=name)


def _is_a_crash(container: Object, ended: Object, probe: str) -> bool:
    """Whether the end of the container's last run explains why it is not ready."""
    state, restarts = container["state"], container["restartCount"]
    # One restart is no crash loop: a drill may have caused it, and what matters is why this run is not ready.
    is_second_run = "running" in state and restarts < _CRASH_LOOP_RESTARTS
    if is_second_run and _crash_reason(ended, probe) == "CrashLoopBackOff":
        return False
    has_completed = bool(state.get("terminated")) and ended["exitCode"] == 0 and not restarts
    return not has_completed


def _crash_cause(pod: str, container: Object, ended: Object, probe: str, *, has_failed: bool) -> NotReadyCause:
    name, restarts = container["name"], container["restartCount"]
    how = f"container {name} ended with exit code {ended['exitCode']}, restarts: {restarts}"
    is_definite = restarts >= _CRASH_LOOP_RESTARTS or has_failed
    began_s = 0.0
    # A command that could not be executed has a startedAt of 1970.
    began_at = ended.get("finishedAt" if ended.get("reason") == "StartError" else "startedAt")
    if is_definite and began_at:
        began_s = datetime.fromisoformat(began_at).timestamp()
    return NotReadyCause(
        reason=_crash_reason(ended, probe),
        message=_joined(how, ended.get("message"), probe if _is_ended_by_probe(ended, probe) else ""),
        seen_at_s=began_s,
        pod=pod,
        container=name,
        previous="terminated" not in container["state"],
        quoted=(ended.get("message", ""), _probe_output(probe)),
    )


def _crash_reason(ended: Object, probe: str) -> str:
    if ended.get("reason") == "OOMKilled":
        return "OOMKilled"
    return "Unhealthy" if _is_ended_by_probe(ended, probe) else "CrashLoopBackOff"


def _is_ended_by_probe(ended: Object, probe: str) -> bool:
    return probe.startswith(("Liveness", "Startup")) and ended["exitCode"] in STOPPED_BY_KUBELET


def failed_probe(pod: str, container: str, message: str) -> NotReadyCause:
    return NotReadyCause("Unhealthy", message, pod=pod, container=container, quoted=(_probe_output(message),))


def _probe_output(probe: str) -> str:
    return probe.partition(": ")[2]


def _joined(*messages: str | None) -> str:
    return "; ".join(message for message in messages if message)
