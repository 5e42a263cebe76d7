"""Runs a developer's command on this machine, and restarts it when its source changes."""

from __future__ import annotations

import os
import signal
import socket
import subprocess
import time
from collections.abc import Callable, Iterator, Mapping
from contextlib import suppress
from pathlib import Path
from typing import Self

from sim.clock import SystemClock
from sim.errors import BadInput
from sim.support.waiting import poll

_POLL_S = 0.3
_GRACE_S = 10.0
_LISTENS_WITHIN_S = 60.0
_NOT_SOURCE = frozenset({"__pycache__", "node_modules", "vendor", "venv"})


class LocalProgram:
    """``command`` is a shell command; ``port`` is where it listens; ``output`` its stdout and stderr.

    A ``with`` block ends the program and its children.
    """

    def __init__(
        self, command: str, environment: Mapping[str, str], port: int, output: tuple[int, int] = (1, 2)
    ) -> None:
        self._command, self._port, self._output = command, port, output
        self._environment = {**os.environ, **environment}
        self._process: subprocess.Popen[bytes] | None = None
        self._noted: frozenset[tuple[str, int]] | None = None

    def __enter__(self) -> Self:
        self.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.stop()

    def start(self) -> None:
        # A process group of its own: a signal reaches what the shell started, too, and Ctrl-C reaches sim first.
        self._process = subprocess.Popen(
            ["sh", "-c", self._command],
            env=self._environment,
            stdin=subprocess.DEVNULL,
            stdout=self._output[0],
            stderr=self._output[1],
            process_group=0,
        )

    def stop(self) -> None:
        """SIGTERM for the whole group, SIGKILL after 10 s. The shell may end before the server that it started."""
        if self._process is None:
            return
        self._signal(signal.SIGTERM)
        poll(self._has_stopped, SystemClock(), deadline_s=_GRACE_S, poll_s=_POLL_S / 3)
        self._signal(signal.SIGKILL)
        self._process.wait()

    def _has_stopped(self) -> bool:
        return self.exit_code is not None and not self._listens()

    def _signal(self, number: signal.Signals) -> None:
        if self._process is not None:
            with suppress(ProcessLookupError):
                os.killpg(self._process.pid, number)

    @property
    def exit_code(self) -> int | None:
        """None while it runs."""
        return None if self._process is None else self._process.poll()

    def wait_listening(self) -> None:
        """Raises BadInput when the command ends, or does not listen in time."""
        if not poll(self._has_started, SystemClock(), deadline_s=_LISTENS_WITHIN_S, poll_s=_POLL_S):
            raise BadInput(
                f"The command does not listen on 127.0.0.1:{self._port} after {_LISTENS_WITHIN_S:g} s.",
                next_step="let it listen on $HTTP_PORT, or name its port: --port N",
            )

    def _has_started(self) -> bool:
        listens = self._listens()
        if not listens and self.exit_code is not None:
            raise BadInput(f"The command exited with code {self.exit_code}, before it listened on {self._port}.")
        return listens

    def _listens(self) -> bool:
        with suppress(OSError), socket.create_connection(("127.0.0.1", self._port), timeout=1):
            return True
        return False

    def note_source(self, source: Path | None) -> None:
        """Let :meth:`supervise` count changes from now on, although it is called later."""
        self._noted = _changes(source)

    def supervise(self, source: Path | None, say: Callable[[str], None]) -> int:
        """Start the program again whenever a file below ``source`` changes; returns its exit code.

        With a ``source`` a program that has ended waits for the next change, so that a syntax error does not end the
        session.
        """
        before, told = _changes(source) if self._noted is None else self._noted, False
        while True:
            time.sleep(_POLL_S)
            now = _changes(source)
            if now != before:
                before, told = now, False
                say("changed: restarting")
                self.stop()
                self.start()
            elif self.exit_code is not None and not told:
                if source is None:
                    return self.exit_code
                told = True
                say(f"exited with code {self.exit_code}: restarts after the next change")


def _changes(source: Path | None) -> frozenset[tuple[str, int]]:
    """Each source file with the time of its last change. Hidden folders and installed packages are left out."""
    return frozenset(_files(source)) if source is not None else frozenset()


def _files(folder: Path) -> Iterator[tuple[str, int]]:
    for path, folders, files in os.walk(folder):
        folders[:] = [name for name in folders if not name.startswith(".") and name not in _NOT_SOURCE]
        for name in files:
            with suppress(OSError):  # an editor may replace the file at this moment
                yield os.path.join(path, name), os.stat(os.path.join(path, name)).st_mtime_ns  # noqa: PTH116, PTH118
