"""Hooks and fixtures for all pure tests."""

from __future__ import annotations

import signal
import sys
from collections.abc import Iterator, Sequence
from pathlib import Path

import pytest

from sim.cli import app
from tests.unit.samples.program import NO_ENGINE, Program, ProgramResult

_FOLDER = Path(__file__).parent


def pytest_collection_modifyitems(items: Sequence[pytest.Item]) -> None:
    """Sends all tests of one file to the same pytest-xdist worker, so that what they share is computed once."""
    groups = {
        path: str(path.relative_to(_FOLDER).with_suffix("")).replace("/", ".")
        for path in {item.path for item in items}
        if _FOLDER in path.parents
    }
    for item in items:
        if item.path in groups:
            item.add_marker(pytest.mark.xdist_group(groups[item.path]))


@pytest.fixture(autouse=True, scope="package")
def _own_state(tmp_path_factory: pytest.TempPathFactory) -> Iterator[None]:
    """A stack that the developer has up would change what some commands print."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("XDG_STATE_HOME", str(tmp_path_factory.mktemp("state")))
        yield


@pytest.fixture
def sim(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]) -> Iterator[Program]:
    """Runs the program to its exit, in an empty folder and without a container engine.

    It runs in the test's process: a new one would take two seconds to import what a command needs.
    """
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("DOCKER_HOST", NO_ENGINE)
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "state"))
    before = signal.getsignal(signal.SIGTERM)

    def run(*arguments: str) -> ProgramResult:
        monkeypatch.setattr(sys, "argv", ["sim", *arguments])
        with pytest.raises(SystemExit) as ended:
            app.main()
        assert isinstance(ended.value.code, int)
        output = capsys.readouterr()
        return ProgramResult(ended.value.code, output.out, output.err)

    yield run
    signal.signal(signal.SIGTERM, before)
