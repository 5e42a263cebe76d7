"""The verdict on the predicted knee, the highest rate the platform carries, for complete and for broken histories."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

import pytest
from sim.scenarios.throughput.checks.capacity_model import judge_capacity_model

from sim.checks.operations import CLOCK
from sim.history import Observation
from sim.scenario import Evidence
from sim.support.contention import Contention
from sim.topology.load import load_topology
from sim.verdict import Status, Verdict
from tests.unit.documented.capacity.levels_sample import IDLE_CORES, REQUEST_CPU_S, at_rest, level, limits, seen
from tests.unit.samples.contention import BUSY, BUSY_WORDS, QUIET
from tests.unit.samples.histories.load_histories import segment

_TOPOLOGY = load_topology()
_CEILING_PER_S = (2 - IDLE_CORES) / REQUEST_CPU_S


def _clock(took_s: float = 0.0006) -> Observation:
    return seen(CLOCK, "", asked_s=0.0005, took_s=took_s)


def _step(rate_per_s: int, *, breaks: bool = False, metered: dict[str, Any] | None = None, **changed: Any) -> list[Any]:
    name = f"step-{rate_per_s}"
    slow = {"slow": rate_per_s} if breaks else {}
    return [*segment(name, rate_per_s=rate_per_s, seconds=8, **slow, **changed), level(rate_per_s, **(metered or {}))]


def _judged(
    *steps: Sequence[Observation], base: Sequence[Observation] | None = None, contention: Contention = QUIET
) -> Verdict:
    whole = (_clock(), *limits(), *(at_rest() if base is None else base), *(o for each in steps for o in each))
    return judge_capacity_model(Evidence(whole, _TOPOLOGY, "development", {}, contention))


def _usual_steps(**broken: Any) -> list[list[Any]]:
    return [_step(6), _step(12), _step(18), _step(24, breaks=True, **broken)]


def test_knee_near_the_prediction_passes_with_its_numbers() -> None:
    """The platform carries 18/s and not 24/s; the costs are read at 6/s and 12/s."""
    verdict = _judged(*_usual_steps())
    assert verdict.status is Status.PASS, verdict
    assert verdict.numbers["knee_per_s"] == pytest.approx((18 * 24) ** 0.5, abs=0.01)
    assert abs(verdict.numbers["model_error_percent"]) < 25
    assert verdict.numbers["predicted_ceiling_per_s"] == pytest.approx(_CEILING_PER_S, abs=0.1)
    assert verdict.numbers["cpu_error_percent"] == pytest.approx(0.0, abs=0.1)
    assert {"p99_ms_at_30", "p99_ms_at_60", "p99_ms_at_80", "p99_foretold_ms_at_80"} <= set(verdict.numbers)


def test_cpu_error_is_negative_when_requests_cost_more_than_predicted() -> None:
    verdict = _judged(_step(6), _step(12), _step(18, metered={"dearer": 1.2}), _step(24, breaks=True))
    assert -12 < verdict.numbers["cpu_error_percent"] < -8


def test_knee_far_below_the_prediction_fails() -> None:
    """No CPU is saturated, so something else, such as a lock, limits the platform."""
    verdict = _judged(_step(5), _step(8, breaks=True))
    assert verdict.status is Status.FAIL
    assert "other than CPU" in verdict.reason


def test_higher_costs_just_below_the_knee_do_not_excuse_it() -> None:
    """At 7/s a request costs three times as much, but 8/s is still far below what the low rates predict."""
    verdict = _judged(_step(5), _step(7, metered={"dearer": 3.0}), _step(8, breaks=True))
    assert verdict.status is Status.FAIL
    assert "other than CPU" in verdict.reason


def test_knee_that_is_higher_because_requests_cost_less_together_passes() -> None:
    """The low rates predict a third more CPU time than was used, and the record keeps that error."""
    steps = [_step(12), _step(24), _step(33, metered={"dearer": 0.6}), _step(38, breaks=True)]
    verdict = _judged(*steps)
    assert verdict.status is Status.PASS, verdict
    assert verdict.numbers["cpu_error_percent"] > 30


def test_knee_far_above_the_prediction_is_unknown() -> None:
    """The model is wrong, not the platform."""
    verdict = _judged(_step(12), _step(30), _step(60, breaks=True))
    assert verdict.status is Status.UNKNOWN
    assert "predicts too little" in verdict.reason


@pytest.mark.parametrize("overload", [{"cpu_share": 0.95}, {"unsent": 50}, {"late_p99_s": 0.4}])
def test_knee_that_an_overloaded_load_generator_may_cause_is_unknown(overload: dict[str, float]) -> None:
    """It was overloaded at the last rate that was carried, or at the first that was not."""
    assert _judged(_step(6), _step(12), _step(18, **overload), _step(24, breaks=True)).status is Status.UNKNOWN
    assert _judged(*_usual_steps(**overload)).status is Status.UNKNOWN


def test_cpu_time_of_other_processes_lowers_the_predicted_knee() -> None:
    verdict = _judged(_step(6), _step(8), _step(13), _step(17, breaks=True, metered={"foreign_cores": 0.75}))
    assert verdict.status is Status.PASS, verdict
    assert verdict.numbers["foreign_cores"] == pytest.approx(0.75)
    assert verdict.numbers["predicted_knee_per_s"] < 17
    alone = _judged(_step(6), _step(8), _step(13), _step(17, breaks=True))
    assert alone.numbers["predicted_knee_per_s"] > 22


def test_knee_on_a_machine_busy_with_other_work_is_unknown() -> None:
    """Where the machine's CPU time was not measured, no other work is assumed."""
    busy = _judged(_step(4), _step(6), _step(9, breaks=True, metered={"foreign_cores": 1.3}), contention=BUSY)
    assert busy.status is Status.UNKNOWN
    assert BUSY_WORDS in busy.reason
    unseen = [_step(rate, metered={"machine_cores": None}, breaks=rate == 24) for rate in (6, 12, 18, 24)]
    assert _judged(*unseen).status is Status.PASS


