"""Verdicts on alerts without a fault, and on several faults at the same time, from handwritten histories."""

from __future__ import annotations

from typing import Any

import pytest
from sim.scenarios.alerts.checks.at_once import judge_each, short_of_memory
from sim.scenarios.alerts.checks.calm import judge_calm

from sim.checks.operations import ACTIVE_ALERTS, ALERT, FAULT, MEMORY, NOTIFICATION
from sim.documented.checks.alerted import judge_alerted
from sim.history import Observation
from sim.verdict import Status
from tests.unit.samples.histories.drill_histories import evidence, seen, topology

_ALERTS = ("HighMemoryUsage", "RabbitMQBacklog")
_PROMETHEUS = ("prometheus-0", "prometheus-1")
_RULES = [rule.name for rule in topology().monitoring.prometheus.rules]
_judge = judge_each(
    {alert: judge_alerted(alert, shown=short_of_memory if alert == "HighMemoryUsage" else None) for alert in _ALERTS}
)


def _history(*, backlog: str = "firing", used_bytes: int = 90) -> list[Observation]:
    """Both alerts fire during their faults, the second one 10 s later."""
    observations = [
        seen(1, FAULT, "api-gateway", name="memory squeeze", phase="inject", evidence="limited"),
        seen(340, MEMORY, "api-gateway", used_bytes=used_bytes, limit_bytes=100),
        seen(341, FAULT, "api-gateway", name="memory squeeze", phase="heal", evidence="serving"),
    ]
    for number, alert in enumerate(_ALERTS):
        during = backlog if number else "firing"
        states = (("before", "inactive", 0.0), ("during", during, 330.0 + 10 * number), ("after", "inactive", 20.0))
        for name in _PROMETHEUS:
            observations += [
                seen(2, ALERT, name, alert=alert, phase=phase, state=state, after_s=after_s)
                for phase, state, after_s in states
            ]
        channels = ["email"] if number else ["webhook"]
        observations += [
            seen(339, NOTIFICATION, "sink", alert=alert, status=status, channels=channels)
            for status in ("firing", "resolved")
        ]
    return observations


def test_alerts_firing_at_the_same_time_pass_with_the_time_of_each() -> None:
    verdict = _judge(evidence(_history()))
    assert verdict.status is Status.PASS, verdict.reason
    assert "HighMemoryUsage after 330 s, RabbitMQBacklog after 340 s" in verdict.reason
    assert verdict.numbers["fired_after_ms"] == 340_000
    assert verdict.numbers["memory_percent"] == 90


def test_one_alert_that_does_not_fire_beside_the_others_fails() -> None:
    verdict = _judge(evidence(_history(backlog="pending")))
    assert verdict.status is Status.FAIL
    assert verdict.reason.startswith("prometheus-0: RabbitMQBacklog was pending")


@pytest.mark.parametrize(
    "history",
    [
        [],
        _history(used_bytes=70),
        [o for o in _history() if o.op != MEMORY],
        [o for o in _history() if o.detail.get("alert") != "RabbitMQBacklog"],
    ],
    ids=["empty history", "enough free memory", "memory not measured", "one alert not observed"],
)
def test_missing_evidence_for_one_alert_makes_the_whole_verdict_unknown(history: list[Observation]) -> None:
    assert _judge(evidence(history)).status is Status.UNKNOWN


def _history_without_fault(**changes: Any) -> list[Observation]:
    value = {"unseen": 0, "evaluated": _RULES, "active": [], "disturbed": False, "untested": [], **changes}
    return [seen(1, ACTIVE_ALERTS, name, value=value) for name in _PROMETHEUS]


@pytest.mark.parametrize(
    ("history", "status", "message"),
    [
        (_history_without_fault(), Status.PASS, "12 of 12 alerts are evaluated and do not fire"),
        (
            _history_without_fault(active=[["CrashLoop", "firing"]]),
            Status.FAIL,
            "CrashLoop is firing though no fault was injected",
        ),
        (_history_without_fault(active=[["CrashLoop", "firing"]], disturbed=True), Status.PASS, "11 of 12"),
        (
            _history_without_fault(active=[[name, "firing"] for name in _RULES], disturbed=True),
            Status.UNKNOWN,
            "no alert was observed",
        ),
        (_history_without_fault(active=[["CrashLoop", "pending"]]), Status.UNKNOWN, "CrashLoop is pending"),
        (_history_without_fault(evaluated=_RULES[1:]), Status.UNKNOWN, f"did not evaluate {_RULES[0]}"),
        (_history_without_fault(unseen=3), Status.UNKNOWN, "had not scraped 3 targets"),
        (_history_without_fault()[:1], Status.UNKNOWN, "prometheus-1: which alerts fire was not seen"),
        ([], Status.UNKNOWN, "which alerts fire was not seen"),
    ],
)
def test_alert_that_fires_without_a_fault_fails(history: list[Observation], status: Status, message: str) -> None:
    """After an earlier fault on the same stack (``disturbed``) it is ignored."""
    verdict = judge_calm(evidence(history))
    assert verdict.status is status
    assert message in verdict.reason


def test_alerts_that_no_scenario_triggers_are_listed_as_evidence() -> None:
    verdict = judge_calm(evidence(_history_without_fault(untested=["Mine"])))
    assert verdict.status is Status.PASS
    assert verdict.evidence == ("no scenario triggers Mine",)
