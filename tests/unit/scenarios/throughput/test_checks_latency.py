"""Verdicts on RabbitMQ's throughput and latency, from histories with one defect each."""

from __future__ import annotations

from dataclasses import replace

import pytest
from sim.scenarios.throughput.checks.broker import judge_throughput

from sim.history import Observation, Outcome
from sim.verdict import Status
from tests.unit.samples.histories.drill_histories import evidence, steady, without


def test_steady_stream_passes_with_its_numbers() -> None:
    """The control is a deliberate stall, which must show in the latencies."""
    verdict = judge_throughput(evidence(steady()))
    assert verdict.status is Status.PASS, verdict.reason
    assert verdict.numbers["achieved_per_s"] == verdict.numbers["offered_per_s"] == 100
    assert verdict.numbers["p99_ms"] == pytest.approx(5)
    assert verdict.numbers["control_max_ms"] == pytest.approx(995)


def test_late_messages_of_an_overloaded_generator_are_unknown() -> None:
    """Latency counts from the time a message was due. If it was sent in time, the broker was slow: FAIL."""
    late = [replace(o, detail={**o.detail, "latency_s": 0.001}) for o in steady(2.0)]
    verdict = judge_throughput(evidence(late))
    assert verdict.numbers["p99_ms"] == pytest.approx(2000)
    assert verdict.status is Status.UNKNOWN
    assert "generator was starved" in verdict.reason
    assert judge_throughput(evidence(steady(2.0))).status is Status.FAIL


@pytest.mark.parametrize(
    ("latency_s", "outside_share", "status"),
    [(2.0, 0.9, Status.UNKNOWN), (2.0, 0.1, Status.FAIL), (2.0, None, Status.FAIL), (0.005, 0.9, Status.PASS)],
)
def test_only_measured_outside_load_leaves_a_delay_undecided(latency_s, outside_share, status):
    history = [
        replace(o, detail={**o.detail, "outside_share": outside_share}) if o.op == "segment" else o
        for o in steady(latency_s)
    ]
    assert judge_throughput(evidence(history)).status is status


@pytest.mark.parametrize(
    ("history", "message"),
    [
        (steady(slow=dict.fromkeys(range(30), 1.5)), "99th percentile is above"),
        (
            [replace(o, outcome=Outcome.INDETERMINATE) if o.detail.get("id") == "measured-3" else o for o in steady()],
            "not confirmed",
        ),
        (
            [replace(o, outcome=Outcome.FAILED) if o.detail.get("id") == "measured-3" else o for o in steady()],
            "not confirmed",
        ),
        ([*without(steady(), "stored"), replace(steady()[-1], detail={"messages": 900})], "900 were in the queue"),
    ],
)
def test_slow_unconfirmed_or_missing_messages_fail(history: list[Observation], message: str) -> None:
    verdict = judge_throughput(evidence(history))
    assert verdict.status is Status.FAIL, verdict.reason
    assert message in verdict.reason


def _history_with_control_stall(seconds: float) -> list[Observation]:
    return [
        replace(o, t_s=float(o.detail["intended_s"]) + seconds) if o.op == "control-publish" else o for o in steady()
    ]


def _history_with_fault(phase: str, outcome: Outcome) -> list[Observation]:
    return [replace(o, outcome=outcome) if o.op == "fault" and o.detail["phase"] == phase else o for o in steady()]


@pytest.mark.parametrize(
    ("history", "message"),
    [
        ([], "nothing was measured"),
        (steady(count=0), "nothing was measured"),
        (without(steady(), "segment", name="measured"), "nothing was measured"),
        (without(steady(), "segment", name="warm-up"), "no warm-up"),
        (without(steady(), "stored"), "not counted"),
        (steady(cpu_share=0.95), "generator saturated: it used 95 %"),
        (steady(3.0, cpu_share=0.95), "generator saturated"),
        (steady(due=1010, unsent=10), "generator saturated: 10 of 1010"),
        (steady(due=1010), "1000 confirmed of 1010 due"),
        (steady(count=200), "inconclusive: 200 samples"),
        (steady(slow=dict.fromkeys(range(10), 1.5)), "inconclusive"),
        (_history_with_control_stall(0.3), "does not reveal stalls"),
        (without(steady(), "control-publish"), "does not reveal stalls"),
        (without(steady(), "fault"), "control was not completed"),
        (_history_with_fault("inject", Outcome.FAILED), "no observed effect"),
        (_history_with_fault("heal", Outcome.FAILED), "no observed effect"),
    ],
)
def test_missing_or_unreliable_measurement_is_unknown(history: list[Observation], message: str) -> None:
    verdict = judge_throughput(evidence(history))
    assert verdict.status is Status.UNKNOWN, verdict.reason
    assert any(message in line for line in verdict.evidence)
