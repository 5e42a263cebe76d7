"""``sim capacity --calibrate`` end to end on a modelled platform."""

from __future__ import annotations

from dataclasses import replace
from functools import partial
from pathlib import Path
from types import SimpleNamespace

import pytest
from sim.scenarios.throughput.capacity_model import capacity_model
from sim.scenarios.throughput.knee import Ladder

from sim.cli.performance import calibrating
from sim.clock import SteppedClock
from sim.documented.capacity.calibration import read_calibration
from sim.documented.capacity.saved_calibrations import latest_calibration
from sim.documented.containers import stack
from sim.engine import connection as engine
from sim.engine.host_facts import Host
from sim.engine.images.custom import component_of
from sim.errors import BadInput
from sim.stacks import inventory
from sim.topology.load import topology_text
from tests.fake.platform_rehearsal import plan, topology
from tests.memory.platform import FakePlatform
from tests.memory.servers.service.fake.workload import GATEWAY_CPU_S


def _bring_up(own: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """The stack ``dev``, on which the deployment ``own`` has an image of the user's."""
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path))
    clock = SteppedClock()
    platform = FakePlatform(topology(), plan(), clock, seed=1)
    servers = [
        replace(server, image=replace(server.image, component=component_of(own))) if server.app == own else server
        for server in platform.plan.servers
    ]
    opened_stack = SimpleNamespace(
        id="dev",
        plan=replace(platform.plan, servers=tuple(servers)),
        servers=platform.servers,
        control=platform.control,
        saved=SimpleNamespace(topology=topology_text()),
        machine=lambda: Host(2, 8 * 2**30, "6.1", "Docker 27", "3.11"),
    )
    monkeypatch.setattr(engine, "connect", lambda: None)
    monkeypatch.setattr(inventory, "resolve_stack_id", lambda _name: "dev")
    monkeypatch.setattr(stack, "open_stack", lambda _engine, _name: opened_stack)
    monkeypatch.setattr(calibrating, "SystemClock", lambda: clock)
    monkeypatch.setattr(calibrating, "capacity_model", partial(capacity_model, Ladder((10.0, 60.0, 300.0), 4.0)))


def test_a_stack_of_stand_ins_is_not_calibrated(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    _bring_up("", tmp_path, monkeypatch)
    with pytest.raises(BadInput, match="runs only stand-ins"):
        calibrating.calibrate_on("dev")
    assert latest_calibration() is None


def test_calibrate_measures_the_cost_of_requests_and_saves_it(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    _bring_up(topology().gateway.name, tmp_path, monkeypatch)
    measured = calibrating.calibrate_on("dev")
    assert measured.cpu_s()[topology().gateway.name] == pytest.approx(GATEWAY_CPU_S, rel=0.05)
    assert measured.host.startswith("2 cores")
    assert measured.notes
    assert "Knee of that stack: predicted" in measured.notes[0]
    kept = latest_calibration()
    assert kept is not None
    assert read_calibration(kept) == measured
