"""Runs ``sim`` commands for the page, one at a time, and keeps what they print."""

from __future__ import annotations

import os
import shlex
import signal
import subprocess
import sys
import tempfile
from contextlib import suppress
from dataclasses import dataclass
from typing import IO

from sim.errors import BadInput

_MOST_BYTES = 100_000
_HEALING_TIMEOUT_S = 180.0


@dataclass(frozen=True, slots=True)
class DashboardCommand:
    """A command as typed. ``exit_code`` is None while it runs."""

    line: str
    printed: str
    exit_code: int | None


@dataclass(slots=True)
class _Started:
    line: str
    process: subprocess.Popen[bytes]
    output: IO[bytes]
    is_injection: bool


class Commands:
    """The commands have a session of their own, so that Ctrl-C ends the page and leaves no server stopped half-way."""

    def __init__(self, stack: str) -> None:
        self._stack = stack
        self._last: _Started | None = None

    def start(self, *words: str) -> None:
        """Starts a sim command in the background. Raises BadInput while another command runs."""
        if self.running:
            raise BadInput(f"{self.running} is still running.", next_step="try again when it has ended")
        arguments = (*words, "--stack", self._stack)
        output = tempfile.TemporaryFile()  # noqa: SIM115 - read until the next command starts
        process = subprocess.Popen(
            [sys.executable, "-m", "sim", *arguments],
            stdin=subprocess.DEVNULL,
            stdout=output,
            stderr=subprocess.STDOUT,
            start_new_session=True,
        )
        self._last = _Started(
            shlex.join(("sim", *arguments)), process, output, is_injection=words[:2] == ("fault", "inject")
        )

    @property
    def running(self) -> str:
        """The command that runs now; empty when there is none."""
        return self._last.line if self._last is not None and self._last.process.poll() is None else ""

    @property
    def is_injecting(self) -> bool:
        return bool(self.running and self._last and self._last.is_injection)

    def end_injection(self) -> None:
        """A fault that lasts as long as its command is healed by interrupting that."""
        if self._last and self.is_injecting:
            self._last.process.send_signal(signal.SIGINT)
            with suppress(subprocess.TimeoutExpired):  # the next command is then refused
                self._last.process.wait(_HEALING_TIMEOUT_S)

    def latest(self) -> DashboardCommand | None:
        if self._last is None:
            return None
        exit_code = self._last.process.poll()
        # The process writes at this file's own position, which must not move.
        printed = os.pread(self._last.output.fileno(), _MOST_BYTES, 0).decode("utf-8", "replace")
        return DashboardCommand(self._last.line, printed, exit_code)

    def finish(self) -> None:
        """Wait for a command that still runs; another Ctrl-C interrupts it."""
        if self._last is None:
            return
        try:
            self._last.process.wait()
        except KeyboardInterrupt:
            self._last.process.send_signal(signal.SIGINT)
            self._last.process.wait()
