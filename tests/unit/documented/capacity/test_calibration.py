"""Calibration files: reading them, refusing invalid ones, and the one packaged with sim."""

from __future__ import annotations

import json
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from sim.documented.capacity.calibration import parse_calibration, read_calibration
from sim.errors import BadInput
from tests.unit.documented.capacity.costs_sample import RELEASED, calibration

_SAMPLE = calibration({"api-gateway": 0.002, "rabbitmq-cluster": 0.001})


def test_saved_calibration_is_read_back_unchanged(tmp_path: Path) -> None:
    path = tmp_path / "costs.json"
    path.write_text(_SAMPLE.to_json(), encoding="utf-8")
    assert read_calibration(path) == _SAMPLE


def _set(**changes: Any) -> Callable[[dict[str, Any]], dict[str, Any]]:
    return lambda document: {**document, **changes}


@pytest.mark.parametrize(
    ("change", "message"),
    [
        (_set(schema=2), "schema"),
        (_set(visits={}), "no visits"),
        (_set(cores="two"), "cores"),
        (_set(visits={"a": {"weight": -1, "requests": 1, "think_s": 0, "sampled": 1, "cpu_s": {}}}), "weight"),
        (_set(visits={"a": {"weight": 1, "requests": 0, "think_s": 0, "sampled": 1, "cpu_s": {}}}), "requests"),
        (_set(visits={"a": {"weight": 1, "requests": 1, "think_s": 0, "sampled": 1, "cpu_s": {"x": -2}}}), "cpu_s"),
        (
            _set(visits={"a": {"weight": 1, "requests": 1, "think_s": 0, "sampled": 1, "cpu_s": {"x": 0}}}),
            "all costs are zero",
        ),
    ],
)
def test_calibration_with_an_invalid_field_is_refused_with_file_and_next_step(
    change: Callable[[dict[str, Any]], dict[str, Any]], message: str
) -> None:
    text = json.dumps(change(json.loads(_SAMPLE.to_json())))
    with pytest.raises(BadInput, match=message) as refused:
        parse_calibration(text, "costs.json")
    assert "costs.json" in str(refused.value)
    assert "--calibrate" in refused.value.next_step


@pytest.mark.parametrize("text", ["", "{", "[]", "null", '{"schema": 1}'])
def test_file_that_is_no_calibration_is_refused(text: str) -> None:
    with pytest.raises(BadInput, match="no calibration"):
        parse_calibration(text, "costs.json")


def test_calibration_of_an_earlier_release_opens() -> None:
    earlier = read_calibration(RELEASED)
    assert earlier.cpu_s()["products-service"] == pytest.approx(0.000670522)
    assert (earlier.fidelity["service"], earlier.journeys) == ("stand-in", ())
