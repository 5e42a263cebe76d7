"""Compares one flow with its result in the run that ``--against`` names.

There is one run on each side, hours or weeks apart. The intervals cover only the noise within each, so the change that
counts is far larger than that of ``sim compare``. Noise only ever slows a flow down. So each side is taken without its
worst second, and of repeated measurements the best counts. The machine's own speed varies by a third or more by the
minute, and the load generator's CPU time follows it, so the earlier figures are scaled by that.
"""

from __future__ import annotations

import random
from collections.abc import Sequence
from dataclasses import dataclass
from statistics import fmean, geometric_mean

from sim.checks.climb.bottleneck import bottleneck_of
from sim.checks.climb.rates import has_errors, held_rate_per_s, overloads
from sim.checks.statistics.changes import Call, call_of
from sim.checks.statistics.histogram import Latencies
from sim.checks.statistics.ratios import Ratio, free_ratio
from sim.documented.checks.flow_history import FlowHistory, Purpose, SentStage
from sim.rate_results import Capacity, FigureShift, SteadyFigures

LATENCY, CPU, RATE = "latency_ms", "cpu_ms", "carried_per_s"
LEAST_CHANGE = 0.75
LEAST_CHANGE_OF_A_JOURNEY = 0.4
"""Of its latency. Most of that may be spent in the gateway and in sim, which hides how much slower the service is."""
MUST_SEE = 2.0
"""Three times as slow."""
_FEWEST_SECONDS = 3
_COLLAPSE = 1.2
"""An overloaded server completes up to so many times fewer operations than it could."""
_LEAST_DRIFT = 0.8
"""A faster machine does not shorten a wait, such as for the disk. That alone must stay below every least change."""
_LEAST_CPU_MS = 0.001


@dataclass(frozen=True, slots=True)
class Shift:
    """A figure's change, and the stage in which it was measured."""

    figure: FigureShift
    sent: SentStage

    @property
    def is_in_doubt(self) -> bool:
        """Whether it needs a second measurement before it counts."""
        return self.figure.call in {Call.REGRESSION, Call.INCONCLUSIVE}


def steady_figures(flow: FlowHistory, sent: SentStage) -> SteadyFigures | None:
    """None if too few operations succeeded for a comparison."""
    stage = sent.stage
    latency_ms = [_typical_ms(second.latencies) for second in sent.load.seconds if second.latencies.count]
    if has_errors(stage) or min(len(latency_ms), len(sent.cores)) < _FEWEST_SECONDS:
        return None
    by_workload: dict[str, float] = {}
    for use in stage.containers:
        if use.workload in flow.terms.under_test:
            by_workload[use.workload] = by_workload.get(use.workload, 0.0) + 1000 * use.cores / stage.carried_per_s
    return SteadyFigures(
        rate_per_s=stage.rate_per_s,
        latency_ms=tuple(latency_ms),
        cpu_ms=tuple(round(1000 * cores / stage.carried_per_s, 4) for cores in sent.cores),
        generator_cpu_ms=round(1000 * sent.load.cpu_share * sent.load.workers / stage.carried_per_s, 4),
        cpu_ms_by_workload={name: round(cpu_ms, 3) for name, cpu_ms in by_workload.items()},
    )


def best_steady(flow: FlowHistory, rate_per_s: float) -> tuple[SentStage, SteadyFigures] | None:
    """The steady stage at that rate with the lowest latency."""
    measured = []
    for sent in flow.sent_for(Purpose.OBJECTIVE, Purpose.COMPARISON):
        figures = steady_figures(flow, sent) if sent.stage.rate_per_s == rate_per_s else None
        if figures is not None:
            measured.append((sent, figures))
    return min(measured, key=lambda pair: typical(pair[1].latency_ms), default=None)


