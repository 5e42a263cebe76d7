"""The active faults in a stack's folder: recorded, healed by another process, cleared only when healed."""

from __future__ import annotations

from importlib.util import find_spec
from pathlib import Path

import pytest

from sim.errors import RigError
from sim.scenario import ServerState
from sim.stacks.saved import active_faults, state
from sim.stacks.undo import ActiveFault, UndoStep
from tests.unit.samples.contexts import StubbornControl

_PAUSED = ActiveFault("pause", ("redis",), (UndoStep("unpause", "redis"),), "2026-01-01T00:00:00+00:00")
_KILLED = ActiveFault("kill -9", ("minio",), (UndoStep("start", "minio"),), "2026-01-01T00:00:01+00:00", by_hand=True)


@pytest.fixture(autouse=True)
def _folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path))


def _control_of_paused_redis_and_exited_minio(**options: frozenset[str]) -> StubbornControl:
    return StubbornControl(states={"redis": ServerState("paused"), "minio": ServerState("exited")}, **options)


def test_recorded_fault_stays_until_it_is_cleared() -> None:
    """The file is private to its owner, and is removed with the last fault."""
    active_faults.record("s", _PAUSED)
    active_faults.record("s", _KILLED)
    assert active_faults.load("s") == (_PAUSED, _KILLED)
    file = state.folder("s") / "faults.json"
    assert file.stat().st_mode & 0o077 == 0
    active_faults.clear("s", _PAUSED)
    active_faults.clear("s", _KILLED)
    assert active_faults.load("s") == ()
    assert not file.exists()


def test_file_of_the_first_release_is_read_and_its_format_kept() -> None:
    """There the undo steps are under the key ``remedies``."""
    released = (
        '[{"fault":"pause","targets":["redis"],"remedies":[{"verb":"unpause","server":"redis","argv":[],"stdin":"",'
        '"memory_bytes":null,"cpu_cores":null}],"began_at":"2026-01-01T00:00:00+00:00","by_hand":false,"options":""}]'
    )
    file = state.folder("s") / "faults.json"
    file.parent.mkdir(parents=True)
    file.write_text(released)
    assert active_faults.load("s") == (_PAUSED,)
    file.unlink()
    active_faults.record("s", _PAUSED)
    assert file.read_text() == released


@pytest.mark.parametrize("package", ["sim.backends.containers", "sim.engine"])
def test_a_silence_is_ended_by_todays_program_whichever_release_began_it(package: str) -> None:
    step = UndoStep("network", "web", ("python3", "-S", "-m", f"{package}.on_host.closing", "dst 10.0.0.1"))
    active_faults.record("s", ActiveFault("silence", ("web",), (step,), "2027-01-01T00:00:00+00:00"))
    (fault,) = active_faults.load("s")
    assert find_spec(fault.undo_steps[0].argv[3])


def test_only_faults_of_a_dead_process_are_healed_automatically() -> None:
    """A fault injected by hand stays until it is healed by hand."""
    control = _control_of_paused_redis_and_exited_minio()
    for one in (_PAUSED, _KILLED):
        active_faults.record("s", one)
    assert active_faults.heal("s", control, active_faults.is_orphaned) == (_PAUSED,)
    assert control.state("redis").state == "running"
    assert control.state("minio").state == "exited"
    assert active_faults.load("s") == (_KILLED,)
    waited: list[str] = []
    assert active_faults.heal("s", control, lambda _: True, waited.append) == (_KILLED,)
    assert waited == ["minio"]


def test_fault_whose_undo_step_fails_stays_recorded() -> None:
    """The other fault is healed all the same."""
    control = _control_of_paused_redis_and_exited_minio(refuses=frozenset({"start"}))
    for one in (_PAUSED, _KILLED):
        active_faults.record("s", one)
    with pytest.raises(RigError, match="minio"):
        active_faults.heal("s", control, lambda _: True)
    assert control.state("redis").state == "running"
    assert active_faults.load("s") == (_KILLED,)


def test_undo_step_does_nothing_if_the_server_is_running() -> None:
    control = StubbornControl(refuses=frozenset({"start", "unpause"}))
    UndoStep("start", "redis").apply(control)
    UndoStep("unpause", "redis").apply(control)
    assert control.state("redis").state == "running"


def test_invalid_fault_file_is_a_rig_error() -> None:
    state.folder("s").mkdir(parents=True)
    (state.folder("s") / "faults.json").write_text("{")
    with pytest.raises(RigError, match="cannot be read"):
        active_faults.load("s")
