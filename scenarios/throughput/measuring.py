"""Measures a flow: its objective at a steady rate, the same beside an earlier run, and then a rising rate."""

from __future__ import annotations

import math
from collections.abc import Iterable, Sequence
from contextlib import ExitStack
from dataclasses import dataclass

import msgspec

from sim.checks import operations as ops
from sim.checks.climb.rates import MIN_ANSWERS, has_held, has_killed, held_rate_per_s, meets, next_rate_per_s, overloads
from sim.checks.climb.stage import Stage
from sim.checks.statistics.load_history import CONTROL, WARM_UP
from sim.documented.checks.flow_history import RISING_RATE, FlowHistory, FlowTerms, Purpose, flows_in
from sim.documented.comparison.earlier_run import capacity_shift, steady_shifts
from sim.documented.objective_keys import first_key
from sim.history import Outcome
from sim.rate_results import RateResult
from sim.scenario import ScenarioContext
from sim.support.settings.objectives import Objective

from .checks.rates import fewest_answers
from .direct import STALL_S, stall_actions
from .stages import Flow, StageRunner

WARM_UP_S = 1.0
STEADY_S = 4
STAGE_S = 2
_USUAL_STEADY_S = 5
"""Without an objective of the user's, a slow flow is measured with fewer answers rather than for longer."""
_LONGEST_STEADY_S = 120
_LOWEST_RATE_PER_S = 1 / STAGE_S
_BACKLOGS_S = 2.5
"""Once the backlogs of its overloads have taken so long, a climb does not narrow the gap any further."""
_STALL_AT_S = 0.15
_CONTROL_REQUESTS_PER_S = 25.0
"""Two requests may be two slots apart. At this rate one is due within the first tenth of the stall, and shows it."""
_JUMP_RANGE = (1.5, 8.0)
_BEYOND_LIMIT = 1.15
_BELOW_CARRIED = 0.9
_WORTH_A_STAGE = 1.2
_MODELLED_FACTOR = 4
"""A model in memory has no limit, and computes each operation."""


def announce(context: ScenarioContext, flows: Iterable[str]) -> None:
    """Records which flows are to be measured, so that a missing one shows."""
    context.record(ops.INTENT, "", Outcome.OK, tries=[RISING_RATE], flows=list(flows))


def measure(context: ScenarioContext, flow: Flow) -> None:
    """Sends and records all stages of the flow. Raises SimError."""
    is_first = not any(line.op == ops.LOAD_FLOW for line in context.history.of(context.scenario))
    terms = _terms_of(context, flow, has_control=is_first and bool(flow.paused))
    context.record(ops.LOAD_FLOW, flow.name, Outcome.OK, **msgspec.to_builtins(terms))
    runner = StageRunner(context, flow, "" if is_first else f"{flow.name}-")
    _Measurement(context, flow, terms, runner).run()


def steady_rate_per_s(context: ScenarioContext, name: str, keys: Sequence[str], usual_per_s: float) -> float:
    """That of the objective, else that of the earlier run, so that one measurement serves both."""
    objective = context.targets.objectives.get(first_key(context.targets.objectives, keys))
    if objective and objective.rate_per_s:
        return objective.rate_per_s
    earlier = _earlier_result(context, name)
    return earlier.steady.rate_per_s if earlier and earlier.steady else usual_per_s


def _earlier_result(context: ScenarioContext, name: str) -> RateResult | None:
    earlier = context.targets.earlier
    results = earlier.rates.get(context.scenario, ()) if earlier else ()
    return next((result for result in results if name in {result.name, *result.stands_for}), None)


def _terms_of(context: ScenarioContext, flow: Flow, *, has_control: bool) -> FlowTerms:
    targets, documented = context.targets, context.topology.gateway.objectives
    key = first_key(targets.objectives, flow.keys)
    error_share = documented.error_share if flow.usual_error_share is None else flow.usual_error_share
    host, other_machine = context.control.host(), ""
    if targets.earlier and host and not context.servers.modelled and host.cpus != targets.earlier.cpus:
        other_machine = f"that run had {targets.earlier.cpus} cores, and this one has {host.cpus}"
    return FlowTerms(
        name=flow.name,
        label=flow.label,
        unit=flow.unit,
        entry=flow.under_test[0],
        under_test=flow.under_test,
        requests_per_operation=flow.requests_per_operation,
        is_serial=flow.is_serial,
        is_journey=flow.is_journey,
        has_control=has_control,
        stands_for=flow.stands_for,
        objective=targets.objectives[key] if key else Objective(1000 * documented.p99_s, error_share=error_share),
        objective_key=key,
        against=targets.earlier.run_id if targets.earlier else "",
        earlier=_earlier_result(context, flow.name),
        was_undecided=bool(targets.earlier and context.scenario in targets.earlier.undecided),
        other_machine=other_machine,
    )


