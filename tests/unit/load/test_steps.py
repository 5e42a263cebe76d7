"""Which request rates were carried, on synthetic load steps: the knee, repeated steps, and steps that do not count."""

from __future__ import annotations

from typing import Any

import pytest

from sim.checks.statistics.load_history import loads
from sim.checks.statistics.load_steps import Climb, Promise, carried, climb, decided, rate_text, step_name
from sim.history import Observation
from tests.unit.samples.contention import BUSY, QUIET
from tests.unit.samples.histories.load_histories import segment

_TOO_SLOW = {"slow": 80}


def _step(rate_per_s: int, number: int = 1, **changed: Any) -> list[Observation]:
    return segment(step_name(rate_per_s, number), began_s=10.0 * number, rate_per_s=rate_per_s, seconds=8, **changed)


def _climb(*steps: list[Observation]) -> Climb:
    return climb(loads([o for step in steps for o in step]), Promise())


def _rates(found: Climb) -> tuple[float | None, float | None]:
    return (found.knee and found.knee.rate_per_s, found.broken and found.broken.rate_per_s)


def test_knee_is_the_highest_rate_carried_before_the_first_that_was_not() -> None:
    assert _rates(_climb(_step(20), _step(80, **_TOO_SLOW), _step(40))) == (40, 80)
    assert _rates(_climb(_step(20), _step(40))) == (40, None)
    assert _rates(_climb(_step(20, **_TOO_SLOW))) == (None, 20)
    assert _rates(_climb()) == (None, None)


def test_majority_of_the_steps_at_a_rate_decides_whether_it_was_carried() -> None:
    """One stall in three steps is outvoted. With only one or two steps, a single failure decides."""
    stalled = [_step(40, 1, **_TOO_SLOW), _step(40, 2), _step(40, 3)]
    found = _climb(_step(20), *stalled, _step(80, **_TOO_SLOW))
    assert _rates(found) == (40, 80)
    assert [step.name for step in found.outvoted] == ["step-40"]
    for steps in ([_step(40, 1, **_TOO_SLOW)], stalled[:2], [*stalled[:2], _step(40, 3, **_TOO_SLOW)]):
        assert _rates(_climb(_step(20), *steps, _step(80))) == (20, 40)


@pytest.mark.parametrize(("contention", "rates"), [(None, (40, 60)), (QUIET, (40, 60)), (BUSY, (60, 80))])
def test_stall_that_recurs_ends_the_climb_unless_other_processes_explain_it(contention, rates: tuple[int, int]) -> None:
    stalled = [step for rate in (40, 60) for step in (_step(rate, 1, **_TOO_SLOW), _step(rate, 2), _step(rate, 3))]
    history = [line for step in (_step(20), *stalled, _step(80, **_TOO_SLOW)) for line in step]
    assert _rates(climb(loads(history, contention), Promise())) == rates


@pytest.mark.parametrize(
    ("answers", "expected"),
    [("", None), ("y", True), ("n", None), ("nn", False), ("ny", None), ("nyy", True), ("nyn", False), ("o", False)],
)
def test_failed_step_is_repeated_until_two_of_three_agree(answers: str, expected: bool | None) -> None:
    """``y``: carried, ``n``: failed, ``o``: failed in most of its seconds, which needs no repeat."""
    kinds: dict[str, dict[str, Any]] = {"y": {}, "n": {"slow": 3}, "o": {"slow": 200}}
    steps = [o for number, kind in enumerate(answers, 1) for o in _step(25, number, **kinds[kind])]
    assert decided(tuple(loads(steps).values()), Promise()) is expected


def test_step_that_ended_early_or_sent_too_little_without_failing_does_not_count() -> None:
    ended_early = _step(60, cut_short=True, duration_s=0.4)
    mostly_abandoned = _step(60, abandoned=200)
    for step in (ended_early, mostly_abandoned):
        found = _climb(_step(20), step, _step(80, **_TOO_SLOW))
        assert _rates(found) == (20, 80)
        assert [step.name for step in found.uncounted] == ["step-60"]
        assert [step.name for step in found.steps] == ["step-20", "step-80"]


def test_step_that_was_stopped_because_it_failed_counts_as_not_carried() -> None:
    assert _rates(_climb(_step(20), _step(60, cut_short=True, errors=4))) == (20, 60)
    assert _rates(_climb(_step(20), _step(60, cut_short=True, **_TOO_SLOW))) == (20, 60)


def test_overloaded_load_generator_ends_the_search() -> None:
    """The latency measured there may be its own."""
    starved = _step(40, cpu_share=0.95)
    (step,) = loads(starved).values()
    assert carried(step, Promise()) is None
    assert _rates(_climb(_step(20), starved, _step(80))) == (20, None)


def test_step_name_has_the_rate_and_the_number_of_a_repeat() -> None:
    assert (step_name(220.0), step_name(182.5, 2)) == ("step-220", "step-182.5-2")
    assert (rate_text("step-220"), rate_text("step-182.5-2")) == ("220/s", "182.5/s (2)")
