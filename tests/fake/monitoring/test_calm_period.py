"""``sim run alerts/calm --minutes N`` on the modelled platform."""

from __future__ import annotations

from typing import Any

import pytest
from sim.scenarios.table import SCENARIOS

from sim.documented.run.selection import lasting
from sim.verdict import Status
from tests.fake.platform_rehearsal import FakePlatformRun
from tests.memory.servers.prometheus.fake import FakeMetricsServer


def _an_hour() -> FakePlatformRun:
    return FakePlatformRun(lasting((SCENARIOS["alerts/calm"],), 60.0)[0])


def test_calm_hour_passes_after_an_hour() -> None:
    run = _an_hour()
    began_s = run.clock.now_s()
    result = run.execute()
    assert (result.verdict, "in 60 minutes" in result.reason) == (Status.PASS, True)
    assert run.clock.now_s() - began_s >= 3600


def test_alert_that_fired_and_resolved_within_the_hour_fails(monkeypatch: pytest.MonkeyPatch) -> None:
    """The model keeps no history, so the answer for the hour is given here."""
    query = FakeMetricsServer.query

    def with_history(server: FakeMetricsServer, expression: str) -> Any:
        return (({"alertname": "CrashLoop"}, 1.0),) if "[3600s]" in expression else query(server, expression)

    monkeypatch.setattr(FakeMetricsServer, "query", with_history)
    result = _an_hour().execute()
    assert (result.verdict, "CrashLoop is firing" in result.reason) == (Status.FAIL, True)
