"""A server's row in ``sim status``: a slow greeting does not make a ready server look as if it were starting."""

from __future__ import annotations

import pytest

from sim.servers.listening import NO_GREETING
from sim.stacks import rows
from tests.unit.samples.topologies.plan_sample import plan


def _state(*reasons: str | None) -> str:
    """The state of a running server whose probes answer with these reasons, one after the other."""
    return rows.server_row(plan().server("redis"), "running", dict, iter(reasons).__next__).state


def test_server_that_greets_late_is_ready(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(rows, "_GREETING_DEADLINE_S", 60.0)
    assert _state(NO_GREETING, NO_GREETING, None) == "ready"


def test_server_that_refuses_is_starting_after_one_probe() -> None:
    assert _state("connection refused") == "starting"


def test_server_that_stays_silent_is_starting(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(rows, "_GREETING_DEADLINE_S", 0.0)
    assert _state(NO_GREETING, NO_GREETING) == "starting"
