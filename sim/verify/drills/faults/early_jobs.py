"""Runs the Jobs again before their servers are there. Copies run, since other pods may wait for the Job itself."""

from __future__ import annotations

import copy
from collections.abc import Collection, Sequence
from dataclasses import dataclass, field

from sim.cluster.ephemeral.egress import CHECK
from sim.cluster.inspection.pod_status import container_statuses
from sim.cluster.inspection.readiness import has_condition
from sim.cluster.resources import JOBS, Object, name_of
from sim.history import Outcome, only
from sim.manifests.discover.model import Workload
from sim.manifests.read.updates import is_helm_hook
from sim.support.object_id import ObjectId
from sim.support.waiting import poll
from sim.verify.checks.predicted.start_order import is_ordered
from sim.verify.cluster.deployed import Deployed
from sim.verify.cluster.recorder import Recorder
from sim.verify.cluster.symptoms.owners import copy_of
from sim.verify.deployment.applying import restore_hooks
from sim.verify.events import operations as ops
from sim.verify.events.drills import JobRun, JobState
from sim.verify.observers.clients import needs_of

_START_TIMEOUT_S = 60.0
_SERVER_OUTAGE_DURATION_S = 15.0
"""From its own start. A database's first start takes at least this long on most clusters."""
_EARLY_RUN_TIMEOUT_S = 20.0
_CONTROL_RUN_TIMEOUT_S = 120.0


def has_started(platform: Deployed, workload: Workload) -> bool:
    """Whether a container of it has run, be it an init container."""
    statuses = [status for pod in platform.view.pods(workload) for status in container_statuses(pod).values()]
    return any(
        "waiting" not in status["state"] or status["restartCount"] for status in statuses if status["name"] != CHECK
    )


