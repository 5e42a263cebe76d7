"""The watchdog process, which removes a stack when the process that owns it dies."""

from __future__ import annotations

import os
import signal
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import psutil
import pytest

import sim
from sim.stacks.watchdog import start_watchdog
from tests.unit.samples.processes import is_running

_NO_ENGINE = "unix:///nowhere/docker.sock"


@contextmanager
def _watchdog(state_home: Path) -> Iterator[subprocess.Popen[bytes]]:
    """A watchdog that cannot remove anything, because no container engine listens at its address."""
    process = subprocess.Popen(
        [sys.executable, "-m", "sim.cli.watchdog", "x"],
        stdin=subprocess.PIPE,
        stderr=subprocess.PIPE,
        env={**os.environ, "DOCKER_HOST": _NO_ENGINE, "XDG_STATE_HOME": str(state_home)},
    )
    try:
        yield process
    finally:
        process.kill()
        process.communicate()


def test_released_watchdog_exits_at_once_without_asking_the_engine(tmp_path: Path) -> None:
    """There is no engine here, and its attempts to reach one would take two minutes."""
    with _watchdog(tmp_path) as process:
        _, errors = process.communicate(b"release\n", timeout=60)
        assert (process.returncode, errors) == (0, b"")


def test_watchdog_whose_owner_died_keeps_trying_to_reach_the_engine(tmp_path: Path) -> None:
    """The owner's death closes the watchdog's standard input."""
    with _watchdog(tmp_path) as process:
        assert process.stdin is not None
        process.stdin.close()
        process.stdin = None
        with pytest.raises(subprocess.TimeoutExpired):
            process.wait(timeout=2)


def test_watchdog_ignores_sigint_sigterm_and_sighup(tmp_path: Path) -> None:
    """They are meant for its owner, after which it has to clean up."""
    with _watchdog(tmp_path) as process:
        _wait_until_it_reads(process)
        for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
            process.send_signal(number)
        with pytest.raises(subprocess.TimeoutExpired):
            process.wait(timeout=0.5)
        process.communicate(b"release\n", timeout=60)
        assert process.returncode == 0


def _wait_until_it_reads(process: subprocess.Popen[bytes]) -> None:
    """No pipe holds this much. It ignores the signals before it reads."""
    assert process.stdin is not None
    process.stdin.write(bytes(2**21))
    process.stdin.flush()


def test_released_watchdog_has_exited_after_its_with_block(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path))
    monkeypatch.setenv("DOCKER_HOST", _NO_ENGINE)
    monkeypatch.setattr("sim.stacks.watchdog._STOP_TIMEOUT_S", 60.0)  # its interpreter has yet to start
    before = _running_children()
    with start_watchdog("x") as watchdog:
        (child,) = _running_children() - before
        watchdog.release()
    assert child not in _running_children()


def _running_children() -> set[int]:
    return {child.pid for child in psutil.Process().children() if is_running(child.pid)}


_CHECKOUT_SCRIPT = """
from sim.stacks.watchdog import start_watchdog

with start_watchdog("x") as watchdog:
    watchdog._pipe.write(bytes(2**21))  # fails unless it reads
    print(True, flush=True)
    watchdog.release()
"""


def test_watchdog_runs_from_a_checkout_that_is_not_installed(tmp_path: Path) -> None:
    """Its owner imports sim from the working directory, but the watchdog runs in another one."""
    python = Path(sys.executable).resolve()
    if subprocess.run([python, "-c", "import sim"], cwd="/", capture_output=True, check=False).returncode == 0:
        pytest.skip("this interpreter has sim installed")
    (tmp_path / "sim").symlink_to(Path(sim.__file__).parent)
    done = subprocess.run(
        [python, "-c", _CHECKOUT_SCRIPT], cwd=tmp_path, capture_output=True, text=True, timeout=30, check=False
    )
    assert (done.stdout, done.stderr) == ("True\n", ""), "alive on its pipe, not dead of a missing module"


@pytest.mark.skipif(sys.platform != "linux", reason="it reads /proc")
def test_waiting_watchdog_loads_neither_pydantic_nor_cryptography(tmp_path: Path) -> None:
    """One runs beside every stack, so it has to use little memory."""
    with _watchdog(tmp_path) as process:
        _wait_until_it_reads(process)
        maps = Path(f"/proc/{process.pid}/maps").read_text()
        assert "pydantic" not in maps
        assert "cryptography" not in maps
