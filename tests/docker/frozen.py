"""Servers that stand still from one known instant to another: every process of theirs stopped by the kernel."""

from __future__ import annotations

import os
import signal
import time
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

from sim.clock import SystemClock
from sim.documented.containers.stack import DocumentedStack
from sim.support.waiting import poll
from tests.docker.deadlines import DEADLINE_S


@dataclass(frozen=True, slots=True)
class Still:
    """On the machine's monotonic clock. All stood still for ``least_s``, and some of them for ``most_s``."""

    from_s: float
    to_s: float
    least_s: float
    most_s: float

    @property
    def length_s(self) -> float:
        return (self.least_s + self.most_s) / 2


def freeze(stack: DocumentedStack, servers: Sequence[str], seconds: float) -> Still:
    """SIGSTOP to all of them, SIGCONT after ``seconds``; the rig's own machine must be the engine's."""
    found = _processes([stack.control.state(server).pid for server in servers])
    began_s = time.monotonic()
    try:
        _send(found, signal.SIGSTOP)
        stopped_s = time.monotonic()
        time.sleep(seconds)
    finally:
        mended_s = time.monotonic()
        _send(found, signal.SIGCONT)
        ended_s = time.monotonic()
    return Still(began_s, mended_s, least_s=mended_s - stopped_s, most_s=ended_s - began_s)


def freeze_before_it_writes(stack: DocumentedStack, server: str, work: Callable[[], object]) -> None:
    """Leave the server stopped after ``work``, with nothing written to any file since that began.

    If it did write, it goes on and ``work`` is done again.
    """
    found, clock = _processes([stack.control.state(server).pid]), SystemClock()

    def is_stopped_in_time() -> bool:
        before = _written_bytes(found)
        work()
        _send(found, signal.SIGSTOP)
        # A thread finishes the write that it is in.
        assert poll(lambda: _stand_still(found), clock, deadline_s=DEADLINE_S, retry=OSError, poll_s=0.01)
        if _written_bytes(found) == before:
            return True
        _send(found, signal.SIGCONT)
        return False

    assert poll(is_stopped_in_time, clock, deadline_s=DEADLINE_S), f"{server} wrote to a file each time"


def _written_bytes(processes: Sequence[int]) -> int:
    """What ``send`` passes to sockets is not counted. 0 on a kernel without I/O accounting."""
    written = 0
    for process in processes:
        with suppress(OSError):
            written += int(Path(f"/proc/{process}/io").read_text().partition("wchar:")[2].split()[0])
    return written


def _stand_still(processes: Sequence[int]) -> bool:
    threads = (stat for process in processes for stat in Path(f"/proc/{process}/task").glob("*/stat"))
    return all(stat.read_text().rpartition(")")[2].split()[0] == "T" for stat in threads)


def _send(processes: Sequence[int], number: signal.Signals) -> None:
    for process in processes:
        os.kill(process, number)


def _processes(roots: Sequence[int]) -> list[int]:
    """Them and all that descend from them."""
    children: dict[int, list[int]] = {}
    for stat in Path("/proc").glob("[0-9]*/stat"):
        try:
            fields = stat.read_text().rpartition(")")[2].split()
        except OSError:
            continue
        children.setdefault(int(fields[1]), []).append(int(stat.parent.name))
    found = list(roots)
    for process in found:
        found += children.get(process, ())
    return found
