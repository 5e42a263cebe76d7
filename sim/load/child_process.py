"""Starts a load generator's process, which ends with its parent and has a higher CPU priority than the platform."""

from __future__ import annotations

import ctypes
import os
import signal
import subprocess
import sys
import threading
import time
from contextlib import suppress
from typing import IO

from sim.support.pipes import child_environment

_PR_SET_PDEATHSIG = 1  # linux/prctl.h
_POLL_S = 0.5
_NICENESS = -15


def start(module: str, stderr: IO[bytes]) -> subprocess.Popen[str]:
    """Runs a module of this package, with pipes for text; its errors go to the file ``stderr``."""
    return subprocess.Popen(
        [sys.executable, "-m", module],
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        stderr=stderr,
        text=True,
        encoding="utf-8",
        env=child_environment(),
        # Ctrl-C must reach only this process, which then stops the child.
        start_new_session=True,
    )


def last_output(stderr: IO[bytes]) -> str:
    """The end of what the child wrote to its standard error."""
    stderr.seek(0)
    return stderr.read().decode(errors="replace")[-500:]


def raise_priority() -> None:
    """Raises this thread's priority above the platform on the same machine; does nothing where that is not allowed.

    A generator that waits for a core would measure its own waiting time.
    """
    with suppress(OSError, AttributeError):
        os.setpriority(os.PRIO_PROCESS, 0, _NICENESS)
    if sys.platform == "linux":
        with suppress(OSError):
            # The thread sleeps most of the time; if it does not, the kernel still reserves CPU time for others.
            os.sched_setscheduler(0, os.SCHED_RR, os.sched_param(1))


def die_with_parent(parent_pid: int) -> None:
    """Asks the kernel to kill this process when its parent ends; kills it at once if the parent has ended already."""
    if sys.platform != "linux":
        threading.Thread(target=_watch_parent, args=(parent_pid,), name="parent", daemon=True).start()
        return
    ctypes.CDLL(None, use_errno=True).prctl(_PR_SET_PDEATHSIG, signal.SIGKILL, 0, 0, 0)
    if os.getppid() != parent_pid:
        os.kill(os.getpid(), signal.SIGKILL)


def _watch_parent(parent_pid: int) -> None:
    while os.getppid() == parent_pid:
        time.sleep(_POLL_S)
    os.kill(os.getpid(), signal.SIGKILL)
