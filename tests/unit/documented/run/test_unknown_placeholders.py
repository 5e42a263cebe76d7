"""``sim run`` names a journey's unknown placeholder before anything starts."""

from __future__ import annotations

from pathlib import Path

import pytest

from sim.documented.backends.preparing import StackOptions
from sim.documented.run.pipeline import RunRequest, selection_for
from sim.scenarios import SCENARIOS
from sim.support.settings.journey_parsing import parse_journeys
from sim.support.settings.project import Project


@pytest.mark.parametrize(("written", "warnings"), [("{uuid}", 0), ("{uuid4}", 1)])
def test_it_is_a_warning(written: str, warnings: int) -> None:
    write = {"url": "http://orders-service/orders", "json": {"note": "{id}", "key": written}}
    project = Project(journeys=parse_journeys([{"name": "order", "write": write}], Path("sim.toml")))
    chosen, said = [SCENARIOS["failover/broker-leader"]], list[str]()
    selection_for(RunRequest(lambda _: chosen, StackOptions(None, ""), Path("unused"), project=project), said.append)
    assert sum(line.startswith("warning: journey order: {uuid4} is no placeholder") for line in said) == warnings
