"""Keeps a steady rate without a backlog: when each operation is due, which were skipped, and the progress of a load."""

from __future__ import annotations

import threading
from dataclasses import dataclass, field

from sim.clock import Clock

_SKIP_AFTER_S = 1.0
RETRY_S = 0.02
"""How soon to retry after a failure. The time of recovery is known to this accuracy."""


@dataclass(slots=True)
class Progress:
    """The progress of a running load, for scenarios. Times are on the scenario's clock."""

    began_s: float
    stop: threading.Event = field(default_factory=threading.Event)
    attempted: int = 0
    skipped: int = 0
    confirmed_sent_s: list[float] = field(default_factory=list)
    failure: str = ""

    def confirmed_since(self, t_s: float) -> int:
        """Messages sent at or after ``t_s`` and confirmed by now."""
        return sum(sent_s >= t_s for sent_s in tuple(self.confirmed_sent_s))


@dataclass(slots=True)
class Pacer:
    """When each operation is due. Operations late by more than :data:`_SKIP_AFTER_S` are skipped and counted.

    Threads that share a rate start one ``offset_s`` apart, so that they never send at the same time.
    """

    clock: Clock
    rate_per_s: float
    progress: Progress
    offset_s: float = 0.0
    next_s: float = field(init=False)

    def __post_init__(self) -> None:
        self.next_s = self.progress.began_s + self.offset_s

    def wait_s(self) -> float:
        return self.next_s - self.clock.now_s()

    def due(self) -> float | None:
        """When the next operation was due; None if it is not due yet."""
        late_s = -self.wait_s()
        if late_s < 0:
            return None
        beat_s = 1.0 / self.rate_per_s
        if late_s > _SKIP_AFTER_S:
            missed = int(late_s / beat_s)
            self.progress.skipped += missed
            self.next_s += missed * beat_s
        due_s = self.next_s
        self.next_s += beat_s
        return due_s

    def retry(self) -> None:
        """After a failure: makes the next operation due within :data:`RETRY_S`, whatever the rate."""
        self.next_s = min(self.next_s, self.clock.now_s() + RETRY_S)
