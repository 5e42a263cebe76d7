"""The alert scenarios on a Prometheus that an earlier drill has restarted."""

from __future__ import annotations

import pytest
from sim.scenarios.table import SCENARIOS

from sim.verdict import Status
from tests.fake.platform_rehearsal import FakePlatformRun
from tests.memory.servers.prometheus.fake import FakeMetricsServer

_PENDING = {"alertname": "DatabaseConnectionFailure", "alertstate": "pending"}
_DATABASE_ALERT, _CALM = "failover/database-alert", "alerts/calm"


@pytest.mark.parametrize("name", [_DATABASE_ALERT, _CALM])
def test_a_stored_sample_of_an_alert_that_has_ended_does_not_count(monkeypatch, name):
    select = FakeMetricsServer._select

    def with_old_sample(server, metric):
        yield from select(server, metric)
        if metric == "ALERTS":
            yield _PENDING, 1.0

    monkeypatch.setattr(FakeMetricsServer, "_select", with_old_sample)

    assert FakePlatformRun(SCENARIOS[name]).execute().verdict is Status.PASS


@pytest.mark.parametrize("name", [_DATABASE_ALERT, _CALM])
@pytest.mark.parametrize("job", ["mysql", "node"])
def test_an_alert_that_is_still_active_counts_unless_it_is_about_the_machine(monkeypatch, name, job):
    active = FakeMetricsServer.active_alerts
    monkeypatch.setattr(FakeMetricsServer, "active_alerts", lambda server: (*active(server), _PENDING | {"job": job}))

    result = FakePlatformRun(SCENARIOS[name]).execute()

    assert (result.verdict is Status.PASS) == (job == "node"), result.reason


@pytest.mark.parametrize("name", [_DATABASE_ALERT, "observability/state-crash-loop"])
@pytest.mark.parametrize(("unevaluated_s", "verdict"), [(30, Status.PASS), (130, Status.UNKNOWN)])
def test_a_rule_that_was_not_evaluated_yet_is_not_known_to_be_inactive(monkeypatch, name, unevaluated_s, verdict):
    run = FakePlatformRun(SCENARIOS[name])
    rules, evaluated_at_s = FakeMetricsServer.rules, run.clock.now_s() + unevaluated_s

    def evaluated_late(server):
        health = "ok" if run.clock.now_s() >= evaluated_at_s else "unknown"
        return {name: {**rule, "health": health} for name, rule in rules(server).items()}

    monkeypatch.setattr(FakeMetricsServer, "rules", evaluated_late)

    assert run.execute().verdict is verdict