@dataclass(frozen=True, slots=True)
class _Measurement:
    context: ScenarioContext
    flow: Flow
    terms: FlowTerms
    runner: StageRunner

    def run(self) -> None:
        flow = self.flow
        rate_per_s = steady_rate_per_s(self.context, flow.name, flow.keys, flow.usual_rate_per_s)
        self._warm_up(min(rate_per_s, flow.usual_rate_per_s))
        steady = self.runner.run(Purpose.OBJECTIVE, rate_per_s, self._steady_s(rate_per_s))
        if not steady.acknowledged or has_killed(steady):
            return
        self._compare_steady(steady)
        self._climb(steady)
        self._confirm_lower_capacity()

    def _warm_up(self, rate_per_s: float) -> None:
        """The control follows, and opens the connections that only a backlog needs."""
        self.runner.send(WARM_UP, rate_per_s, WARM_UP_S)
        if self.terms.has_control:
            usual_per_s = self.flow.usual_rate_per_s
            control_per_s = max(usual_per_s, _CONTROL_REQUESTS_PER_S / self.flow.requests_per_operation)
            with ExitStack() as fault:
                stall = stall_actions(self.context, fault, self.flow.paused, _STALL_AT_S)
                self.runner.send(CONTROL, control_per_s, STALL_S + 2 * _STALL_AT_S, stall)
            if control_per_s > usual_per_s:  # the events of that burst would delay the first measured second
                self.runner.send(WARM_UP, rate_per_s, WARM_UP_S)
        self.flow.await_queues()

    def _steady_s(self, rate_per_s: float) -> int:
        answers_per_s = rate_per_s * self.flow.requests_per_operation * (1 - self.terms.objective.error_share)
        required_s = fewest_answers(self.terms) / answers_per_s
        wanted_s = min(_USUAL_STEADY_S, MIN_ANSWERS / (rate_per_s * self.flow.requests_per_operation))
        return min(_LONGEST_STEADY_S, math.ceil(max(STEADY_S, required_s, wanted_s)))

    def _history(self) -> FlowHistory:
        return flows_in(self.context.history.of(self.context.scenario))[self.flow.name]

    def _compare_steady(self, steady: Stage) -> None:
        """Measures at the earlier run's rate if that was another, and once more if the flow looks worse."""
        before = self.terms.earlier.steady if self.terms.earlier else None
        if before is None:
            return
        duration_s = max(STEADY_S, min(_USUAL_STEADY_S, len(before.latency_ms)))
        if before.rate_per_s != steady.rate_per_s:
            self.runner.run(Purpose.COMPARISON, before.rate_per_s, duration_s)
        shifts = steady_shifts(self._history())
        is_in_doubt = not shifts or any(shift.is_in_doubt for shift in shifts)
        if is_in_doubt and meets(steady, self.terms.objective):
            self.runner.run(Purpose.COMPARISON, before.rate_per_s, duration_s)

    def _climb(self, steady: Stage) -> None:
        max_rate_per_s = max(self.flow.max_rate_per_s, steady.rate_per_s)
        if self.context.servers.modelled:
            max_rate_per_s = _MODELLED_FACTOR * steady.rate_per_s
        clock, stages = self.context.clock, [steady]
        last_start_s = clock.now_s() + (self.flow.most_stages - 1) * STAGE_S + _BACKLOGS_S
        for _ in range(self.flow.most_stages):
            rate_per_s = rate_to_try(stages, max_rate_per_s)
            if rate_per_s is None or rate_per_s < _LOWEST_RATE_PER_S or has_killed(stages[-1]):
                return
            if clock.now_s() > last_start_s and overloads(stages):
                return
            stages.append(self.runner.run(Purpose.CLIMB, round(rate_per_s, 1), STAGE_S))

    def _confirm_lower_capacity(self) -> None:
        """A stall may have ended the climb. The flow gets one more stage in which to carry what it did before."""
        shift = capacity_shift(self._history()) if self.terms.earlier else None
        if shift and shift.is_in_doubt:
            self.runner.run(Purpose.CLIMB, round(min(shift.figure.before, 3 * shift.figure.now), 1), STAGE_S)


def rate_to_try(stages: Sequence[Stage], max_rate_per_s: float) -> float | None:
    """Step 6's next rate, with two short cuts, since there is time for a few stages only. None ends the climb.

    After a stage that held, it aims just beyond the nearest limit. After an overload, just below what that carried.
    """
    last, held_per_s = stages[-1], held_rate_per_s(stages)
    if all(map(has_held, stages)) and held_per_s < max_rate_per_s:
        shares = [use.cores / use.limit_cores for use in last.containers if use.limit_cores]
        # Other work may fill the machine, so its share counts only as far as this load can explain it.
        own_cores = last.generator_cores + sum(use.cores for use in last.containers)
        busiest = max(min(last.machine_share, own_cores), last.generator_cores, *shares, _BEYOND_LIMIT / _JUMP_RANGE[1])
        return min(max_rate_per_s, held_per_s * max(_JUMP_RANGE[0], _BEYOND_LIMIT / busiest))
    if not has_held(last) and _BELOW_CARRIED * last.carried_per_s > _WORTH_A_STAGE * held_per_s:
        return _BELOW_CARRIED * last.carried_per_s
    return next_rate_per_s(stages, max_rate_per_s)
