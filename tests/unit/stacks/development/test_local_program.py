"""A developer's command run by ``sim dev``: restarted when its source changes, and ended with its child processes."""

from __future__ import annotations

import subprocess
import sys
import threading
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from types import SimpleNamespace

import pytest

from sim.errors import BadInput
from sim.stacks.development.local_program import LocalProgram, source_watcher
from tests.unit.samples.processes import is_running
from tests.unit.samples.reserved_ports import reserved_port


def _wait_until(condition: Callable[[], bool]) -> None:
    ends_s = time.monotonic() + 60
    while not condition():
        assert time.monotonic() < ends_s
        time.sleep(0.05)


def test_changed_source_restarts_the_command_and_ends_its_child_process(tmp_path: Path) -> None:
    enough = threading.Event()

    def changes() -> set[Path]:
        if enough.is_set():
            raise KeyboardInterrupt
        return watcher.changes()

    starts = tmp_path / "starts"
    source = tmp_path / "source"
    source.mkdir()
    with (
        LocalProgram(f"sleep 300 & echo $NAME $! >> {starts}; wait", {"NAME": "orders"}, 1) as program,
        source_watcher(source) as watcher,
    ):
        _wait_until(lambda: starts.exists() and starts.read_text().endswith("\n"))
        with ThreadPoolExecutor(1) as pool:
            pool.submit(program.supervise, SimpleNamespace(changes=changes), lambda _: None)
            try:
                # Written in place, the empty file and the full one could be seen as two changes.
                (tmp_path / "app.py").write_text("changed")
                (tmp_path / "app.py").rename(source / "app.py")
                _wait_until(lambda: starts.read_text().count("\n") == 2)
            finally:
                enough.set()
        first, second = (line.split() for line in starts.read_text().splitlines())
        assert first[0] == "orders"
        _wait_until(lambda: not is_running(int(first[1])))
        assert is_running(int(second[1]))
    _wait_until(lambda: not is_running(int(second[1])))


def test_command_that_exits_before_it_listens_is_bad_input() -> None:
    """``sim dev`` replaces the stand-in only after the command listens."""
    with reserved_port() as port, LocalProgram("exit 7", {}, port) as program, pytest.raises(BadInput, match="code 7"):
        program.wait_listening()


def test_without_a_source_folder_the_commands_exit_code_is_returned() -> None:
    with LocalProgram("exit 7", {}, 1) as program:
        assert program.supervise(None, print) == 7


def test_source_changed_before_the_supervision_begins_is_noticed(tmp_path: Path) -> None:
    def interrupt(line: str) -> None:
        raise InterruptedError(line)

    with LocalProgram("exit 7", {}, 1) as program, source_watcher(tmp_path) as watcher:
        (tmp_path / "app.py").write_text("changed")
        with pytest.raises(InterruptedError, match="changed"):
            program.supervise(watcher, interrupt)


def test_a_program_that_is_no_longer_wanted_has_no_exit_code() -> None:
    with LocalProgram("sleep 300", {}, None) as program:
        assert program.wait_listening()
        assert program.supervise(None, print, iter([True, False]).__next__) is None


def test_the_program_ends_when_its_supervisor_is_killed(tmp_path: Path) -> None:
    pid = tmp_path / "pid"
    command = f"trap '' TERM; sleep 300 & echo $! > {pid}; kill -9 $PPID; wait"
    supervise = f"LocalProgram({command!r}, {{}}, None).__enter__().supervise(None, print)"
    script = f"from {LocalProgram.__module__} import LocalProgram; {supervise}"
    assert subprocess.run([sys.executable, "-c", script], check=False).returncode == -9
    _wait_until(lambda: not is_running(int(pid.read_text())))
