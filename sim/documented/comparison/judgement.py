"""Classifies each figure: changed beyond the noise, no relevant change, or inconclusive.

The confidence is divided among all figures (Bonferroni), so that comparing a build with itself reports any change in at
most one of twenty comparisons.
"""

from __future__ import annotations

import math
import random
from collections.abc import Sequence
from dataclasses import dataclass, replace

from sim.checks.statistics.changes import Call, call_of
from sim.checks.statistics.ratios import Ratio, free_ratio, paired_ratio
from sim.documented.comparison.metrics import NEIGHBOUR, Better, asked_merit, merit
from sim.documented.comparison.model import Comparison, ComparisonRequest, FigureChange, VerdictChange
from sim.documented.comparison.runs import ComparedBuild, Repeat, differing_conditions, interleaved
from sim.documented.comparison.single_run_noise import ratio_within
from sim.errors import BadInput
from sim.verdict import Status

FEWEST_REPEATS = 6
"""With fewer repeats, bootstrap intervals are too narrow at the confidence that several figures need."""
USUAL_REPEATS = 10
"""The default number of repeats of each build."""
FAMILY_CONFIDENCE = 0.95
_MOST_REPEATS = 1000
_LATENESS, _LATE_BOUND_MS = "generator_late_p99_ms", 100.0
"""A generator that sends this late lacked CPU, so the latencies are its own."""


@dataclass(frozen=True, slots=True)
class _Sides:
    """The data that all figures of a comparison share."""

    before: ComparedBuild
    after: ComparedBuild
    question: ComparisonRequest
    confidence: float
    conditions: tuple[str, ...]


def compare(before: ComparedBuild, after: ComparedBuild, question: ComparisonRequest) -> Comparison:
    """The same runs always give the same result. Raises BadInput when they have no scenario in common."""
    names = _common_scenarios(before, after, question)
    figures = [(name, metric) for name in names for metric in _metrics(before, after, name, question)]
    if question.metrics and not figures:
        raise BadInput(
            f"No scenario has a metric called {', '.join(question.metrics)}.",
            next_step=f"one of {', '.join(_numbers(before, names)) or 'none: no scenario has a metric'}",
        )
    confidence = 1.0 - (1.0 - FAMILY_CONFIDENCE) / max(1, len(figures))
    sides = _Sides(before, after, question, confidence, differing_conditions(before, after))
    return Comparison(
        before=before,
        after=after,
        question=question,
        paired=interleaved(before.repeats, after.repeats),
        confidence=confidence,
        changes=tuple(_change(sides, name, metric) for name, metric in figures),
        verdicts=tuple(found for name in names if (found := _verdict_change(before, after, name)) is not None),
        conditions=sides.conditions,
    )


def _common_scenarios(before: ComparedBuild, after: ComparedBuild, question: ComparisonRequest) -> list[str]:
    sides = [{r.name for repeat in build.repeats for r in repeat.record.scenarios} for build in (before, after)]
    common = sides[0] & sides[1]
    wanted = [name for name in question.scenarios if name not in common]
    if wanted or not common:
        what = f"{', '.join(wanted)} is not in both" if wanted else "They have no scenario in common"
        raise BadInput(f"{what}: {before.name}, {after.name}.", next_step="runs of the same scenarios")
    return sorted(question.scenarios or common)


def _metrics(before: ComparedBuild, after: ComparedBuild, scenario: str, question: ComparisonRequest) -> list[str]:
    """The figures of either build, so that a missing one is not overlooked."""
    named = {n for build in (before, after) for r in build.results(scenario) for n in r.numbers}
    if question.metrics:
        return [name for name in question.metrics if name in named]
    return sorted(name for name in named if merit(name) is not None)


def _numbers(build: ComparedBuild, scenarios: Sequence[str]) -> list[str]:
    return sorted({n for name in scenarios for r in build.results(name) for n in r.numbers})


def _change(sides: _Sides, scenario: str, metric: str) -> FigureChange:
    seen = _measured(sides, scenario, metric)
    old, new = tuple(one.value for one in seen.before), tuple(one.value for one in seen.after)
    better = merit(metric) or asked_merit(metric)
    found = FigureChange(
        scenario, metric, better, old, new, Call.INCONCLUSIVE, "", repeats_needed=None, beside=seen.beside
    )
    if not old or not new:
        return replace(found, why=f"measured in {len(old)} runs before and in {len(new)} after")
    if old == new and len(set(old)) == 1 and len(old) >= FEWEST_REPEATS and not sides.conditions:
        return replace(found, call=Call.SAME, why="the same in every run", worse=Ratio(1, 1, 1), repeats_needed=0)
    if min(*old, *new) <= 0:
        return replace(found, why="not above 0 in every run: it has no ratio")
    repeats = min(len(old), len(new))
    rng = random.Random(f"{scenario}/{metric}")  # noqa: S311 - repeatable, not secret
    if repeats < FEWEST_REPEATS:
        few = FEWEST_REPEATS - repeats
        why = f"{few} more run{'s' if few > 1 else ''} of each needed to know the noise between runs"
        only = len(sides.before.repeats) == len(sides.after.repeats) == 1
        within = ratio_within(sides.before.repeats[0], sides.after.repeats[0], scenario, metric, rng) if only else None
        return replace(found, why=why, worse=within, repeats_needed=few)
    values = [[one.relative(beside=seen.beside) for one in side] for side in (seen.before, seen.after)]
    ratio = (paired_ratio if seen.in_turns else free_ratio)(values[0], values[1], rng, sides.confidence)
    worse = ratio if better is Better.LOWER else Ratio(1 / ratio.value, 1 / ratio.upper, 1 / ratio.lower)
    if sides.conditions:
        return replace(found, why=f"under other conditions ({sides.conditions[0]})", worse=worse)
    return _called(replace(found, worse=worse, repeats_needed=0), worse, sides.question, repeats)


