"""Records what happens to every pod of the workloads: readiness, restarts, liveness probes, and how it ends."""

from __future__ import annotations

import threading
from collections.abc import Iterator
from dataclasses import dataclass, field
from datetime import datetime
from typing import TypedDict

from sim.cluster.inspection.pod_status import container_statuses, is_ending
from sim.cluster.inspection.readiness import has_condition
from sim.cluster.resources import Object, name_of, namespace_of, uid_of
from sim.history import Outcome
from sim.manifests.discover.model import Workload
from sim.verify.cluster.deployed import Deployed
from sim.verify.cluster.recorder import Recorder
from sim.verify.cluster.symptoms.sightings import TIMED_OUT, container_in
from sim.verify.cluster.view import controller_of, owner_of
from sim.verify.events.pods import (
    ContainerRestart,
    ContainerStop,
    LivenessFailure,
    LivenessKill,
    PodChange,
    PodEnding,
    PodTransition,
)

_SIGKILL = 137
_TIMESTAMP_TOLERANCE_S = 2.0
"""The API's times are whole seconds."""


@dataclass(slots=True)
class _TrackedPod:
    """A pod as it was last seen.

    ``ending``: its metadata when it was first seen to end. The kubelet's last deletion changes that.
    """

    workload: Workload
    pod: Object
    ending: Object = field(default_factory=dict)


class _PodFields(TypedDict):
    """What every change of one pod has."""

    target: str
    outcome: Outcome
    pod: str


def _pod_fields(workload: Workload, pod: str) -> _PodFields:
    return _PodFields(target=str(workload.id), outcome=Outcome.OK, pod=pod)


@dataclass(slots=True)
class PodChanges:
    """Follows the pods and their events. ``recorder`` is that of the drill in progress; None records nothing."""

    platform: Deployed
    recorder: Recorder | None
    _pods: dict[str, _TrackedPod] = field(default_factory=dict)
    _owners: dict[tuple[str, str, str], Workload] = field(default_factory=dict)
    _lock: threading.Lock = field(default_factory=threading.Lock)

    def start(self) -> None:
        view = self.platform.view
        with self._lock:
            view.follow(self._handle_pod_change, self._handle_event)
            for workload in self.platform.workloads:
                self._owners[workload.namespace, *controller_of(workload)] = workload
                self._pods |= {uid_of(pod): _TrackedPod(workload, pod) for pod in view.pods(workload)}

    def _handle_pod_change(self, event_type: str, pod: Object) -> None:
        with self._lock:
            workload = self._owners.get((namespace_of(pod), *owner_of(pod))) if self.recorder else None
            if workload is None:
                return
            of_pod = _pod_fields(workload, name_of(pod))
            if uid_of(pod) not in self._pods:
                self._pods[uid_of(pod)] = _TrackedPod(workload, {"status": {}})
                self._record(PodChange(**of_pod, change=PodTransition.CREATED))
            tracked = self._pods[uid_of(pod)]
            for change in self._changes(tracked, pod, of_pod):
                self._record(change)
            tracked.pod = pod
            if event_type == "DELETED":
                self._record(PodChange(**of_pod, change=PodTransition.GONE))
                del self._pods[uid_of(pod)]

    def _changes(self, tracked: _TrackedPod, pod: Object, of_pod: _PodFields) -> Iterator[PodChange]:
        """What has happened to the pod since it was last seen. Notes in ``tracked`` when it begins to end."""
        if is_ending(pod) and not tracked.ending:
            tracked.ending = pod["metadata"]
            has_pre_stop = any("preStop" in container.get("lifecycle", {}) for container in pod["spec"]["containers"])
            yield PodEnding(**of_pod, change=PodTransition.ENDING, pre_stop=has_pre_stop)
        if not tracked.ending and has_condition(pod, "Ready") != has_condition(tracked.pod, "Ready"):
            yield PodChange(
                **of_pod, change=PodTransition.READY if has_condition(pod, "Ready") else PodTransition.UNREADY
            )
        yield from self._container_changes(tracked, pod, of_pod)

    def _container_changes(self, tracked: _TrackedPod, pod: Object, of_pod: _PodFields) -> Iterator[PodChange]:
        """The restarts of its containers, and how those that run the user's program have stopped."""
        before = container_statuses(tracked.pod)
        for name, status in container_statuses(pod).items():
            earlier = before.get(name, {"restartCount": 0, "state": {}})
            if status["restartCount"] > earlier["restartCount"]:
                exit_code = status.get("lastState", {}).get("terminated", {}).get("exitCode", 0)
                yield ContainerRestart(**of_pod, change=PodTransition.RESTARTED, container=name, exit_code=exit_code)
            ended = status["state"].get("terminated")
            is_own = self.platform.provided.get(tracked.workload.id, {}).get(name) is not None
            if ended and tracked.ending and is_own and "running" in earlier["state"]:
                yield ContainerStop(
                    **of_pod,
                    change=PodTransition.KILLED if _was_killed(ended, tracked.ending) else PodTransition.STOPPED,
                    container=name,
                    exit_code=ended["exitCode"],
                    grace_s=tracked.ending.get("deletionGracePeriodSeconds", 0),
                )

    def _handle_event(self, event_type: str, event: Object) -> None:
        """Records a failed liveness probe, or the kill that follows it."""
        involved = event.get("involvedObject", {})
        message = event.get("message", "")
        is_kill = event.get("reason") == "Killing" and "failed liveness probe" in message
        if event_type == "DELETED" or not (is_kill or message.startswith("Liveness probe failed")):
            return
        with self._lock:
            tracked = self._pods.get(involved.get("uid", ""))
            if tracked is None or tracked.ending:
                return
            of_pod = _pod_fields(tracked.workload, involved["name"])
            container = container_in(event)
            if is_kill:
                self._record(LivenessKill(**of_pod, change=PodTransition.LIVENESS_KILL, container=container))
                return
            failure = LivenessFailure(
                **of_pod,
                change=PodTransition.LIVENESS_FAILED,
                container=container,
                timed_out=bool(TIMED_OUT.search(message)),
                # What an exec probe prints may hold secrets that sim has not read.
                message=message.strip() if self.platform.cluster.capabilities.knows_all_secrets else "",
            )
            self._record(failure)

    def _record(self, change: PodChange) -> None:
        if recorder := self.recorder:
            recorder.record(change)


def _was_killed(ended: Object, ending: Object) -> bool:
    """Whether the container got SIGKILL at the end of its grace period, which is the ``deletionTimestamp``."""
    if ended["exitCode"] != _SIGKILL or ended.get("reason") == "OOMKilled" or not ended.get("finishedAt"):
        return False
    late = datetime.fromisoformat(ended["finishedAt"]) - datetime.fromisoformat(ending["deletionTimestamp"])
    return late.total_seconds() >= -_TIMESTAMP_TOLERANCE_S
