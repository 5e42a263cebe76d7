"""File locks between processes; the kernel releases them when a process ends, even if it is killed."""

from __future__ import annotations

import fcntl
import os
from pathlib import Path
from typing import IO, Any, TextIO

from sim.clock import SystemClock
from sim.support.waiting import poll

_POLL_S = 0.05


def try_lock_file(file: IO[Any], *, shared: bool = False) -> bool:
    """Locks an open file until it is closed. False while another process has the lock."""
    try:
        fcntl.flock(file, (fcntl.LOCK_SH if shared else fcntl.LOCK_EX) | fcntl.LOCK_NB)
    except BlockingIOError:
        return False
    return True


def wait_for_lock(path: Path, *, shared: bool = False) -> TextIO:
    """The locked file, to be closed by the caller. Waits without a deadline. Raises OSError without its folder."""
    file = path.open("a")
    try:
        fcntl.flock(file, fcntl.LOCK_SH if shared else fcntl.LOCK_EX)
    except BaseException:
        file.close()
        raise
    return file


def try_lock(path: Path, *, shared: bool = False, create: bool = True) -> TextIO | None:
    """The locked file, to be closed by the caller; None while another process has it.

    None, too, when there is no such file and ``create`` is false.
    """
    if create:
        path.parent.mkdir(parents=True, exist_ok=True, mode=0o700)
    try:
        file = path.open("a" if create else "r+")
    except FileNotFoundError:  # or its folder was removed in the same instant
        return None
    try:
        if try_lock_file(file, shared=shared) and os.path.samestat(os.fstat(file.fileno()), path.stat()):
            return file
    except OSError:
        pass
    file.close()
    return None


def lock(path: Path, *, deadline_s: float, shared: bool = False) -> TextIO | None:
    """Like :func:`try_lock`, tried until ``deadline_s`` have passed."""
    return poll(lambda: try_lock(path, shared=shared), SystemClock(), deadline_s=deadline_s, poll_s=_POLL_S)
