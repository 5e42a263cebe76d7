"""Notes what a verification spends its time on, and how busy this machine's cores are meanwhile."""

from __future__ import annotations

import os
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from typing import NamedTuple

from sim.verify.report.time_spent import PhaseSpan, RunPhase


class Reading(NamedTuple):
    """``idle_s``: of the mean core, since the machine started; None where the system does not tell."""

    at_s: float
    idle_s: float | None

    def busy_share_since(self, earlier: Reading) -> float | None:
        if self.idle_s is None or earlier.idle_s is None or self.at_s <= earlier.at_s:
            return None
        idle_share = (self.idle_s - earlier.idle_s) / (self.at_s - earlier.at_s)
        return round(min(max(1 - idle_share, 0.0), 1.0), 2)


def _read_machine() -> Reading:
    import psutil  # noqa: PLC0415 - steps 1 and 2 only read the clock

    times = psutil.cpu_times()
    return Reading(time.monotonic(), (times.idle + getattr(times, "iowait", 0.0)) / (os.cpu_count() or 1))


def read_clock() -> Reading:
    """For a run without a live step, whose report does not show how busy the machine was."""
    return Reading(time.monotonic(), None)


class _Lap(NamedTuple):
    phase: RunPhase
    what: str
    began: Reading


@dataclass(slots=True)
class Stopwatch:
    """For one thread. A phase lasts until the next begins."""

    read: Callable[[], Reading] = _read_machine
    group: str = ""
    _origin_s: float | None = None
    _spans: list[PhaseSpan] = field(default_factory=list)
    _lap: _Lap | None = None
    copy: int = 0

    @property
    def phase(self) -> RunPhase | None:
        """The present one. Any thread may ask."""
        lap = self._lap
        return lap.phase if lap else None

    def elapsed_s(self) -> float:
        """Since the first phase began."""
        return 0.0 if self._origin_s is None else time.monotonic() - self._origin_s

    def for_group(self, group: str) -> Stopwatch:
        """One for the thread of a drill group, whose spans join this one's."""
        return Stopwatch(self.read, group, self._origin_s, self._spans, copy=self.copy)

    def for_copy(self, copy: int) -> Stopwatch:
        """One for a copy of the deployment, likewise."""
        return Stopwatch(self.read, self.group, self._origin_s, self._spans, copy=copy)

    def begin(self, phase: RunPhase, what: str) -> None:
        if self._lap and (self._lap.phase, self._lap.what) == (phase, what):
            return
        now = self.read()
        self._end_lap(now)
        self._lap = _Lap(phase, what, now)

    @contextmanager
    def during(self, phase: RunPhase, what: str) -> Iterator[None]:
        """After the block, the phase that it has interrupted goes on."""
        interrupted = self._lap
        self.begin(phase, what)
        try:
            yield
        finally:
            if interrupted:
                self.begin(interrupted.phase, interrupted.what)

    def stop(self) -> None:
        self._end_lap(self.read())

    def spans(self) -> tuple[PhaseSpan, ...]:
        """Those that have ended, in the order of their beginning."""
        return tuple(sorted(self._spans, key=lambda span: span.from_s))

    def _end_lap(self, now: Reading) -> None:
        if self._origin_s is None:
            self._origin_s = now.at_s
        if self._lap is None:
            return
        phase, what, began = self._lap
        self._lap = None
        from_s, to_s = round(began.at_s - self._origin_s, 1), round(now.at_s - self._origin_s, 1)
        if to_s > from_s:
            busy = now.busy_share_since(began)
            self._spans.append(
                PhaseSpan(
                    phase=phase, what=what, from_s=from_s, to_s=to_s, group=self.group, copy=self.copy, busy_share=busy
                )
            )
