"""A run plans its stack once to check it before anything starts, and in containers once more with the real images."""

from __future__ import annotations

from contextlib import nullcontext
from pathlib import Path
from unittest.mock import Mock

import pytest

from sim.documented.backends import preparing
from sim.documented.backends.preparing import StackOptions, available_kinds, complete_plan, stack_spec
from sim.documented.containers import lifecycle
from sim.documented.run.execution import Output
from sim.documented.run.pipeline import RunRequest, run_scenarios
from sim.documented.servers.planning.pods import build_plan
from sim.engine.network.subnets import RANGE
from sim.scenario import Scenario
from sim.topology.load import read_topology_file
from sim.verdict import passed
from tests.memory.images import fake_images
from tests.unit.samples.topologies.plan_sample import packaged

_SUBNET = str(next(RANGE.subnets(new_prefix=24)))


class _StartedError(Exception):
    """Ends a run when its servers would start."""


@pytest.fixture
def plans(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> Mock:
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "state"))
    counted = Mock(wraps=build_plan)
    monkeypatch.setattr(preparing, "build_plan", counted)
    return counted


def _run(runtime: str, reports: Path) -> None:
    idle = Scenario("group/idle", "Redis is there.", "8", ("redis",), lambda _: None, lambda _: passed("it is"))
    request = RunRequest(lambda _: [idle], StackOptions(), reports, 1, runtime)
    run_scenarios(request, Output(Mock(), Mock(), lambda _: nullcontext(Mock())))


def test_run_in_memory_is_planned_once(plans: Mock, tmp_path: Path) -> None:
    _run("fake", tmp_path)
    assert plans.call_count == 1


def test_run_in_containers_is_planned_once_without_images_and_once_on_its_subnet(
    plans: Mock, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("sim.engine.connection.connect", Mock())
    monkeypatch.setattr(preparing, "images_for", lambda *_, **__: fake_images(packaged()))
    monkeypatch.setattr(preparing, "check_budget", Mock())
    monkeypatch.setattr(lifecycle, "choose_subnet", lambda *_: _SUBNET)
    monkeypatch.setattr("sim.stacks.owning.start_watchdog", lambda _: nullcontext(Mock()))
    monkeypatch.setattr(lifecycle, "PodEngine", Mock())
    monkeypatch.setattr(lifecycle, "sweep", Mock())
    monkeypatch.setattr("sim.stacks.live_stack.describe", Mock())
    monkeypatch.setattr(lifecycle, "Starter", Mock(side_effect=_StartedError))
    with pytest.raises(_StartedError):
        _run("docker", tmp_path)
    assert [call.args[3] == _SUBNET for call in plans.call_args_list] == [False, True]


def test_configuration_of_a_stack_does_not_depend_on_its_subnet() -> None:
    """Otherwise ``sim up`` would not recognise a stack that is up."""
    spec = stack_spec(read_topology_file(None), StackOptions(), fake_images(packaged()))
    assert spec.configuration(spec.plan_on(_SUBNET)) == spec.configuration(spec.plan_on("10.0.0.0/24"))


def test_available_kinds_are_those_of_the_complete_plan() -> None:
    file = read_topology_file(None)
    planned = {server.kind for server in complete_plan(file, "development").servers}
    assert available_kinds(file.topology, "development") == planned
