"""The charts of an autoscaler's decisions and of latency as the capacity model predicts it."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any
from xml.etree import ElementTree as ET

import pytest

from sim.checks.operations import SYNC
from sim.checks.statistics.load_steps import Promise
from sim.documented.report.charts import capacity_model, replicas
from sim.documented.report.charts.scenario_charts import charts
from sim.history import Observation, Outcome
from tests.unit.documented.capacity.levels_sample import at_rest, level, limits
from tests.unit.samples.histories.load_histories import segment

_SVG = "{http://www.w3.org/2000/svg}"


def _sync(at_s: float, desired: int, ready: int, phase: str = "load", cpu: int | None = 70) -> Observation:
    detail: Mapping[str, Any] = {
        "at_s": at_s,
        "current": desired,
        "desired": desired,
        "phase": phase,
        "percents": {} if cpu is None else {"cpu": cpu},
        "pods": [{"ready": i < ready} for i in range(desired)],
    }
    return Observation(at_s, "t/a", "rig", SYNC, "products-service", Outcome.OK, detail)


def _parsed(picture: str) -> ET.Element:
    return ET.fromstring(picture)  # noqa: S314 - our own drawing


def test_replica_chart_shows_desired_and_ready_pods_and_cpu_use() -> None:
    """The label "quiet" marks the end of the load."""
    seen = [_sync(0, 3, 1, cpu=None), _sync(2, 6, 3, cpu=140), _sync(4, 6, 6), _sync(6, 3, 6, "quiet", cpu=5)]
    syncs = replicas.decisions(seen)
    assert "From 3 replicas to 6, 3 at the end" in replicas.summary(syncs)
    drawn = _parsed(replicas.replicas(syncs))
    lines = [p.get("d", "") for p in drawn.iter(f"{_SVG}path")]
    assert len(lines) == 3
    assert lines[0].count("V") == lines[1].count("V") == 3
    assert any(t.text == "quiet" for t in drawn.iter(f"{_SVG}text"))


def test_replica_chart_of_a_single_decision_can_be_drawn() -> None:
    _parsed(replicas.replicas(replicas.decisions([_sync(5, 3, 3)])))


def test_measured_latencies_are_points_on_the_predicted_curve() -> None:
    """A rate that missed the objectives has a point of class ``broken``."""
    broken = segment("step-24", rate_per_s=24, seconds=8, slow=24)
    seen = (*limits(), *at_rest(), level(12), level(18), level(24, p99_s=3.0), *broken)
    model = capacity_model.predicted_latency(seen, Promise())
    assert model is not None
    assert "the machine saturates first" in capacity_model.summary(model, 1.0)
    drawn = _parsed(capacity_model.prediction_chart(model, 1.0))
    classes = [c.get("class") for c in drawn.iter(f"{_SVG}circle")]
    assert classes == ["dot", "dot", "dot broken"]


@pytest.mark.parametrize("seen", [(), (level(12),), at_rest()])
def test_without_measured_costs_or_rates_there_is_no_prediction_chart(seen: tuple[Observation, ...]) -> None:
    assert capacity_model.predicted_latency(seen, Promise()) is None


def test_scaling_charts_are_chosen_by_the_kinds_of_observation() -> None:
    assert [c.title for c in charts([_sync(0, 3, 3), _sync(2, 3, 3)])] == ["Replicas"]
    titles = [c.title for c in charts([*limits(), *at_rest(), level(12), level(24, p99_s=3.0)])]
    assert titles == ["Latency, predicted and measured"]
