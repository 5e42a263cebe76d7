"""Decides for a load that increases step by step which rates met the objectives, and where the knee is.

Steps are segments named ``step-RATE``. If a step missed the objectives only in some of its seconds, its rate is
repeated (``step-RATE-2``, ``-3``), because a single stall of the machine can affect any rate; the majority of its steps
decides. That forgives one stall that no outside load explains: where a second comes, stalls recur, and its rate is not
carried. The knee is the highest rate that was carried without a lower one that was not.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from itertools import groupby

from sim.checks.statistics.load_history import Load, Second

STEP = "step-"
CARRIED_SHARE = 0.9
"""The share of due requests that must succeed within the step's own length."""
FEWEST = 30
"""The fewest requests from which a step can be judged."""
MOST_STEPS = 3
"""The most steps at one rate."""


@dataclass(frozen=True, slots=True)
class Promise:
    """The objectives; ``error_share`` is the share of requests that may fail."""

    p99_s: float = 1.0
    error_share: float = 0.01


@dataclass(frozen=True, slots=True)
class Climb:
    """``steps`` by rate; ``outvoted`` are those that missed the objectives although their rate was carried.

    ``uncounted`` ended before they showed anything. ``knee`` is the last step of the highest rate that was carried,
    ``broken`` that of the first that was not; either may be missing. ``stalls``: the missed steps that no outside load
    explains, where they recurred.
    """

    steps: tuple[Load, ...]
    knee: Load | None
    broken: Load | None
    uncounted: tuple[Load, ...] = ()
    outvoted: tuple[Load, ...] = ()
    stalls: tuple[Load, ...] = ()


def step_name(rate_per_s: float, number: int = 1, prefix: str = STEP) -> str:
    """The name of the ``number``-th step at a rate."""
    return f"{prefix}{rate_per_s:g}" + (f"-{number}" if number > 1 else "")


def rate_text(name: str) -> str:
    """A step's heading: ``300/s``, or ``300/s (2)`` for the second at that rate."""
    rate, _, number = name.removeprefix(STEP).partition("-")
    return f"{rate}/s" + (f" ({number})" if number else "")


def carried(step: Load, promise: Promise) -> bool | None:
    """Whether one step met the objectives.

    None if that is open: the generator could not keep up, or the step ended or sent too little before anything failed.
    """
    if step.generator_trouble:
        return None
    due, errors = step.due_at_gateway, step.error_count
    too_slow = step.latencies.count > 0 and step.latencies.quantile_s(0.99) > promise.p99_s
    if errors > promise.error_share * due or too_slow or (step.cut_short and errors):
        return False
    if step.cut_short or due < FEWEST or due - step.abandoned < CARRIED_SHARE * due:
        return None
    return step.good_per_s * step.duration_s >= CARRIED_SHARE * due


def kept(second: Second, promise: Promise) -> bool:
    """Whether the requests due in one second met the objectives."""
    return (
        second.due > 0
        and second.errors <= promise.error_share * second.due
        and second.latencies.quantile_s(0.99) <= promise.p99_s
    )


def overrun(step: Load, promise: Promise) -> bool:
    """Whether most of a step's seconds missed the objectives, which a single stall of the machine cannot cause."""
    return sum(not kept(second, promise) for second in step.seconds) > len(step.seconds) / 2


def decided(steps: Sequence[Load], promise: Promise) -> bool | None:
    """Whether a rate was carried, by its steps so far; None if it needs another step.

    One successful first step is enough, and so is one that missed the objectives in most of its seconds.
    """
    decided = [(step, answer) for step in steps if (answer := carried(step, promise)) is not None]
    answers = [answer for _, answer in decided]
    if not decided:
        return None
    if answers[0] or overrun(decided[0][0], promise):
        return answers[0]
    if answers.count(False) > MOST_STEPS // 2 or len(answers) == MOST_STEPS:
        return answers.count(True) > answers.count(False)
    return None


def climb(seen: Mapping[str, Load], promise: Promise) -> Climb:
    """Finds the knee. Stops at the first rate that was not carried, or where the generator could not keep up."""
    driven = sorted((s for n, s in seen.items() if n.startswith(STEP)), key=lambda s: (s.rate_per_s, s.ended_s))
    uncounted = tuple(s for s in driven if carried(s, promise) is None and not s.generator_trouble)
    steps = tuple(s for s in driven if s not in uncounted)
    knee: Load | None = None
    outvoted: list[Load] = []
    for _, of_rate in groupby(steps, key=lambda s: s.rate_per_s):
        answers = [(step, carried(step, promise)) for step in of_rate]
        good = [step for step, answer in answers if answer]
        bad = [step for step, answer in answers if answer is False]
        if len(good) <= len(bad):
            return Climb(steps, knee, bad[-1] if bad else None, uncounted, tuple(outvoted))
        stalls = tuple(step for step in (*outvoted, *bad) if not step.is_contended)
        if len(stalls) > 1:
            return Climb(steps, knee, stalls[-1], uncounted, tuple(outvoted), stalls)
        knee = good[-1]
        outvoted += bad
    return Climb(steps, knee, None, uncounted, tuple(outvoted))
