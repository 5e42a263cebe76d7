"""How long a scenario is expected to take: as measured on real servers, else as it declares, else a default.

The measurements are part of the package, so that every machine computes the same shards.
"""

from __future__ import annotations

import json
from collections.abc import Mapping
from functools import cache
from pathlib import Path
from typing import NamedTuple

from sim.scenario import Scenario

MEASURED_FILE = Path(__file__).with_name("measured_durations.json")
"""Written by ``nox -s durations -- FOLDER``."""

START_S = {"": 80, "bare": 30, "platform": 160}
"""About what the start of a stack takes on two cores, by the cluster that its scenarios need."""
_RESET_S = 5.0
_SHORT_S = 3.0
"""About what a scenario takes that states no duration."""
_IN_A_LANE_S = 1.0
"""What such a scenario adds to a run while those of other lanes run beside it."""


class Measured(NamedTuple):
    """``share_s`` is ``elapsed_s`` with each moment divided among the scenarios that ran on the stack then."""

    elapsed_s: float
    share_s: float


def read_measured(path: Path) -> dict[str, Measured]:
    return {name: Measured(**row) for name, row in json.loads(path.read_text(encoding="utf-8")).items()}


@cache
def _measured() -> Mapping[str, Measured]:
    return read_measured(MEASURED_FILE)


def expected_s(scenario: Scenario) -> float:
    """From its start to its end. Short scenarios count alike, so that sorting by this keeps their order."""
    measured = _measured().get(scenario.name)
    usual_s = measured.elapsed_s if measured else scenario.expected_duration_s
    return max(_SHORT_S, usual_s, 60.0 * scenario.parameters.get("minutes", 0.0))


def cost_s(scenario: Scenario, *, concurrent: bool) -> float:
    """What it adds to its stack's time. ``concurrent``: it runs beside others, with no reset between them."""
    measured = _measured().get(scenario.name)
    if not concurrent:
        reset_s = _RESET_S if scenario.needs_reset_after else 0.0
        return (measured.elapsed_s if measured else expected_s(scenario)) + reset_s
    if measured:
        return measured.share_s
    return expected_s(scenario) if scenario.expected_duration_s else _IN_A_LANE_S
