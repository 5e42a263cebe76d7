"""Clocks that are passed in: real time, a faster one for runs without containers, and a simulated one for tests."""

from __future__ import annotations

import heapq
import itertools
import os
import resource
import sys
import threading
import time
from typing import Protocol

_THREADS = "/proc/self/task"


class Clock(Protocol):
    """Seconds since an arbitrary origin, and a sleep on the same clock."""

    def now_s(self) -> float: ...
    def sleep_s(self, seconds: float) -> None: ...


class SystemClock:
    """The machine's monotonic clock."""

    def now_s(self) -> float:
        return time.monotonic()

    def sleep_s(self, seconds: float) -> None:
        if seconds > 0:
            time.sleep(seconds)


class InterruptibleClock(SystemClock):
    """Passes Ctrl-C on to the threads that sleep on it. Python delivers it only to the main thread."""

    def __init__(self) -> None:
        self._to_interrupt: set[threading.Thread] = set()

    def interrupt_other_threads(self) -> None:
        """Each raises SystemExit at the end of its next sleep. Only once, so that its cleanup can still wait."""
        self._to_interrupt = set(threading.enumerate()) - {threading.current_thread()}

    def sleep_s(self, seconds: float) -> None:
        super().sleep_s(seconds)
        if (thread := threading.current_thread()) in self._to_interrupt:
            self._to_interrupt.discard(thread)
            raise SystemExit  # unlike KeyboardInterrupt, it ends a thread without a traceback


class ScaledClock:
    """Runs ``speed`` times faster than real time, so that a scenario of a minute takes seconds."""

    def __init__(self, speed: float) -> None:
        self._speed = speed
        self._origin_s = time.monotonic()

    def now_s(self) -> float:
        return (time.monotonic() - self._origin_s) * self._speed

    def sleep_s(self, seconds: float) -> None:
        if seconds > 0:
            time.sleep(seconds / self._speed)


class _Sleeper:
    """A thread that sleeps until ``due``. Releasing its gate wakes it to check the time."""

    __slots__ = ("due", "gate")

    def __init__(self) -> None:
        self.due = False
        self.gate = threading.Lock()
        self.gate.acquire()


class SteppedClock:
    """Simulated time: stands still while any thread works, and jumps to the next wake-up when all threads sleep.

    A scenario of a minute takes only as long as its computation, and an overloaded machine causes no gaps. A thread
    that waits for another one by other means than this clock does not count as sleeping. So one of the sleepers
    watches, and the clock also jumps when nothing has changed for ``nudge_s`` of real time and no thread needs the CPU.

    Threads that ran before the clock was made are not waited for, until they first sleep on it: each would otherwise
    cost a nudge at every step.
    """

    def __init__(self, nudge_s: float = 0.002) -> None:
        self._nudge_s = nudge_s
        self._lock = threading.Lock()
        self._now_s = 0.0
        self._changes = 0
        self._order = itertools.count()
        self._sleepers: list[tuple[float, int, _Sleeper]] = []
        self._watcher: _Sleeper | None = None
        self._bystanders = set(threading.enumerate()) - {threading.current_thread()}

    def now_s(self) -> float:
        return self._now_s

    def sleep_s(self, seconds: float) -> None:
        if seconds <= 0:
            return
        sleeper = _Sleeper()
        with self._lock:
            heapq.heappush(self._sleepers, (self._now_s + seconds, next(self._order), sleeper))
            self._changes += 1
            self._watcher = self._watcher or sleeper
            self._bystanders.discard(threading.current_thread())
            if len(self._sleepers) >= len(set(threading.enumerate()) - self._bystanders):
                self._advance()
        while not sleeper.due:
            if sleeper is self._watcher:
                self._watch(sleeper)
            else:
                sleeper.gate.acquire()

    def _watch(self, sleeper: _Sleeper) -> None:
        """Jump if nothing happens for a while and no thread works.

        The threads are examined without the lock: one that waits for the lock to go to sleep would look idle, and the
        clock would jump past its wake-up.
        """
        changes = self._changes
        if sleeper.gate.acquire(timeout=self._nudge_s) or changes != self._changes:
            return
        if _other_threads_are_idle():
            with self._lock:
                if changes == self._changes and not sleeper.due:
                    self._advance()

    def _advance(self) -> None:
        """Jump to the earliest wake-up and wake that thread. The caller holds the lock."""
        self._now_s, _, sleeper = heapq.heappop(self._sleepers)
        self._changes += 1
        sleeper.due = True
        _wake(sleeper)
        if sleeper is self._watcher:
            # The last sleeper in the heap is due late, so the watcher seldom changes.
            self._watcher = self._sleepers[-1][2] if self._sleepers else None
            if self._watcher is not None:
                _wake(self._watcher)


def _wake(sleeper: _Sleeper) -> None:
    """Wake the thread to check the time. One that was woken already and has not run yet will see the latest state."""
    if sleeper.gate.locked():
        sleeper.gate.release()


def _other_threads_are_idle() -> bool:
    """Whether all other threads are blocked, and none of them ran while they were examined.

    They are examined one by one, so threads that hand work to each other can each be found blocked. In that case one of
    them has blocked in the meantime, which the kernel counts.
    """
    blocks = _blocks_of_other_threads()
    # Twice, because a thread that waits for the interpreter looks idle until the running one gives way.
    return not _another_thread_runs() and not _another_thread_runs() and blocks == _blocks_of_other_threads()


def _blocks_of_other_threads() -> int:
    """The voluntary context switches of this process's other threads so far. Works only on Linux; 0 elsewhere."""
    if sys.platform != "linux":
        return 0
    return resource.getrusage(resource.RUSAGE_SELF).ru_nvcsw - resource.getrusage(resource.RUSAGE_THREAD).ru_nvcsw


def _another_thread_runs() -> bool:
    """Whether another thread of this process runs or waits for a CPU. Works only on Linux; False elsewhere.

    This is asked at each step of simulated time, so the files are read without pathlib, which takes several times as
    long.
    """
    own = str(threading.get_native_id())
    try:
        threads = os.listdir(_THREADS)  # noqa: PTH208 - as said above
    except FileNotFoundError:
        return False
    return any(_state(thread) in {b"R", b"D"} for thread in threads if thread != own)


def _state(thread: str) -> bytes:
    """The thread's state letter in ``/proc``; empty when it has ended."""
    try:
        file = os.open(f"{_THREADS}/{thread}/stat", os.O_RDONLY)
    except FileNotFoundError:
        return b""
    try:
        return os.read(file, 256).rpartition(b") ")[2][:1]
    except ProcessLookupError:
        return b""
    finally:
        os.close(file)
