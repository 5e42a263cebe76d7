"""Stacks that tests start with ``sim up``. Those outlive the command, so no watchdog removes them: this module does."""

from __future__ import annotations

import subprocess
import sys
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path

import pytest

from sim.documented.containers.stack import DocumentedStack, open_stack
from sim.engine.connection import connect

SIM = (sys.executable, "-m", "sim")
_UP_TIMEOUT_S = 600
_DOWN_TIMEOUT_S = 300


@contextmanager
def kept_stack(state: Path, name: str, *options: str) -> Iterator[DocumentedStack]:
    """``sim up`` with these options, with ``state`` as the state folder of this process meanwhile.

    The stack is removed when the block ends, and also when the test run is interrupted or killed.
    """
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("XDG_STATE_HOME", str(state))
        with removed_afterwards(name) as remover:
            up = [*SIM, "up", "--stack", name, *options]
            done = subprocess.run(up, check=False, capture_output=True, text=True, timeout=_UP_TIMEOUT_S)
            assert done.returncode == 0, f"sim up ended with {done.returncode}:\n{done.stdout}\n{done.stderr}"
            yield open_stack(connect(), name)
        assert remover.returncode == 0, f"sim down --stack {name} ended with {remover.returncode}"


@contextmanager
def removed_afterwards(name: str, environment: Mapping[str, str] | None = None) -> Iterator[subprocess.Popen[bytes]]:
    """Runs ``sim down`` when the block ends, or this process."""
    # Its standard input closes however this process ends; in a session of its own Ctrl-C does not reach it.
    remover = subprocess.Popen(
        ["sh", "-c", 'read -r _; exec "$@"', "sh", *SIM, "down", "--stack", name],
        stdin=subprocess.PIPE,
        stdout=subprocess.DEVNULL,
        stderr=subprocess.DEVNULL,
        start_new_session=True,
        env=environment,
    )
    try:
        yield remover
    finally:
        remover.communicate(b"\n", timeout=_DOWN_TIMEOUT_S)