@dataclass(frozen=True, slots=True)
class _Figure:
    """A figure of one run; ``neighbour`` is the same figure of an unchanged service, 0 if there is none."""

    value: float
    neighbour: float

    def relative(self, *, beside: bool) -> float:
        return self.value / self.neighbour if beside else self.value


@dataclass(frozen=True, slots=True)
class _Measured:
    """``in_turns``: the values are pairs. ``beside``: every value has a neighbour."""

    before: tuple[_Figure, ...]
    after: tuple[_Figure, ...]
    in_turns: bool

    @property
    def beside(self) -> bool:
        return all(one.neighbour > 0 for one in (*self.before, *self.after))


def _measured(sides: _Sides, scenario: str, metric: str) -> _Measured:
    """If the runs alternated, a pair counts only if both its runs have the figure."""
    before = [_figure(repeat, scenario, metric) for repeat in sides.before.repeats]
    after = [_figure(repeat, scenario, metric) for repeat in sides.after.repeats]
    if interleaved(sides.before.repeats, sides.after.repeats):
        pairs = [(a, b) for a, b in zip(before, after, strict=True) if a is not None and b is not None]
        return _Measured(tuple(a for a, _ in pairs), tuple(b for _, b in pairs), in_turns=True)
    return _Measured(
        tuple(v for v in before if v is not None), tuple(v for v in after if v is not None), in_turns=False
    )


def _figure(repeat: Repeat, scenario: str, metric: str) -> _Figure | None:
    """The figure of one run; None if the run is UNKNOWN or its generator lacked CPU. Failed runs count.

    A figure with a neighbour always counts, because the disturbance affected both.
    """
    result = repeat.result(scenario)
    if result is None or metric not in result.numbers:
        return None
    found = _Figure(result.numbers[metric], result.numbers.get(f"{NEIGHBOUR}{metric}", 0.0))
    starved = result.numbers.get(_LATENESS, 0.0) > _LATE_BOUND_MS
    return None if not found.neighbour and (starved or result.verdict is Status.UNKNOWN) else found


def _called(found: FigureChange, worse: Ratio, question: ComparisonRequest, repeats: int) -> FigureChange:
    call = call_of(worse, question.least_change, question.must_see)
    percent = f"{100 * question.must_see:g} %"
    why = {
        Call.REGRESSION: "worse, beyond the noise between runs",
        Call.IMPROVEMENT: "better, beyond the noise between runs",
        Call.SAME: f"less than {percent} worse",
        Call.INCONCLUSIVE: f"the noise could hide {percent}",
    }[call]
    more = _repeats_needed(worse, question, repeats) if call is Call.INCONCLUSIVE else 0
    return replace(found, call=call, why=why, repeats_needed=more)


def _repeats_needed(worse: Ratio, question: ComparisonRequest, repeats: int) -> int | None:
    """How many more repeats would confirm a change of this size, if the noise shrinks with their square root."""
    seen, half = math.log(worse.value), math.log(worse.upper / worse.value)
    room = math.log(1 + question.must_see) - seen
    if seen >= math.log(1 + question.least_change):
        room = max(room, seen)
    if half <= 0 or room <= 0:
        return None
    wanted = math.ceil(repeats * (half / room) ** 2)
    return max(1, wanted - repeats) if wanted <= _MOST_REPEATS else None


def _verdict_change(before: ComparedBuild, after: ComparedBuild, scenario: str) -> VerdictChange | None:
    """None if no run failed on either side; whether a claim was shown is reported by the run itself."""
    old, new = before.results(scenario), after.results(scenario)
    failed = before.failures(scenario), after.failures(scenario)
    if not any(failed):
        return None
    why = f"failed in {failed[0]} of {len(old)} runs before, in {failed[1]} of {len(new)} after"
    if failed[0] == 0:
        return VerdictChange(scenario, *failed, Call.REGRESSION, why)
    if failed[1] == 0:
        return VerdictChange(scenario, *failed, Call.IMPROVEMENT, why)
    always = failed == (len(old), len(new))
    return VerdictChange(scenario, *failed, Call.SAME if always else Call.INCONCLUSIVE, why)
