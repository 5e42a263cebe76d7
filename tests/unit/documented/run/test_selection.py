"""``sim run --minutes`` and the servers that a run starts for its scenarios."""

from __future__ import annotations

import pytest

from sim.documented.run.selection import lasting, needed_kinds
from sim.errors import BadInput
from sim.scenarios import SCENARIOS

_GAME_DAY, _OTHER = SCENARIOS["failover/game-day"], SCENARIOS["failover/broker-leader"]


def test_minutes_are_set_only_in_scenarios_of_variable_duration() -> None:
    game_day, other = lasting((_GAME_DAY, _OTHER), 60.0)
    assert game_day.parameters["minutes"] == 60.0
    assert other == _OTHER
    assert lasting((_GAME_DAY,), None) == (_GAME_DAY,)


def test_minutes_without_a_scenario_of_variable_duration_are_bad_input() -> None:
    """The message names one that has it."""
    with pytest.raises(BadInput, match="game-day"):
        lasting((_OTHER,), 5.0)


def test_runs_with_failing_requests_start_the_trace_store_and_in_drills_the_monitoring() -> None:
    """Neither is started where the machine is measured, or where no request is sent."""
    shop, measuring = SCENARIOS["failover/shop-gateway"], SCENARIOS["observability/tracing-silent-collector"]
    assert needed_kinds((shop,), watched=False) == {*shop.needs, "jaeger"}
    assert needed_kinds((shop,), watched=True) == {*shop.needs, "jaeger", "prometheus", "mysql-exporter"}
    assert needed_kinds((shop, measuring), watched=True) == {*shop.needs, *measuring.needs}
    assert needed_kinds((_OTHER,), watched=True) == set(_OTHER.needs)
