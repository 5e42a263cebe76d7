"""Step 6, after the climbs: which drills are repeated under each flow's load, at which rate, and on whom."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field, replace

from sim.checks.climb.bottleneck import LimitingResource, bottleneck_of
from sim.checks.climb.rates import has_killed, held_rate_per_s, meets, overloads, rounded, usual_error_share
from sim.history import Outcome
from sim.manifests.discover.containers import at
from sim.manifests.discover.model import Workload
from sim.not_checked import NotChecked
from sim.result import Step
from sim.support.contention import MOST_ATTEMPTS
from sim.support.object_id import ObjectId
from sim.support.settings.objectives import Objective
from sim.support.wording import listed
from sim.verdict import Status
from sim.verify.checks.load.drills_at_rate import is_missed, shortage_behind_miss
from sim.verify.cluster.recorder import Recorder
from sim.verify.context import Verification
from sim.verify.drills.at_rate import LoadedDrill
from sim.verify.drills.drill import Drill
from sim.verify.drills.faults import delete, drain, rollout
from sim.verify.drills.plan import allowed_drills
from sim.verify.drills.table import chosen_drills
from sim.verify.events.application_load import AfterLoad, Climb, DrillAtRate
from sim.verify.observers.load.aftermath import await_recovery
from sim.verify.observers.load.flows import Flow
from sim.verify.observers.load.stages import StageRunner
from sim.verify.report.time_spent import RunPhase
from sim.verify.steps.interim import judged_so_far

_SHARE_OF_HELD = 0.8
_STEADY_S = 5.0


@dataclass(slots=True)
class DrillsAtRate:
    """``_broken``: the workloads that have not recovered from a load."""

    context: Verification
    recorder: Recorder
    runner: StageRunner
    _broken: set[str] = field(default_factory=set)

    def run(self, flows: Sequence[Flow]) -> None:
        """Drills each flow whose objective has a rate, and rolls out the other flows' entries. Raises SimError."""
        platform, observations = self.runner.platform, self.recorder.observations(self.recorder.part)
        climbs = {climb.flow: climb for climb in Climb.all_in(observations) if held_rate_per_s(climb.stages)}
        self._broken = {after.target for after in AfterLoad.all_in(observations) if not after.is_ok}
        platform.stopwatch.begin(RunPhase.LOAD, "drills under load")
        others = []
        done: set[ObjectId] = set()
        for flow in (flow for flow in flows if flow.name in climbs):
            if flow.objective and flow.objective.rate_per_s:
                self._drill_at_objective(flow, climbs[flow.name], flow.objective, flow.objective.rate_per_s)
                done.update(workload.id for workload in self._serving(flow))
            else:
                others.append(flow)
        # An entry gets one rollout: at the highest rate that was its own limit, and not this machine's.
        others.sort(key=lambda flow: _rank(climbs[flow.name]))
        for flow in others if self._chosen([rollout.DRILL]) else ():
            if flow.entry.id not in done and flow.entry in self._serving(flow) and self._rolls_out_well(flow.entry):
                done.add(flow.entry.id)
                self.recorder.record(self._roll_out(flow, climbs[flow.name]))

    def _chosen(self, drills: Sequence[Drill]) -> list[Drill]:
        options = self.context.options
        wanted = [drill for drill in drills if drill in chosen_drills(options.drills)]
        return allowed_drills(wanted, None, own_nodes=options.capabilities.controls_nodes)

    def _serving(self, flow: Flow) -> list[Workload]:
        """The applications that its requests may wait for. A server's downtime is for step 5 to measure."""
        named = self.context.options.workloads
        on_its_way = (flow.reach - flow.workers) | {flow.entry.id}
        return [
            program
            for program in self.runner.platform.programs()
            if program.id in on_its_way and not program.runs_to_completion and (not named or program.id in named)
        ]

    def _rolls_out_well(self, workload: Workload) -> bool:
        """Otherwise its strategy, or an error of step 5, already says that requests fail at any rate."""
        strategy = at(self.runner.platform.view.controller(workload), "spec", "strategy", "type")
        keeps_a_pod = strategy == "RollingUpdate" or (strategy is None and workload.replicas > 1)
        return keeps_a_pod and not any(
            result.subject == str(workload.id) and result.status is Status.FAIL and result.severity.is_error
            for result in judged_so_far(Step.SURVIVES, self.context)
        )

    def _prepared(self, flow: Flow, climb: Climb, drill: Drill, rate_per_s: float) -> LoadedDrill:
        event = DrillAtRate(
            target=str(flow.entry.id),
            outcome=Outcome.INDETERMINATE,
            flow=flow.name,
            label=flow.label,
            option=drill.option,
            objective=flow.objective if flow.objective and flow.objective.rate_per_s else None,
            held_per_s=held_rate_per_s(climb.stages),
            usual_error_share=usual_error_share(climb.stages),
        )
        return LoadedDrill(self.runner.platform, self.recorder, self.runner, flow, rate_per_s, drill, event)

    def _drill_at_objective(self, flow: Flow, climb: Climb, objective: Objective, rate_per_s: float) -> None:
        steady = next((stage for stage in reversed(climb.stages) if stage.is_for_objective), None)
        if flow.has_own_test:
            steady = self.runner.run(flow, min(rate_per_s, held_rate_per_s(climb.stages)), _STEADY_S)
        for drill in self._chosen([rollout.DRILL, drain.DRILL, delete.DRILL]):
            loaded = self._prepared(flow, climb, drill, rate_per_s)
            if steady is None or steady.rate_per_s < rate_per_s or not meets(steady, objective):
                self.recorder.record(replace(loaded.event, message="it has not met its objective without a fault"))
                return
            for event in self._narrowed_down(loaded, self._serving(flow)):
                self.recorder.record(event)

    def _narrowed_down(self, loaded: LoadedDrill, workloads: Sequence[Workload]) -> Iterator[DrillAtRate]:
        """Hits all at once. If that misses the objective, it hits one at a time, so that a miss has one cause."""
        together = self._attempt(loaded, workloads)
        if len(together.pods) < 2 or not is_missed(together) or together.restarts or together.evidence:
            yield together
            return
        names = listed(workload.name for workload in workloads)
        self.context.note(
            f"{loaded.flow.name} missed its objective when the drill {loaded.drill.option} hit {names} at once;"
            " the verdict is that of each by itself"
        )
        for workload in workloads:
            yield self._attempt(replace(loaded, event=replace(loaded.event, target=str(workload.id))), [workload])

    def _attempt(self, loaded: LoadedDrill, workloads: Sequence[Workload]) -> DrillAtRate:
        """Repeats it while other work on the machine leaves an objective undecided."""
        if broken := [workload_id.name for workload_id in loaded.flow.reach if str(workload_id) in self._broken]:
            return replace(loaded.event, message=f"{listed(sorted(broken))} has not recovered from another load")
        before = await_recovery(loaded.platform, loaded.flow)
        if before.message:
            failed = replace(loaded.event, message=f"it failed before the load: {before.message}")
            is_limited = before.was_turned_away and not before.may_be_broken
            return replace(failed, not_checked=NotChecked.ONE_USER) if is_limited else failed
        for _ in range(MOST_ATTEMPTS):
            event = loaded.run(workloads)
            if event.evidence:
                self._broken.update(pods.workload for pods in event.pods)
            if event.evidence or event.restarts or not (event.objective and shortage_behind_miss(event)):
                break
        return event

    def _roll_out(self, flow: Flow, climb: Climb) -> DrillAtRate:
        held_per_s = held_rate_per_s(climb.stages)
        loaded = self._prepared(flow, climb, rollout.DRILL, _SHARE_OF_HELD * held_per_s)
        if bottleneck_of(climb).limit is LimitingResource.MACHINE:
            message = f"this machine gave out first, above {rounded(held_per_s)} a second"
            return replace(loaded.event, message=message, not_checked=NotChecked.MACHINE)
        event = self._attempt(loaded, [flow.entry])
        overloaded = next(iter(overloads(climb.stages)), None)
        fewest = next((pods.fewest_ready for pods in event.pods if pods.fewest_ready < pods.wanted), 0)
        if not (event.is_ok and fewest and overloaded) or is_missed(event) or has_killed(overloaded):
            return event
        self.runner.balancer.max_pods = fewest
        try:
            with_fewest = self.runner.run(flow, overloaded.rate_per_s, overloaded.duration_s)
        finally:
            self.runner.balancer.max_pods = None
        await_recovery(loaded.platform, flow)
        return replace(event, overloaded=overloaded, overloaded_with_fewest=with_fewest)


def _rank(climb: Climb) -> tuple[bool, float]:
    return bottleneck_of(climb).limit is LimitingResource.MACHINE, -held_rate_per_s(climb.stages)
