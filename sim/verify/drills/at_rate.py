"""Runs a drill on applications while one flow sends its load through them, and nothing else does."""

from __future__ import annotations

import threading
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, replace

from sim.checks.climb.rates import MIN_ANSWERS
from sim.checks.climb.stage import Stage
from sim.history import Outcome
from sim.manifests.discover.model import Workload
from sim.not_checked import NotChecked
from sim.support.object_id import ObjectId
from sim.support.waiting import poll
from sim.verify.cluster.deployed import Deployed
from sim.verify.cluster.recorder import Recorder
from sim.verify.drills.drill import Attempt, Drill, DrillTarget
from sim.verify.drills.plan import plan
from sim.verify.drills.runner import take_survey
from sim.verify.events.application_load import DrillAtRate, Pods
from sim.verify.observers.load.aftermath import await_recovery, restarts_since
from sim.verify.observers.load.flows import Flow
from sim.verify.observers.load.stages import StageRunner
from sim.verify.observers.turn_observer import record_disturbance

_LEAD_S = 1.0
"""The fault meets connections that are open, and requests that are under way."""
_MAX_DURATION_S = 300.0


@dataclass(frozen=True, slots=True)
class LoadedDrill:
    """``event`` has what is known before the drill."""

    platform: Deployed
    recorder: Recorder
    runner: StageRunner
    flow: Flow
    rate_per_s: float
    drill: Drill
    event: DrillAtRate

    def run(self, workloads: Sequence[Workload]) -> DrillAtRate:
        """Returns once the flow works again, or is seen not to. Raises SimError."""
        platform, clock = self.platform, self.recorder.clock
        survey = replace(take_survey(platform, None, workloads), own_nodes=platform.cluster.capabilities.controls_nodes)
        (planned,) = plan([self.drill], survey, workloads)
        if not planned.targets:
            why = next((reason.why for _, reason in planned.skipped), "that drill does not apply to it")
            return replace(self.event, message=why, not_checked=NotChecked.NO_FAULT)
        began_s = clock.now_s()
        try:
            stage, pods, why_unfinished = self._disturb(planned.targets)
            after = await_recovery(platform, self.flow)
        finally:
            record_disturbance(platform, began_s, [target.workload.id for target in planned.targets], is_routine=True)
        still_fails = not after.is_ok and not after.was_turned_away
        return replace(
            self.event,
            target=pods[0].workload if len(pods) == 1 else self.event.target,
            outcome=Outcome.INDETERMINATE if why_unfinished else Outcome.OK,
            message=why_unfinished,
            not_checked=NotChecked.NO_FAULT,
            stage=replace(stage, containers=()),
            pods=pods,
            has_evicted_several=any(
                target.node and len(target.pods) > 1 and not survey.pdbs_of(target.workload)
                for target in planned.targets
            ),
            restarts=restarts_since(platform, began_s, self.flow.reach, ()),
            evidence=f"it still failed {after.waited_s:.0f} s after the load: {after.message}" if still_fails else "",
        )

    def _disturb(self, targets: Sequence[DrillTarget]) -> tuple[Stage, tuple[Pods, ...], str]:
        """Also returns why the drill has not taken its course; empty if it has."""
        platform, view, clock = self.platform, self.platform.view, self.recorder.clock
        wanted = {target.workload.id: view.wanted(target.workload) for target in targets}
        fewest = dict(wanted)

        def count_ready_pods() -> None:
            for target in targets:
                fewest[target.workload.id] = min(fewest[target.workload.id], len(view.ready_pods(target.workload)))

        is_over = threading.Event()
        began_s = clock.now_s()
        enough_s = began_s + ((MIN_ANSWERS + 1) / self.rate_per_s + _LEAD_S if self.event.objective else 0.0)
        with ThreadPoolExecutor(1, thread_name_prefix="load") as pool:
            load = pool.submit(
                self.runner.run, self.flow, self.rate_per_s, _MAX_DURATION_S, is_over.is_set, expects_ends=True
            )
            try:
                poll(load.done, clock, deadline_s=_LEAD_S)
                why_unfinished = self._inject_and_restore(Attempt(platform, self.recorder, targets, count_ready_pods))
                poll(load.done, clock, deadline_s=max(_LEAD_S, enough_s - clock.now_s()))
            finally:
                is_over.set()
        pods = tuple(Pods(workload=str(key), wanted=wanted[key], fewest_ready=fewest[key]) for key in wanted)
        return load.result(), pods, why_unfinished

    def _inject_and_restore(self, attempt: Attempt) -> str:
        platform = self.platform
        recovered: set[ObjectId] = set()
        try:
            for workload in attempt.workloads:
                platform.cluster.permit(self.drill.effect, workload.namespace)
            hits = self.drill.inject(attempt)

            def is_back(workload: Workload) -> bool:
                return hits[workload.id].is_over() and platform.view.is_complete(workload)

            doing = f"{self.drill.name} under the load of {self.flow.name}"
            causes = platform.wait_for(attempt.workloads, is_back, doing, attempt.check, goal="to recover")
            recovered = hits.keys() - causes.keys()
        finally:
            with platform.cluster.cleaning_up():
                self.drill.restore(attempt, recovered)
        late = (f"{workload_id.name} did not recover ({cause.reason})" for workload_id, cause in causes.items())
        return next((hit.refusal for hit in hits.values() if hit.refusal), "") or next(late, "")
