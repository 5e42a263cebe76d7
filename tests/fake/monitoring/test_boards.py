"""The scenario that queries every panel of the Grafana boards, on the modelled platform."""

from __future__ import annotations

import json
from collections.abc import Callable
from dataclasses import replace
from typing import Any

import pytest
from sim.scenarios.observability import boards
from sim.scenarios.observability.boards import SCENARIOS
from sim.scenarios.observability.checks.boards import CONTROL

from sim.history import Observation, Outcome
from sim.verdict import Status
from tests.fake.drill_rehearsal import Drill, judged, run
from tests.memory.platform import FakePlatform

(SCENARIO,) = SCENARIOS
_PANEL = "MySQL databases: Queries"


@pytest.fixture(scope="module")
def drill() -> Drill:
    return run(SCENARIO)


def _changed(drill: Drill, target: str, **changes: Any) -> list[Observation]:
    """The observations, with other details for one panel."""
    return [replace(o, detail={**o.detail, **changes}) if o.target == target else o for o in drill.observations]


def test_scenario_passes_on_a_conformant_platform(drill: Drill) -> None:
    assert drill.result.verdict is Status.PASS, (drill.result.reason, drill.result.evidence)
    assert drill.result.numbers["panels"] > 30


def test_panel_without_data_fails_and_names_the_database() -> None:
    def without_queries(platform: FakePlatform) -> None:
        for state in platform.metrics.values():
            state.withheld.add("mysql_global_status_queries")

    result = run(SCENARIO, without_queries).result
    assert result.verdict is Status.FAIL
    assert result.reason == f"{_PANEL}: no data for database addresses-service-mysql"


def test_panel_that_loses_its_data_for_a_moment_is_waited_for_again(monkeypatch: pytest.MonkeyPatch) -> None:
    """As when a scrape fails after the panel was first seen with data."""
    empty = boards._empty
    answers: list[str] = []

    def with_a_gap(prometheus: Any, board: Any, panel: Any) -> str:
        found = empty(prometheus, board, panel)
        if f"{board['title']}: {panel['title']}" != _PANEL:
            return found
        answers.append("a gap" if answers[-1:] == [""] and "a gap" not in answers else found)
        return answers[-1]

    monkeypatch.setattr(boards, "_empty", with_a_gap)
    assert run(SCENARIO).result.verdict is Status.PASS
    assert "a gap" in answers
    assert answers[-1] == ""


def test_panel_whose_unit_differs_from_its_metrics_fails(drill: Drill) -> None:
    result = judged(SCENARIO, _changed(drill, _PANEL, unit="bytes"))
    assert (result.verdict, result.reason) == (
        Status.FAIL,
        f"{_PANEL}: shown in bytes, but its metrics are in ops",
    )


def test_panel_whose_query_prometheus_rejects_fails(drill: Drill) -> None:
    refused = [
        replace(o, outcome=Outcome.FAILED, detail={"message": "400", "code": "400"}) if o.target == _PANEL else o
        for o in drill.observations
    ]
    assert judged(SCENARIO, refused).verdict is Status.FAIL


@pytest.mark.parametrize(
    "change",
    [
        lambda _: (),
        lambda drill: [o for o in drill.observations if o.target != _PANEL],
        lambda drill: [o for o in drill.observations if o.target != CONTROL],
        lambda drill: _changed(drill, CONTROL, value=""),
    ],
    ids=["empty history", "panel missing", "control missing", "control shows data"],
)
def test_history_without_a_panel_or_a_working_control_is_unknown(
    drill: Drill, change: Callable[[Drill], list[Observation]]
) -> None:
    assert judged(SCENARIO, change(drill)).verdict is Status.UNKNOWN


def test_history_read_back_from_json_gives_the_same_reason(drill: Drill) -> None:
    again = [replace(o, detail=json.loads(o.to_json())["detail"]) for o in drill.observations]
    assert judged(SCENARIO, again).reason == drill.result.reason
