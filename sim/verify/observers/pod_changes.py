"""Records what happens to every pod of the workloads: readiness, restarts, liveness probes, and how it ends."""

from __future__ import annotations

import re
import threading
from collections.abc import Iterator
from dataclasses import dataclass, field
from datetime import datetime

from sim.backends.kubernetes.readiness import has_condition
from sim.backends.kubernetes.resources import Object, name_of, namespace_of, uid_of
from sim.history import Outcome
from sim.manifests.discover.model import Workload
from sim.verify.cluster.deployed import Deployed
from sim.verify.cluster.recorder import Recorder
from sim.verify.cluster.view import controller_of, is_ending, owner_of
from sim.verify.events import operations as ops
from sim.verify.events.pods import Change

_SIGKILL = 137
_EARLY_S = 2.0
"""The API's times are whole seconds."""
_TIMED_OUT = re.compile(r"timed? ?out|deadline exceeded", re.IGNORECASE)


@dataclass(slots=True)
class _Known:
    """``ending``: its metadata when it was first seen to end. The kubelet's last deletion changes that."""

    workload: Workload
    pod: Object
    ending: Object = field(default_factory=dict)


@dataclass(slots=True)
class PodChanges:
    """``recorder`` is that of the drill in progress; with None nothing is recorded."""

    platform: Deployed
    recorder: Recorder | None
    _pods: dict[str, _Known] = field(default_factory=dict)
    _owners: dict[tuple[str, str, str], Workload] = field(default_factory=dict)
    _lock: threading.Lock = field(default_factory=threading.Lock)

    def start(self) -> None:
        view = self.platform.view
        with self._lock:
            view.follow(self._pod_changed, self._event_came)
            for workload in self.platform.workloads:
                self._owners[workload.namespace, *controller_of(workload)] = workload
                self._pods |= {uid_of(pod): _Known(workload, pod) for pod in view.pods(workload)}

    def _pod_changed(self, change: str, pod: Object) -> None:
        with self._lock:
            workload = self._owners.get((namespace_of(pod), *owner_of(pod))) if self.recorder else None
            if workload is None:
                return
            if uid_of(pod) not in self._pods:
                self._pods[uid_of(pod)] = _Known(workload, {"status": {}})
                self._record(workload, name_of(pod), Change.CREATED, {})
            known = self._pods[uid_of(pod)]
            for found, detail in self._changes(known, pod):
                self._record(workload, name_of(pod), found, detail)
            known.pod = pod
            if change == "DELETED":
                self._record(workload, name_of(pod), Change.GONE, {})
                del self._pods[uid_of(pod)]

    def _changes(self, known: _Known, pod: Object) -> Iterator[tuple[Change, Object]]:
        if is_ending(pod) and not known.ending:
            known.ending = pod["metadata"]
            yield (
                Change.ENDING,
                {"pre_stop": any("preStop" in each.get("lifecycle", {}) for each in pod["spec"]["containers"])},
            )
        if not known.ending and has_condition(pod, "Ready") != has_condition(known.pod, "Ready"):
            yield Change.READY if has_condition(pod, "Ready") else Change.UNREADY, {}
        before = _states(known.pod)
        for name, state in _states(pod).items():
            earlier = before.get(name, {"restartCount": 0, "state": {}})
            if state["restartCount"] > earlier["restartCount"]:
                last = state.get("lastState", {}).get("terminated", {})
                yield Change.RESTARTED, {"container": name, "exit_code": last.get("exitCode", 0)}
            ended = state["state"].get("terminated")
            is_own = self.platform.provided.get(known.workload.id, {}).get(name) is not None
            if ended and known.ending and is_own and "running" in earlier["state"]:
                grace_s = known.ending.get("deletionGracePeriodSeconds", 0)
                detail = {"container": name, "exit_code": ended["exitCode"], "grace_s": grace_s}
                yield Change.KILLED if _was_killed(ended, known.ending) else Change.STOPPED, detail

    def _event_came(self, change: str, event: Object) -> None:
        about, message = event.get("involvedObject", {}), event.get("message", "")
        is_kill = event.get("reason") == "Killing" and "failed liveness probe" in message
        if change == "DELETED" or not (is_kill or message.startswith("Liveness probe failed")):
            return
        with self._lock:
            if (known := self._pods.get(about.get("uid", ""))) and not known.ending:
                detail: Object = {"container": about.get("fieldPath", "").partition("{")[2].removesuffix("}")}
                if not is_kill:  # what an exec probe prints may hold secrets that sim has not read
                    detail["timed_out"] = bool(_TIMED_OUT.search(message))
                    detail["message"] = message.strip() if self.platform.cluster.capabilities.knows_all_secrets else ""
                found = Change.LIVENESS_KILL if is_kill else Change.LIVENESS_FAILED
                self._record(known.workload, about["name"], found, detail)

    def _record(self, workload: Workload, pod: str, change: Change, detail: Object) -> None:
        if recorder := self.recorder:
            recorder.record(ops.POD, str(workload.id), Outcome.OK, pod=pod, change=change.value, **detail)


def _states(pod: Object) -> dict[str, Object]:
    kinds = ("initContainerStatuses", "containerStatuses")
    return {each["name"]: each for kind in kinds for each in pod["status"].get(kind, ())}


def _was_killed(ended: Object, ending: Object) -> bool:
    """``deletionTimestamp`` is the end of the grace period."""
    if ended["exitCode"] != _SIGKILL or ended.get("reason") == "OOMKilled" or not ended.get("finishedAt"):
        return False
    late = datetime.fromisoformat(ended["finishedAt"]) - datetime.fromisoformat(ending["deletionTimestamp"])
    return late.total_seconds() >= -_EARLY_S
