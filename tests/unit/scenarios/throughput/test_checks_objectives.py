"""Which seconds of a load segment are measured: those after the number of responses per second has settled."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from sim.scenarios.throughput.checks.objectives import check_load

from sim.checks.findings import Findings
from sim.checks.operations import INTERVAL
from sim.checks.statistics.load_history import MEASURED, loads
from sim.checks.statistics.load_steps import Promise
from tests.unit.samples.contention import QUIET
from tests.unit.samples.histories.load_histories import segment

# What a working object store answered in each second at 45 requests per second, with 4 requests under way on average.
_SCATTERED = (44, 45, 43, 45, 42, 48, 42, 47, 44, 49, 41, 48, 47, 43, 46)


def _checked(answered: Sequence[int], *, latency_s: float) -> Findings:
    observations = [
        replace(o, detail={**o.detail, "answered": answered[int(o.detail["at_s"])]}) if o.op == INTERVAL else o
        for o in segment(MEASURED, rate_per_s=45, seconds=len(answered), latency_s=latency_s)
    ]
    findings = Findings(contention=QUIET)
    check_load(loads(observations)[MEASURED], Promise(1.0, 0.01), findings)
    return findings


def test_responses_that_cross_into_the_next_second_by_chance_do_not_unsettle_a_load() -> None:
    findings = _checked(_SCATTERED, latency_s=0.08)
    assert findings.inconclusive == []
    assert findings.numbers["warm_up_s"] == 0


def test_the_same_scatter_without_requests_under_way_is_not_settled() -> None:
    assert "never settled" in _checked(_SCATTERED, latency_s=0.005).inconclusive[0]


def test_seconds_of_a_rising_rate_are_warm_up_despite_slow_responses() -> None:
    findings = _checked([5, 12, 20, 28, *_SCATTERED], latency_s=0.08)
    assert findings.inconclusive == []
    assert findings.numbers["warm_up_s"] == 4


def _repeat_that_settles_after_30_s(unsteady_latency_s: float) -> Findings:
    unsteady = segment(MEASURED, seconds=30, latency_s=unsteady_latency_s)[:30]
    observations = [
        *(replace(o, detail={**o.detail, "answered": 10 + 60 * (second % 2)}) for second, o in enumerate(unsteady)),
        *segment(MEASURED, seconds=60)[30:],
    ]
    findings = Findings(contention=QUIET)
    check_load(loads(observations)[MEASURED], Promise(1.0, 0.01), findings, first_attempt_s=15.0)
    return findings


def test_a_longer_repeat_does_not_pass_off_its_slow_half_as_warm_up() -> None:
    findings = _repeat_that_settles_after_30_s(unsteady_latency_s=3.0)
    assert findings.numbers["warm_up_s"] == 8
    assert "the 99th percentile is above 1000 ms" in findings.failures[0]


def test_a_longer_repeat_that_is_unsteady_but_fast_at_first_passes() -> None:
    findings = _repeat_that_settles_after_30_s(unsteady_latency_s=0.02)
    assert (findings.failures, findings.inconclusive) == ([], [])
