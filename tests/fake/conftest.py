"""Sends all tests of one scenario to the same pytest-xdist worker, which runs the scenario once for all of them."""

from __future__ import annotations

import os
from collections.abc import Iterator, Sequence
from dataclasses import replace
from pathlib import Path

import pytest

from sim.documented.run.needed_servers import NeededServers
from sim.documented.run.scenario_runner import ScenarioRunner
from sim.scenario import Scenario, ScenarioContext
from sim.scenarios import SCENARIOS
from sim.stacks.control import PARTS, without

_FOLDER = Path(__file__).parent


def pytest_collection_modifyitems(items: Sequence[pytest.Item]) -> None:
    """Group tests by file and, where they have the parameter ``name``, by scenario."""
    for item in items:
        if _FOLDER in item.path.parents:
            parameters = item.callspec.params if isinstance(item, pytest.Function) and hasattr(item, "callspec") else {}
            item.add_marker(pytest.mark.xdist_group(f"{item.path.stem} {parameters.get('name', '')}"))


@pytest.fixture
def unnoticed_deaths(monkeypatch: pytest.MonkeyPatch) -> None:
    """The run does not look for servers that are down, so that a check meets them by itself."""
    monkeypatch.setattr(NeededServers, "record_down", lambda *_: False)


@pytest.fixture(autouse=True, scope="package")
def _batch_scheduling() -> Iterator[None]:
    """In simulated time a thread wakes the next and then sleeps. As a batch job it is not preempted in between."""
    if not hasattr(os, "SCHED_BATCH") or os.sched_getscheduler(0) != os.SCHED_OTHER:
        yield
        return
    os.sched_setscheduler(0, os.SCHED_BATCH, os.sched_param(0))
    yield
    os.sched_setscheduler(0, os.SCHED_OTHER, os.sched_param(0))


@pytest.fixture(autouse=True, scope="package")
def _only_declared_capabilities() -> Iterator[None]:
    """Each of sim's scenarios gets just the parts of ``Control`` that it declares, so all tests here check that."""
    unrestricted = ScenarioRunner._context

    def restricted(runner: ScenarioRunner, scenario: Scenario) -> ScenarioContext:
        context = unrestricted(runner, scenario)
        if scenario.name not in SCENARIOS or scenario.run is not SCENARIOS[scenario.name].run:
            return context
        declared = SCENARIOS[scenario.name].capabilities
        lacks = {part: f"{scenario.name} does not declare it" for part in PARTS if part not in declared}
        return replace(context, control=without(context.control, lacks))

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(ScenarioRunner, "_context", restricted)
        yield
