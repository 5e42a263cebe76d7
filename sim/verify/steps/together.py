"""Step 6, after the climbs: the flows that share a workload get their load at the same time."""

from __future__ import annotations

import random
import threading
from collections.abc import Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field, replace

from sim.checks.climb.rates import MIN_ANSWERS, held_rate_per_s, meets, rounded
from sim.checks.timed import shortage_in
from sim.history import Outcome
from sim.support.contention import MOST_ATTEMPTS
from sim.support.wording import listed
from sim.verify.cluster.recorder import Recorder
from sim.verify.events.application_load import AfterLoad, Climb, Together
from sim.verify.observers.load.aftermath import await_recovery, restarts_since
from sim.verify.observers.load.flows import Flow
from sim.verify.observers.load.stages import StageRunner

_PEAK_S = 4
_OBJECTIVE_RANGE_S = (10, 120)

_Rates = Mapping[Flow, float]


@dataclass(frozen=True, slots=True)
class _Outcome:
    flow: Flow
    load: Together
    after: AfterLoad


@dataclass(slots=True)
class AllTogether:
    recorder: Recorder
    runner: StageRunner
    _stop: threading.Event = field(default_factory=threading.Event)

    def run(self, flows: Sequence[Flow]) -> None:
        """Sends them at their objectives' rates, and then each at the most that it held alone. Raises SimError."""
        observations = self.recorder.observations(self.recorder.part)
        climbs = {climb.flow: climb for climb in Climb.all_in(observations) if held_rate_per_s(climb.stages)}
        ends = AfterLoad.all_in(observations)
        broken = {after.target for after in ends if not after.is_ok}
        harmed = {after.flow for after in ends if _has_done_harm(after)}
        sound = [flow for flow in flows if flow.name in climbs and flow.name not in harmed]
        for group in overlapping([flow for flow in sound if broken.isdisjoint(map(str, flow.reach))]):
            wanted = {flow: rate for flow in group if (rate := _rate_of_met_objective(climbs[flow.name]))}
            if len(wanted) < 2 or self._at_objectives(wanted):
                self._at_peak({flow: held_rate_per_s(climbs[flow.name].stages) for flow in group})

    def _at_objectives(self, rates: _Rates) -> bool:
        """Repeats it while other work on the machine may explain every miss. Returns whether all work afterwards."""
        shortest_s, longest_s = _OBJECTIVE_RANGE_S
        duration_s = min(longest_s, max(shortest_s, *(2 + MIN_ANSWERS / rate for rate in rates.values())))
        for _ in range(MOST_ATTEMPTS):
            outcomes = self._send(rates, duration_s, is_for_objective=True)
            is_sound = all(each.after.is_ok and not each.after.restarts for each in outcomes)
            misses = [each.load.stages[0] for each in outcomes if _has_missed_its_objective(each.load)]
            if not (is_sound and misses and all(map(shortage_in, misses))):
                break
        self._record(outcomes)
        return is_sound

    def _at_peak(self, rates: _Rates) -> None:
        outcomes = []
        for each in self._send(rates, _PEAK_S, is_for_objective=False):
            writes = each.flow.arrivals.count(self.recorder) if each.after.is_ok and each.flow.arrivals else None
            outcomes.append(replace(each, after=replace(each.after, writes=writes)))
        self._record(outcomes)

    def _record(self, outcomes: Sequence[_Outcome]) -> None:
        for each in outcomes:
            self.recorder.record(each.load)
            self.recorder.record(each.after)

    def _send(self, rates: _Rates, duration_s: float, *, is_for_objective: bool) -> list[_Outcome]:
        platform, began_s = self.runner.platform, self.recorder.clock.now_s()
        platform.say(f"sending {listed(flow.name for flow in rates)} together")
        runners = {flow: replace(self.runner, rng=random.Random(self.runner.rng.random())) for flow in rates}  # noqa: S311

        def send(flow: Flow) -> _Outcome:
            stage = runners[flow].run(flow, rates[flow], duration_s, self._stop.is_set)
            name = f"{flow.name}, with the others {'at their objectives' if is_for_objective else 'at their peaks'}"
            after = replace(await_recovery(platform, flow), flow=name)
            load = Together(
                target=str(flow.entry.id),
                outcome=Outcome.OK,
                flow=name,
                message=flow.label,
                stages=(replace(stage, is_for_objective=is_for_objective),),
                workers=tuple(sorted(map(str, flow.workers))),
                objective=flow.objective if is_for_objective else None,
                is_serial=flow.is_serial,
                others=tuple(f"{each.label} at {rounded(rates[each])} a second" for each in rates if each is not flow),
                recovery_s=round(self.recorder.clock.now_s() - began_s - duration_s, 1),
            )
            return _Outcome(flow, load, after)

        threads = ThreadPoolExecutor(len(rates), thread_name_prefix="together")
        try:
            outcomes = list(threads.map(send, rates))
        except BaseException:
            self._stop.set()
            raise
        finally:
            threads.shutdown(wait=False)
        uses = [use for each in outcomes for use in each.load.stages[0].containers]
        restarts = restarts_since(platform, began_s, {each for flow in rates for each in flow.reach}, uses)
        return [replace(each, after=replace(each.after, restarts=restarts)) for each in outcomes]


def overlapping(flows: Sequence[Flow]) -> list[list[Flow]]:
    """The groups of two or more that share a workload, directly or through another flow."""
    groups: list[list[Flow]] = []
    for flow in flows:
        joined = [group for group in groups if any(not flow.reach.isdisjoint(each.reach) for each in group)]
        groups = [group for group in groups if group not in joined]
        groups.append([*(each for group in joined for each in group), flow])
    return [group for group in groups if len(group) > 1]


def _has_done_harm(after: AfterLoad) -> bool:
    """Such a flow would do so again beside the others, and has its finding."""
    return bool(after.restarts or (after.writes and (after.writes.lost or after.writes.stuck)))


def _rate_of_met_objective(climb: Climb) -> float:
    """0 unless the flow has met an objective with a rate, by itself."""
    objective = climb.objective
    stage = next((stage for stage in reversed(climb.stages) if stage.is_for_objective), None)
    if not (objective and objective.rate_per_s and stage):
        return 0.0
    return objective.rate_per_s if stage.rate_per_s >= objective.rate_per_s and meets(stage, objective) else 0.0


def _has_missed_its_objective(load: Together) -> bool:
    return load.objective is not None and not meets(load.stages[0], load.objective)
