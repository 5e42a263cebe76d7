"""Runs ``sim`` in the test's process: a new one would take two seconds to import what a command needs."""

from __future__ import annotations

import signal
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

from sim.cli import app
from tests.unit.samples.program import NO_ENGINE, Program, ProgramResult


@pytest.fixture
def sim(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]) -> Iterator[Program]:
    """Runs the program to its exit, in an empty folder and without a container engine."""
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
