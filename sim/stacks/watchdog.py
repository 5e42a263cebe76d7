"""Starts the process that cleans up after this one, if it dies.

The watchdog runs in a separate session with a pipe's read end as its standard input. The kernel closes the write end
when this process ends, even if it is killed. If the line ``release`` came before, there is nothing to do: the stack is
already removed, or is to stay.
"""

from __future__ import annotations

import subprocess
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from typing import IO

from sim.support.pipes import child_environment

_PROGRAM = "sim.cli.watchdog"
RELEASE = b"release\n"
_STOP_TIMEOUT_S = 1.0


class WatchdogHandle:
    """The sim process's end of the watchdog's pipe."""

    def __init__(self, pipe: IO[bytes]) -> None:
        self._pipe = pipe
        self.on_release: Callable[[], object] = lambda: None

    def release(self) -> None:
        """End the watchdog without action: the stack was removed, or is to stay after sim ends."""
        self.on_release()
        with suppress(OSError):
            self._pipe.write(RELEASE)
            self._pipe.flush()


@contextmanager
def start_watchdog(stack_id: str) -> Iterator[WatchdogHandle]:
    """Start a watchdog for the block.

    Unless it is released, it removes the stack when this process leaves the block or dies.
    """
    process = subprocess.Popen(
        [sys.executable, "-m", _PROGRAM, stack_id],
        stdin=subprocess.PIPE,
        stdout=subprocess.DEVNULL,
        stderr=subprocess.DEVNULL,
        start_new_session=True,
        cwd="/",
        env=child_environment(),
    )
    assert process.stdin is not None  # noqa: S101 - PIPE was asked for
    watchdog = WatchdogHandle(process.stdin)
    try:
        yield watchdog
    finally:
        with suppress(OSError):
            process.stdin.close()
        # After a release the watchdog exits at once. Otherwise its sweep may take longer, and there is no need to wait
        # for it.
        with suppress(subprocess.TimeoutExpired):
            process.wait(timeout=_STOP_TIMEOUT_S)