def capacity_of(flow: FlowHistory) -> Capacity:
    bottleneck = bottleneck_of(flow)
    return Capacity(
        held_per_s=round(held_rate_per_s(flow.stages), 1),
        carried_per_s=max(stage.carried_per_s for stage in flow.stages),
        limit=bottleneck.limit.value,
        bottleneck=bottleneck.what,
        is_lower_bound=bottleneck.is_of_the_rig,
    )


def steady_shifts(flow: FlowHistory) -> list[Shift]:
    """Latency and CPU time, at the earlier run's rate. Empty if either run lacks them."""
    before = flow.terms.earlier.steady if flow.terms.earlier else None
    best = best_steady(flow, before.rate_per_s) if before else None
    if before is None or best is None:
        return []
    sent, now = best
    drift = _drift_of(flow)
    least_change = LEAST_CHANGE_OF_A_JOURNEY if flow.terms.is_journey else LEAST_CHANGE
    shifts = [Shift(_shift_of(LATENCY, before.latency_ms, now.latency_ms, drift, least_change), sent)]
    if min(*before.cpu_ms, *now.cpu_ms) >= _LEAST_CPU_MS:
        shifts.append(Shift(_shift_of(CPU, before.cpu_ms, now.cpu_ms, drift, LEAST_CHANGE), sent))
    return shifts


def _drift_of(flow: FlowHistory) -> float:
    """By how much the machine has become slower, as the generator's own CPU time shows."""
    before = flow.terms.earlier.steady if flow.terms.earlier else None
    best = best_steady(flow, before.rate_per_s) if before else None
    if before is None or best is None or not before.generator_cpu_ms or not best[1].generator_cpu_ms:
        return 1.0
    return max(_LEAST_DRIFT, best[1].generator_cpu_ms / before.generator_cpu_ms)


def capacity_shift(flow: FlowHistory) -> Shift | None:
    """None unless the platform gave out in this run: the machine's limit says nothing about it."""
    before = flow.terms.earlier.capacity if flow.terms.earlier else None
    if before is None or not before.held_per_s or not flow.sent_for(Purpose.CLIMB):
        return None
    now = capacity_of(flow)
    if now.is_lower_bound or not now.carried_per_s:
        return None
    carried_per_s = now.carried_per_s * _drift_of(flow)
    ratio = before.carried_per_s / carried_per_s
    lower = min(ratio, before.held_per_s / (_COLLAPSE * carried_per_s))
    call = call_of(Ratio(ratio, lower, ratio), LEAST_CHANGE, MUST_SEE)
    if call is Call.IMPROVEMENT and before.is_lower_bound:
        return None
    lowest_overload = overloads(flow.stages)[0]
    sent = next(one for one in flow.sent if one.stage is lowest_overload)
    return Shift(FigureShift(figure=RATE, before=before.carried_per_s, now=now.carried_per_s, call=call.value), sent)


def typical(by_second: Sequence[float]) -> float:
    """One figure for the seconds of a steady stage."""
    return geometric_mean([max(value, _LEAST_CPU_MS) for value in _without_worst(by_second)])


def _shift_of(
    figure: str, before: Sequence[float], now: Sequence[float], drift: float, least_change: float
) -> FigureShift:
    rng = random.Random(figure)  # noqa: S311 - repeatable, not secret
    expected = [drift * value for value in _without_worst(before)]
    call = call_of(free_ratio(expected, _without_worst(now), rng), least_change, MUST_SEE)
    return FigureShift(figure=figure, before=round(typical(before), 3), now=round(typical(now), 3), call=call.value)


def _without_worst(by_second: Sequence[float]) -> list[float]:
    return sorted(by_second)[:-1]


def _typical_ms(latencies: Latencies) -> float:
    """The mean of the middle half. A median would jump between two kinds of request that are equally frequent."""
    ordered_s = latencies.ordered_s()
    quarter = len(ordered_s) // 4
    return round(1000 * fmean(ordered_s[quarter : len(ordered_s) - quarter]), 3)
