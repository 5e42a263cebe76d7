"""Alerts that use metrics which no target provides: a warning for the topology, and a FAIL of the alert rules."""

from __future__ import annotations

from typing import Any

import pytest
from sim.scenarios.alerts.coverage import TRIED_BY, coverage
from sim.scenarios.conformance.alert_series import and_can_fire

from sim.checks.operations import ALERT_SERIES
from sim.history import Observation, Outcome
from sim.scenario import Evidence
from sim.scenarios import SCENARIOS
from sim.topology.load import parse_topology, topology_remarks, topology_text
from sim.topology.model import Topology
from sim.verdict import Status, Verdict
from tests.memory.images import fake_images
from tests.unit.samples.topologies.plan_sample import packaged
from tests.unit.samples.topologies.topology_variants import Edit, variant

_AVAILABLE_METRICS = ["process_start_time_seconds", "mysql_up", "rabbitmq_queue_messages_ready"]
_ALERTS = ("alerts/at-once", "alerts/crash-loop", "alerts/broker-backlog", "alerts/slow-answers", "alerts/outages")


def _rule(expression: str) -> Edit:
    """A topology edit that leaves a single alert, with this expression."""
    rule = {"name": "Mine", "severity": "info", "expr": expression, "for": "1m", "summary": "It does"}
    return lambda data: data["monitoring"]["prometheus"].update(rules=[rule])


def _verdict(topology: Topology, *values: dict[str, Any]) -> Verdict:
    seen = tuple(
        Observation(1.0, "x", "rig", ALERT_SERIES, f"prometheus-{n}", Outcome.OK, {"value": value})
        for n, value in enumerate(2 * values)
    )
    judge = and_can_fire(lambda _: Verdict(Status.PASS, "the rules are loaded"))
    return judge(Evidence(seen, topology, "development", fake_images(topology)))


def _scraped(*jobs: str) -> dict[str, Any]:
    return {"given": _AVAILABLE_METRICS, "jobs": list(jobs), "unseen": 0}


@pytest.mark.parametrize(
    ("expression", "status", "words"),
    [
        ("mysql_up == 0", Status.PASS, "the rules are loaded"),
        ("mysql_up == 0 or nothing_gives_it > 1", Status.PASS, "the rules are loaded"),
        ("redis_up == 0", Status.FAIL, "Mine can never fire: no target exports redis_up (redis_exporter exports it"),
        ("rabbitmq_queue_message_ready > 1", Status.FAIL, "no target exports rabbitmq_queue_message_ready"),
        ("orders_paid_total < 1", Status.UNKNOWN, "no target exports orders_paid_total (the real target may"),
        ('up{job="mysqld"} == 0', Status.FAIL, "no scrape job is called mysqld"),
    ],
)
def test_alert_with_a_metric_or_job_that_does_not_exist_fails(expression: str, status: Status, words: str) -> None:
    """UNKNOWN if the stand-in lacks the metric but the real service may provide it."""
    verdict = _verdict(variant(_rule(expression)), _scraped("rabbitmq", "mysql", "e-commerce-services"))
    assert verdict.status is status
    assert words in verdict.reason


def test_missing_metrics_of_an_exporter_that_is_down_are_no_failure() -> None:
    assert _verdict(variant(_rule("rabbitmq_channels > 1")), _scraped("mysql")).status is Status.PASS


def test_history_without_observed_series_keeps_its_former_verdict() -> None:
    """Histories recorded by earlier versions have none. An empty history is UNKNOWN."""
    assert _verdict(packaged()).reason == "the rules are loaded"
    empty = Evidence((), packaged(), "development", fake_images(packaged()))
    assert SCENARIOS["conformance/prometheus-alert-rules"].judge(empty).status is Status.UNKNOWN


def test_packaged_topology_has_no_warnings() -> None:
    assert topology_remarks(packaged(), topology_text(), "packaged") == ()


@pytest.mark.parametrize(
    ("old", "new", "warning"),
    [
        ("expr: sum(rabbitmq_queue_messages_ready)", "expr: sum(pg_up)", "RabbitMQBacklog can never fire: no target"),
        ("{service: auth, minAvailable: 2", "{service: auth, minAvailable: 10", "no pod of auth can ever be evicted"),
        (
            "to: [cache], ports: [6379], resolves: C4",
            "to: [cache], ports: [6380], resolves: C4",
            "expected 6379, found",
        ),
    ],
)
def test_topology_warning_names_the_line_of_a_probable_mistake(old: str, new: str, warning: str) -> None:
    """The topology is valid nevertheless."""
    text = topology_text().replace(old, new, 1)
    line = text[: text.index(new)].count("\n") + 1
    (remark,) = topology_remarks(parse_topology(text, "my.yaml"), text, "my.yaml")
    assert remark.startswith(f"my.yaml:{line}:")
    assert warning in remark


def test_coverage_lists_alerts_triggered_by_chosen_and_by_other_scenarios() -> None:
    assert set(TRIED_BY.values()) <= SCENARIOS.keys()
    found = coverage(packaged(), [SCENARIOS[name] for name in _ALERTS])
    assert found is not None
    assert set(found.here) == {
        *("HighMemoryUsage", "CrashLoop", "RabbitMQBacklog", "SlowApiResponse", "ServerDown", "ApiErrors"),
        *("RabbitMQPublishersBlocked", "RabbitMQDeadLetters", "DependencyFailure"),
    }
    assert found.elsewhere == {
        "DatabaseConnectionFailure": "failover/database-alert",
        "CertificateExpired": "edge/certificate-expired",
        "CertificateRevoked": "edge/certificate-revoked",
    }
    assert found.left_out() == ()
    assert coverage(packaged(), [SCENARIOS[_ALERTS[0]]]) is None


def test_alert_that_no_scenario_triggers_is_reported() -> None:
    """Here: an alert added by the user, and a memory alert on nodes instead of containers, as in older topologies."""

    def own(data: dict[str, Any]) -> None:
        rules = data["monitoring"]["prometheus"]["rules"]
        memory = next(rule for rule in rules if rule["name"] == "HighMemoryUsage")
        memory["expr"] = "node_memory_MemAvailable_bytes < 1e9"
        rules.append({**memory, "name": "Mine"})

    topology = variant(own)
    found = coverage(topology, [SCENARIOS[name] for name in _ALERTS[1:]])
    assert found is not None
    assert [one.name for one in found.left_out()] == ["HighMemoryUsage", "Mine"]
    assert "by no scenario: HighMemoryUsage, Mine" in str(found)
    assert not all(required.is_met(topology) for required in SCENARIOS["alerts/at-once"].requires)
    assert all(required.is_met(packaged()) for required in SCENARIOS["alerts/at-once"].requires)