@pytest.mark.parametrize("steps", [(), (_step(12), _step(24))], ids=["none", "all carried"])
def test_history_without_steps_or_with_all_steps_carried_is_unknown(steps: tuple[list[Observation], ...]) -> None:
    assert _judged(*steps).status is Status.UNKNOWN


def test_no_carried_rate_fails_only_far_below_the_prediction() -> None:
    """Near the predicted knee, a lower rate might have been carried."""
    verdict = _judged(_step(4, breaks=True))
    assert verdict.status is Status.FAIL
    assert "not even 4.0" in verdict.reason
    assert _judged(_step(26, breaks=True)).status is Status.UNKNOWN


def test_clock_that_is_too_coarse_is_unknown() -> None:
    """On a sped-up clock or an overloaded machine, the latencies are mostly the clock's own error."""
    whole = (_clock(0.002), *limits(), *at_rest(), *_step(5), *_step(8, breaks=True))
    verdict = judge_capacity_model(Evidence(whole, _TOPOLOGY, "development", {}))
    assert verdict.status is Status.UNKNOWN
    assert "too coarse" in verdict.reason


def test_empty_history_and_missing_idle_measurements_are_unknown() -> None:
    assert judge_capacity_model(Evidence((), _TOPOLOGY, "development", {})).status is Status.UNKNOWN
    assert _judged(*_usual_steps(), base=()).status is Status.UNKNOWN


def test_stall_at_the_highest_rate_that_costs_are_read_from_keeps_the_prediction() -> None:
    """One slow second in eight sets the 99th percentile of the whole step."""
    usual = _judged(*_usual_steps())
    stalled = _step(12, metered={"p99_s": 0.9})
    verdict = _judged(_step(6), stalled, _step(18), _step(24, breaks=True))
    assert verdict.numbers["predicted_knee_per_s"] == pytest.approx(usual.numbers["predicted_knee_per_s"], rel=0.05)


def test_step_that_was_cut_short_does_not_count_for_the_costs() -> None:
    """Almost nothing was answered in it, so its cost for each request means nothing."""
    usual = _judged(*_usual_steps())
    over = [
        *segment("step-21", rate_per_s=21, seconds=8, cut_short=True, duration_s=0.4),
        level(21, answered=3, machine_cores=0.2),
    ]
    verdict = _judged(*_usual_steps(), over)
    assert verdict.status is Status.PASS, verdict
    assert verdict.numbers["broken_per_s"] == 24
    assert verdict.numbers["predicted_knee_per_s"] == usual.numbers["predicted_knee_per_s"]
