"""Runs the Jobs again before their servers are there. Copies run, since other pods may wait for the Job itself."""

from __future__ import annotations

import copy
from collections.abc import Collection, Sequence
from dataclasses import dataclass, field, replace
from typing import Any

from sim.backends.kubernetes.ephemeral.egress import CHECK
from sim.backends.kubernetes.readiness import has_condition
from sim.backends.kubernetes.resources import JOBS, Object, name_of
from sim.history import Outcome, only
from sim.manifests.discover.model import Workload
from sim.support.waiting import poll
from sim.topology.object_id import ObjectId
from sim.verify.checks.predicted.start_order import is_ordered
from sim.verify.cluster.deployed import Deployed
from sim.verify.cluster.recorder import Recorder
from sim.verify.events import operations as ops
from sim.verify.events.drills import JobRun
from sim.verify.observers.clients import needs_of

_STARTED_S = 60.0
_WITHOUT_SERVERS_S = 15.0
"""From its own start. A database's first start takes at least this long on most clusters."""
_FINISHES_S = 20.0
_CONTROL_S = 120.0
_LONGEST_NAME = 50


def has_started(platform: Deployed, workload: Workload) -> bool:
    """Whether a container of it has run, be it an init container."""
    kinds = ("initContainerStatuses", "containerStatuses")
    states = (each for pod in platform.view.pods(workload) for kind in kinds for each in pod["status"].get(kind, ()))
    return any("waiting" not in each["state"] or each["restartCount"] for each in states if each["name"] != CHECK)


@dataclass(slots=True)
class EarlyJobs:
    """What it has started is in the history, so another instance can finish it."""

    platform: Deployed
    recorder: Recorder
    _jobs: list[Workload] = field(default_factory=list)
    _needed: dict[ObjectId, list[str]] = field(default_factory=dict)

    def start(self, away: Collection[ObjectId]) -> None:
        """Those that completed in step 3, need one of the servers that are ``away``, and that nothing holds back."""
        platform, needs = self.platform, needs_of(self.platform)
        started = only(platform.recorder.observations(ops.STARTS), ops.START)
        completed = {each.target for each in started if each.outcome is Outcome.OK}
        for job in (each for each in platform.programs() if each.id.kind == "Job" and str(each.id) in completed):
            needed = [each for each in needs[job.id] if each in away]
            if needed and not is_ordered(job.id, needed, platform.inventory):
                self._needed[job.id] = list(map(str, needed))
                self._jobs.append(job)
                self._create(job, JobRun.EARLY)

    def watch(self) -> None:
        """Until each has ended, or has been without its servers for long enough."""
        clock, since_s, waiting = self.recorder.clock, dict[ObjectId, float](), list(self._jobs)

        def are_decided() -> bool:
            for job in list(waiting):
                state = self._state(job, JobRun.EARLY)
                if state or has_started(self.platform, _copy_of(job, JobRun.EARLY)):
                    ran_s = clock.now_s() - since_s.setdefault(job.id, clock.now_s())
                    if state or ran_s >= _WITHOUT_SERVERS_S:
                        self._record(job, JobRun.EARLY, JobRun.EARLY, ran_s=round(ran_s, 1), on=self._needed[job.id])
                        waiting.remove(job)
            return not waiting

        poll(are_decided, clock, deadline_s=_STARTED_S + _WITHOUT_SERVERS_S, poll_s=0.25)

    def finish(self, *, is_all_back: bool) -> None:
        """One that has failed runs once more with its servers up. If it fails again, the order is not to blame."""
        seen = {each.target for each in only(self.recorder.observations(self.recorder.part), ops.JOB)}
        jobs = [each for each in self.platform.workloads if str(each.id) in seen]
        if is_all_back:
            self._await(jobs, JobRun.EARLY, _FINISHES_S)
            for job in jobs:
                self._record(job, JobRun.EARLY, JobRun.LATE)
            failed = [each for each in jobs if self._state(each, JobRun.EARLY) == "Failed"]
            for job in failed:
                self._create(job, JobRun.CONTROL)
            self._await(failed, JobRun.CONTROL, _CONTROL_S)
            for job in failed:
                self._record(job, JobRun.CONTROL, JobRun.CONTROL)
        for each in (_copy_of(job, run) for job in self.platform.workloads if job.id.kind == "Job" for run in JobRun):
            if self.platform.view.controller(each):
                self.platform.cluster.api.delete(JOBS, each.namespace, each.name, {"propagationPolicy": "Background"})

    def _create(self, job: Workload, run: JobRun) -> None:
        new = copy.deepcopy(self.platform.applied[job.id])
        new["metadata"] = {"name": _copy_of(job, run).name, "namespace": job.namespace}
        for key in ("selector", "manualSelector", "ttlSecondsAfterFinished"):
            new["spec"].pop(key, None)
        labels = (new["spec"]["template"].get("metadata") or {}).get("labels") or {}
        for key in [each for each in labels if each.endswith(("job-name", "controller-uid"))]:
            del labels[key]
        self.platform.cluster.create(JOBS, new)

    def _await(self, jobs: Sequence[Workload], run: JobRun, deadline_s: float) -> None:
        deadline_s *= self.platform.patience()
        poll(lambda: all(self._state(each, run) for each in jobs), self.recorder.clock, deadline_s=deadline_s)

    def _state(self, job: Workload, run: JobRun) -> str:
        """Empty while it is still trying."""
        live = self.platform.view.controller(_copy_of(job, run))
        if has_condition(live, "Failed") or has_condition(live, "FailureTarget"):
            return "Failed"
        return "Complete" if has_condition(live, "Complete") else ""

    def _record(self, job: Workload, run: JobRun, when: JobRun, **detail: Any) -> None:
        platform, running, state = self.platform, _copy_of(job, run), self._state(job, run)
        live, found = platform.view.controller(running), Object()
        if state == "Failed":
            cause = platform.cause(running)
            pods = platform.view.pods(running)
            pod, container = cause.pod or (name_of(pods[-1]) if pods else ""), cause.container or job.containers[0].name
            conditions = (each for each in live["status"]["conditions"] if each["type"].startswith("Fail"))
            found = {"reason": next(conditions)["reason"], "log": platform.log(running, pod, container) if pod else ""}
        spec = platform.applied[job.id]
        self.recorder.record(
            ops.JOB,
            str(job.id),
            Outcome.OK,
            run=when.value,
            state=state,
            backoff_limit=live.get("spec", {}).get("backoffLimit", 0),
            in_place=job.spec.get("restartPolicy") == "OnFailure",
            helm_hook="helm.sh/hook" in (spec["metadata"].get("annotations") or {}),
            **found | detail,
        )


def _copy_of(job: Workload, run: JobRun) -> Workload:
    """Names that begin alike still differ at their end."""
    name = job.name if len(job.name) <= _LONGEST_NAME else f"job{job.name[-_LONGEST_NAME:].replace('.', '-')}"
    return replace(job, id=replace(job.id, name=f"{name}-{run.value}"))
