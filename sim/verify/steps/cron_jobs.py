"""Runs each CronJob once. That comes last, so that neither a drill nor a symptom is blamed for what one does."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import partial

from sim.cluster.drilled import STAND_IN
from sim.cluster.inspection.pod_status import has_ended
from sim.cluster.resources import JOBS, PODS, Object, name_of
from sim.errors import Refused, SimError
from sim.history import Outcome
from sim.manifests.discover.connections.dependencies import likely_dependencies, names_outside_host, reachable
from sim.manifests.discover.containers import at
from sim.manifests.discover.model import Workload
from sim.result import Result
from sim.support.object_id import ObjectId
from sim.support.waiting import poll
from sim.verify.checks.outcome import FOR_A_STAND_IN
from sim.verify.cluster.deployed import Deployed
from sim.verify.cluster.not_ready import BY_HAND
from sim.verify.cluster.symptoms.owners import copy_of
from sim.verify.context import Verification
from sim.verify.deployment.adaptations import Supply, adapt_cron_job, ensure_mapping, mapping_at
from sim.verify.deployment.applying import create_namespaces
from sim.verify.deployment.deploy import deployed
from sim.verify.deployment.image_supply import supply_for
from sim.verify.deployment.placement import named_pvcs, prefer_other_nodes
from sim.verify.deployment.start_record import Needs, start_of, with_surroundings
from sim.verify.drills.groups import connected_groups
from sim.verify.drills.side_by_side import run_side_by_side
from sim.verify.events import operations as ops
from sim.verify.events.cron_jobs import CronJobRun, CronJobSkipped
from sim.verify.events.drills import JobRun
from sim.verify.observers.cron_job_data import watching_data
from sim.verify.observers.sockets import unanswering_peers
from sim.verify.report.time_spent import RunPhase
from sim.verify.steps.account import given_up_in, working_journeys

_RUN_TIMEOUT_S = 30.0
_COMPLETE_RUN_TIMEOUT_S = 300.0
_RUNS_PER_GROUP = 6
"""After the time of so many runs that time out, a group starts no further one."""
_REMOVAL_TIMEOUT_S = 15.0


def run_cron_jobs(context: Verification, results: Sequence[Result]) -> None:
    """``results``: those of all steps. Raises SimError."""
    if not (cron_jobs := context.cron_jobs):
        return
    platform = context.once(deployed)
    platform = replace(platform, recorder=platform.recorder.of(ops.CRON_JOBS))
    if why := context.options.why_no_cron_jobs:
        for cron_job in cron_jobs:
            _skip(platform, cron_job, why, "Verify it on a new cluster of sim's own.")
        return
    platform.stopwatch.begin(RunPhase.CHECKING, "the CronJobs")
    supply = supply_for(context, platform.cluster, platform.inventory, with_cron_jobs=True)
    create_namespaces(platform.cluster.api, [cron_job.id for cron_job in cron_jobs])
    needs = likely_dependencies(platform.inventory, [cron_job.id for cron_job in cron_jobs])
    runner = _Runner(context, platform, supply, needs, given_up_in(platform, results))
    # Those that can change the same data take turns: otherwise a backup would be blamed for a clean-up's damage.
    links = [{cron_job.id, *runner.reach_of(cron_job)} for cron_job in cron_jobs]
    links += [set(path.workloads) for path in context.once(working_journeys).paths]
    groups = connected_groups({*platform.provided, *(cron_job.id for cron_job in cron_jobs)}, links)
    tracks = [partial(runner.run_in_turn, [job for job in cron_jobs if job.id in group]) for group in groups]
    run_side_by_side(tracks, meanwhile=lambda: None, interrupt=context.state.clock.interrupt_other_threads)


def _skip(platform: Deployed, cron_job: Workload, why: str, fix: str = "") -> None:
    platform.recorder.record(CronJobSkipped(target=str(cron_job.id), outcome=Outcome.OK, message=why, fix=fix))


@dataclass(frozen=True, slots=True)
class _Runner:
    context: Verification
    platform: Deployed
    supply: Supply
    needs: Needs
    down: Collection[str]

    @property
    def _timeout_s(self) -> float:
        return _COMPLETE_RUN_TIMEOUT_S if self.context.options.complete else _RUN_TIMEOUT_S

    def reach_of(self, cron_job: Workload) -> set[ObjectId]:
        """The workloads whose data it may change, also through others. If it names none, its image may."""
        workloads = self.platform.workloads
        named = reachable(str(cron_job.id), {str(client): set(map(str, used)) for client, used in self.needs.items()})
        reach = {each.id for each in workloads if str(each.id) in named or self._pods_on_its_pvcs(cron_job, each)}
        return reach or {workload.id for workload in workloads if workload.namespace == cron_job.namespace}

    def _pods_on_its_pvcs(self, cron_job: Workload, workload: Workload) -> list[Object]:
        """By the pods, since only those name the PVCs of a StatefulSet."""
        pods = self.platform.view.ready_pods(workload)
        return [pod for pod in pods if named_pvcs(replace(workload, spec=pod["spec"])) & named_pvcs(cron_job)]

    def run_in_turn(self, cron_jobs: Sequence[Workload]) -> None:
        clock = self.platform.recorder.clock
        ends_s = clock.now_s() + _RUNS_PER_GROUP * self._timeout_s
        for cron_job in cron_jobs:
            if clock.now_s() < ends_s:
                self._run(cron_job)
            else:
                _skip(self.platform, cron_job, "the other CronJobs used up the time", f"--workload {cron_job.name}")

    def _run(self, cron_job: Workload) -> None:
        adapted = adapt_cron_job(self.platform.inventory, cron_job, self.supply)
        if absent := next((each for each in adapted.replacements if each.used == STAND_IN), None):
            why = f"its image {absent.wanted} is not available: {absent.reason}"
            _skip(self.platform, cron_job, why, FOR_A_STAND_IN)
            return
        self.context.state.replacements += adapted.replacements
        self.context.state.notes += adapted.notes()
        job = copy_of(replace(cron_job, id=replace(cron_job.id, kind=JOBS.kind)), JobRun.ONCE)
        platform = replace(self.platform, provided={**self.platform.provided, job.id: adapted.provided[cron_job.id]})
        reach = self.reach_of(cron_job)
        try:
            with watching_data(self.platform, self.context.once(working_journeys), str(cron_job.id), reach):
                platform.cluster.create(JOBS, self._job_from(cron_job, adapted.objects[cron_job.id], job.name))
                self._await_and_record(platform, cron_job, job, reach)
        except Refused as error:
            _skip(platform, cron_job, f"the API server rejected its Job: {error.evidence}")
        finally:
            _remove(platform, job)

    def _job_from(self, cron_job: Workload, body: Object, name: str) -> Object:
        """As ``kubectl create job --from=cronjob/NAME`` makes it, but its failed pods stay, with their logs."""
        template, pod = mapping_at(body, "spec", "jobTemplate"), mapping_at(body, *cron_job.path)
        mapping_at(template, "spec").pop("ttlSecondsAfterFinished", None)
        if pod.get("restartPolicy") == "OnFailure":
            pod["restartPolicy"] = "Never"
        sharing = [each for workload in self.platform.workloads for each in self._pods_on_its_pvcs(cron_job, workload)]
        if sharing:
            prefer_other_nodes(pod, {each["spec"]["nodeName"] for each in sharing})
        ensure_mapping(template, "metadata", "annotations").update(BY_HAND)
        metadata = {**mapping_at(template, "metadata"), "name": name, "namespace": cron_job.namespace}
        return {"apiVersion": "batch/v1", "kind": JOBS.kind, "metadata": metadata, "spec": at(template, "spec")}

    def _await_and_record(self, platform: Deployed, cron_job: Workload, job: Workload, reach: set[ObjectId]) -> None:
        created_s = platform.recorder.clock.now_s()
        cause = platform.wait_for(
            [job],
            platform.view.is_complete,
            "running the CronJobs",
            goal="to complete",
            has_failed=lambda _job, _cause, timer: timer.waited_s > self._timeout_s,
        ).get(job.id)
        start = start_of(platform, job, cause, applied_s=created_s, ready_s=None)
        start = with_surroundings(start, self.platform, cron_job, {**self.needs, cron_job.id: reach})
        dropped_to: list[ObjectId] = []
        if start.cause and not start.cause.definite:
            with suppress(SimError):  # then it is only known to be still running
                dropped_to = unanswering_peers(platform, job)
        run = CronJobRun(
            **vars(replace(start, target=str(cron_job.id))),
            names_outside_host=names_outside_host(cron_job, platform.inventory),
            down=tuple(needed for needed in start.needs if needed in self.down),
            dropped_to=tuple(map(str, dropped_to)),
        )
        platform.recorder.record(run)


def _remove(platform: Deployed, job: Workload) -> None:
    """Waits for its pods to end, or what they still do would be blamed on the next CronJob."""
    api, view = platform.cluster.api, platform.view
    api.delete(JOBS, job.namespace, job.name, {"propagationPolicy": "Background"})
    for pod in view.pods(job):
        api.delete(PODS, job.namespace, name_of(pod), {"gracePeriodSeconds": 1})
    poll(lambda: all(map(has_ended, view.pods(job))), platform.recorder.clock, deadline_s=_REMOVAL_TIMEOUT_S)
