"""Verdicts on the gateway's promised latency and error rate under load, from histories with one defect each."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from dataclasses import replace

import pytest
from sim.scenarios.throughput.checks.gateway import judge_gateway

from sim.checks.operations import INTERVAL, SEGMENT
from sim.checks.statistics.histogram import Latencies
from sim.checks.statistics.load_history import CONTROL, MEASURED, WARM_UP
from sim.history import Observation, Outcome
from sim.scenario import Evidence
from sim.topology.load import load_topology
from sim.topology.resolved_image import ResolvedImage
from sim.verdict import Status, Verdict
from tests.unit.samples.histories.load_histories import gateway_run, segment, stall, without

_TOPOLOGY = load_topology()


def _verdict(observations: Iterable[Observation]) -> Verdict:
    images: dict[str, ResolvedImage] = {}
    return judge_gateway(Evidence(tuple(observations), _TOPOLOGY, "development", images))


def test_load_within_the_promised_limits_passes_with_its_numbers() -> None:
    verdict = _verdict(gateway_run())
    assert verdict.status is Status.PASS, verdict.evidence
    numbers = verdict.numbers
    assert numbers["p99_ms"] == pytest.approx(20, rel=0.01)
    assert numbers["p99_upper_ms"] < 1000
    assert (numbers["achieved_per_s"], numbers["offered_per_s"], numbers["burn_rate"]) == (40, 40, 0)
    assert numbers["control_stall_ms"] == pytest.approx(1000)


def test_empty_history_is_unknown() -> None:
    assert _verdict([]).status is Status.UNKNOWN


@pytest.mark.parametrize(
    ("measured", "reason"),
    [
        ({"slow": 40}, "99th percentile is above 1000 ms"),
        ({"latency_s": 1.2}, "99th percentile is above 1000 ms"),
        ({"errors": 40}, "significantly more than 1 %"),
        ({"errors": 799}, "significantly more than 1 %"),
    ],
)
def test_latency_or_errors_certainly_above_the_limit_fail(measured: dict[str, float], reason: str) -> None:
    """One request in twenty is more than chance explains."""
    verdict = _verdict(gateway_run(**measured))
    assert verdict.status is Status.FAIL, verdict.evidence
    assert reason in " ".join(verdict.evidence)


def test_fast_use_of_the_error_budget_is_mentioned_in_the_evidence() -> None:
    """The SRE workbook recommends to page somebody from 14.4 times the sustainable rate."""
    verdict = _verdict(gateway_run(errors=160))
    assert verdict.numbers["burn_rate"] == pytest.approx(20)
    assert any("burns 20.0 times" in line for line in verdict.evidence)


@pytest.mark.parametrize(
    ("measured", "reason"),
    [
        ({"slow": 8}, "inconclusive: a 99th percentile of"),
        ({"errors": 6}, "inconclusive: 6 errors of 800"),
        ({"rate_per_s": 5}, "more samples would decide it"),
        ({"cpu_share": 0.81}, "generator saturated: it used 81 %"),
        ({"unsent": 2}, "2 of 800 requests were never sent"),
        ({"late_p99_s": 0.2}, "200 ms late"),
        ({"seconds": 5}, "never settled"),
    ],
)
def test_result_near_the_limit_or_of_an_unreliable_run_is_unknown(measured: dict[str, float], reason: str) -> None:
    verdict = _verdict(gateway_run(**measured))
    assert verdict.status is Status.UNKNOWN, verdict.evidence
    assert reason in " ".join(verdict.evidence)


@pytest.mark.parametrize("trouble", [{"cpu_share": 0.95}, {"unsent": 400}, {"late_p99_s": 2.0}])
@pytest.mark.parametrize("broken", [{}, {"slow": 400}, {"errors": 400}])
def test_overloaded_load_generator_makes_any_result_unknown(
    trouble: dict[str, float], broken: dict[str, float]
) -> None:
    """It may have measured its own delays."""
    assert _verdict(gateway_run(**trouble, **broken)).status is Status.UNKNOWN


@pytest.mark.parametrize(
    "spoil",
    [
        lambda seen: without(seen, op=SEGMENT, name=MEASURED),
        lambda seen: without(seen, op=SEGMENT, name=WARM_UP),
        lambda seen: without(seen, op=SEGMENT, name=CONTROL),
        lambda seen: without(seen, op=INTERVAL, segment=MEASURED),
        lambda seen: without(seen, op="fault"),
        lambda seen: [*without(seen, op="fault"), *stall(outcome=Outcome.FAILED)],
        lambda seen: [*without(seen, op=SEGMENT, name=CONTROL), *segment(CONTROL, seconds=4)],
    ],
)
def test_missing_segment_or_control_is_unknown(spoil: Callable[[list[Observation]], list[Observation]]) -> None:
    """The control is a deliberate stall, which must show in the latencies."""
    assert _verdict(spoil(gateway_run())).status is Status.UNKNOWN


def test_seconds_before_the_rate_settles_are_not_measured() -> None:
    seen = gateway_run()
    slow = Latencies([5.0] * 40).encoded()
    starting = [
        replace(o, detail={**o.detail, "answered": 3, "hdr": slow})
        if o.op == INTERVAL and o.detail["segment"] == MEASURED and o.detail["at_s"] < 4
        else o
        for o in seen
    ]
    verdict = _verdict(starting)
    assert verdict.status is Status.PASS, verdict.evidence
    assert verdict.numbers["warm_up_s"] == 4
