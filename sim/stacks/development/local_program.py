"""Runs a developer's command on this machine, and restarts it when its source changes."""

from __future__ import annotations

import os
import signal
import socket
import subprocess
from collections.abc import Callable, Mapping
from contextlib import suppress
from pathlib import Path
from typing import Self

from sim.clock import SystemClock
from sim.errors import BadInput
from sim.stacks.development.guard import start_guard
from sim.support.file_watcher import FileWatcher
from sim.support.pipes import close_pipes
from sim.support.waiting import poll

_POLL_S = 0.3
_GRACE_S = 10.0
LISTENS_WITHIN_S = 60.0
_END_GROUP = "kill -TERM 0; sleep 2; kill -KILL 0"
_NOT_SOURCE = frozenset({"node_modules", "vendor", "venv"})


class LocalProgram:
    """``command`` is a shell command; ``port`` is where it listens, if it does; ``output`` its stdout and stderr.

    A ``with`` block ends the program and its children, and so does the death of this process.
    """

    def __init__(
        self, command: str, environment: Mapping[str, str], port: int | None, output: tuple[int, int] = (1, 2)
    ) -> None:
        self._command, self._port, self._output = command, port, output
        self._environment = {**os.environ, **environment}
        self._process: subprocess.Popen[bytes] | None = None
        self._guard: subprocess.Popen[bytes] | None = None

    def __enter__(self) -> Self:
        self.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.stop()

    def start(self) -> None:
        # A process group of its own: a signal reaches what the shell started, too, and Ctrl-C reaches sim first.
        self._guard = start_guard(_END_GROUP)
        self._process = subprocess.Popen(
            ["sh", "-c", self._command],
            env=self._environment,
            stdin=subprocess.DEVNULL,
            stdout=self._output[0],
            stderr=self._output[1],
            process_group=self._guard.pid,
        )

    def stop(self) -> None:
        """SIGTERM for the whole group, SIGKILL after 10 s. The shell may end before the server that it started."""
        if self._process is None or self._guard is None:
            return
        self._signal(signal.SIGTERM)
        poll(self._has_stopped, SystemClock(), deadline_s=_GRACE_S, poll_s=_POLL_S / 3)
        self._signal(signal.SIGKILL)
        self._process.wait()
        self._guard.wait()
        close_pipes(self._guard)

    def _has_stopped(self) -> bool:
        return self.exit_code is not None and not self._listens()

    def _signal(self, number: signal.Signals) -> None:
        if self._guard is not None:
            with suppress(ProcessLookupError):
                os.killpg(self._guard.pid, number)

    @property
    def exit_code(self) -> int | None:
        """None while it runs."""
        return None if self._process is None else self._process.poll()

    def wait_listening(self) -> bool:
        """False when it does not listen in time. Raises BadInput when the command ends."""
        return not self._port or poll(self._has_started, SystemClock(), deadline_s=LISTENS_WITHIN_S, poll_s=_POLL_S)

    def _has_started(self) -> bool:
        listens = self._listens()
        if not listens and self.exit_code is not None:
            raise BadInput(f"The command exited with code {self.exit_code}, before it listened on {self._port}.")
        return listens

    def _listens(self) -> bool:
        if self._port:
            with suppress(OSError), socket.create_connection(("127.0.0.1", self._port), timeout=1):
                return True
        return False

    def supervise(
        self, watcher: FileWatcher | None, say: Callable[[str], None], is_wanted: Callable[[], bool] = lambda: True
    ) -> int | None:
        """Start the program again whenever the watcher has a change; returns its exit code, or None once not wanted.

        With a watcher a program that has ended waits for the next change, so that a syntax error does not end the
        session.
        """
        has_reported_exit = False
        while is_wanted():
            if watcher is None:
                assert self._process is not None  # noqa: S101 - the with block has started it
                with suppress(subprocess.TimeoutExpired):
                    return self._process.wait(_POLL_S)
            elif watcher.changes():
                has_reported_exit = False
                say("changed: restarting")
                self.stop()
                self.start()
            elif self.exit_code is not None and not has_reported_exit:
                has_reported_exit = True
                say(f"exited with code {self.exit_code}: restarts after the next change")
        return None


def source_watcher(folder: Path) -> FileWatcher:
    """Hidden folders and installed packages are left out."""
    root = folder.resolve()

    def is_ignored(path: Path) -> bool:
        parts = path.relative_to(root).parts
        return not _NOT_SOURCE.isdisjoint(parts) or any(name.startswith(".") for name in parts[:-1])

    return FileWatcher([root], is_ignored)