@dataclass(slots=True)
class EarlyJobs:
    """Starts, watches and removes the copies. What it started is in the history, so a new instance can finish."""

    platform: Deployed
    recorder: Recorder
    _jobs: list[Workload] = field(default_factory=list)
    _needed: dict[ObjectId, list[str]] = field(default_factory=dict)

    def start(self, away: Collection[ObjectId]) -> None:
        """Starts the Jobs that completed in step 3, need a server that is ``away``, and that nothing holds back."""
        platform = self.platform
        needs = needs_of(platform)
        starts = only(platform.recorder.observations(ops.STARTS), ops.START)
        completed = {start.target for start in starts if start.outcome is Outcome.OK}
        jobs = [
            workload for workload in platform.programs() if workload.id.kind == "Job" and str(workload.id) in completed
        ]
        for job in jobs:
            needed = [server for server in needs[job.id] if server in away]
            if needed and not is_ordered(job.id, needed, platform.inventory):
                self._needed[job.id] = list(map(str, needed))
                self._jobs.append(job)
                self._create(job, JobRun.EARLY)

    def watch(self) -> None:
        """Waits until each has ended, or has been without its servers for long enough."""
        clock = self.recorder.clock
        since_s: dict[ObjectId, float] = {}
        waiting = list(self._jobs)

        def are_decided() -> bool:
            for job in list(waiting):
                state = self._state(job, JobRun.EARLY)
                if state or has_started(self.platform, copy_of(job, JobRun.EARLY)):
                    ran_s = clock.now_s() - since_s.setdefault(job.id, clock.now_s())
                    if state or ran_s >= _SERVER_OUTAGE_DURATION_S:
                        self._record(job, JobRun.EARLY, JobRun.EARLY, ran_s=round(ran_s, 1), on=self._needed[job.id])
                        waiting.remove(job)
            return not waiting

        poll(are_decided, clock, deadline_s=_START_TIMEOUT_S + _SERVER_OUTAGE_DURATION_S, poll_s=0.25)

    def finish(self, *, is_all_back: bool) -> None:
        """Records how the early runs have ended, if all workloads are back, and deletes the copies."""
        if is_all_back:
            states = only(self.recorder.observations(self.recorder.part), ops.JOB)
            started = {state.target for state in states}
            jobs = [workload for workload in self.platform.workloads if str(workload.id) in started]
            self._await(jobs, JobRun.EARLY, _EARLY_RUN_TIMEOUT_S)
            for job in jobs:
                self._record(job, JobRun.EARLY, JobRun.LATE)
            self._run_controls([job for job in jobs if self._state(job, JobRun.EARLY) == "Failed"])
        self._delete_copies()

    def _run_controls(self, failed: Sequence[Workload]) -> None:
        """Runs these once more with their servers up. If one fails again, the order is not to blame."""
        for job in failed:
            self._create(job, JobRun.CONTROL)
        self._await(failed, JobRun.CONTROL, _CONTROL_RUN_TIMEOUT_S)
        for job in failed:
            self._record(job, JobRun.CONTROL, JobRun.CONTROL)

    def _delete_copies(self) -> None:
        platform = self.platform
        copies = [copy_of(job, run) for job in platform.workloads if job.id.kind == "Job" for run in JobRun]
        for job in copies:
            if platform.view.controller(job):
                platform.cluster.api.delete(JOBS, job.namespace, job.name, {"propagationPolicy": "Background"})

    def _create(self, job: Workload, run: JobRun) -> None:
        manifest = copy.deepcopy(self.platform.applied[job.id])
        if is_helm_hook(manifest):
            restore_hooks(self.platform)
        manifest["metadata"] = {"name": copy_of(job, run).name, "namespace": job.namespace}
        for key in ("selector", "manualSelector", "ttlSecondsAfterFinished"):
            manifest["spec"].pop(key, None)
        labels = (manifest["spec"]["template"].get("metadata") or {}).get("labels") or {}
        for key in [label for label in labels if label.endswith(("job-name", "controller-uid"))]:
            del labels[key]
        self.platform.cluster.create(JOBS, manifest)

    def _await(self, jobs: Sequence[Workload], run: JobRun, deadline_s: float) -> None:
        deadline_s *= self.platform.patience()
        poll(lambda: all(self._state(job, run) for job in jobs), self.recorder.clock, deadline_s=deadline_s)

    def _state(self, job: Workload, run: JobRun) -> str:
        """Returns ``Failed`` or ``Complete``; empty while that run is still trying."""
        live = self.platform.view.controller(copy_of(job, run))
        if has_condition(live, "Failed") or has_condition(live, "FailureTarget"):
            return "Failed"
        return "Complete" if has_condition(live, "Complete") else ""

    def _record(self, job: Workload, run: JobRun, when: JobRun, *, ran_s: float = 0.0, on: Sequence[str] = ()) -> None:
        """Records the state of that ``run`` of the Job, as of the phase ``when``."""
        job_copy = copy_of(job, run)
        state = self._state(job, run)
        live = self.platform.view.controller(job_copy)
        reason, log = self._failure(job_copy, live) if state == "Failed" else ("", "")
        spec = self.platform.applied[job.id]
        self.recorder.record(
            JobState(
                target=str(job.id),
                outcome=Outcome.OK,
                run=when,
                state=state,
                backoff_limit=live.get("spec", {}).get("backoffLimit", 0),
                in_place=job.spec.get("restartPolicy") == "OnFailure",
                helm_hook=is_helm_hook(spec),
                reason=reason,
                log=log,
                ran_s=ran_s,
                on=tuple(on),
            )
        )

    def _failure(self, job: Workload, live: Object) -> tuple[str, str]:
        """The ``reason`` and the ``log`` of a Job that has failed."""
        cause = self.platform.cause(job)
        pods = self.platform.view.pods(job)
        last_pod = name_of(pods[-1]) if pods else ""
        pod = cause.pod or last_pod
        container = cause.container or job.containers[0].name
        failed = next(condition for condition in live["status"]["conditions"] if condition["type"].startswith("Fail"))
        return failed["reason"], self.platform.log(job, pod, container) if pod else ""
