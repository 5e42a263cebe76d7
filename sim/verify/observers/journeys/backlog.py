"""Gives a journey's workers work before a fault, and no more than they finish in seconds.

One that is hit between two jobs has nothing to lose, and each further job is one that the count must wait for.
"""

from __future__ import annotations

import threading
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass

from sim.errors import SimError
from sim.load.journeys.trial import Baseline
from sim.verify.observers.journeys.writer import Writer

_LEAD_S = 0.75
"""Right after the first writes of a surge, even a worker that keeps up has a backlog."""
_TIMEOUT_S = 4.0
_POLL_S = 0.25
_SIGNAL_DELAY_S = 2.0
"""From the deletion of several pods until a busy kubelet has sent them SIGTERM."""
_DEEPENING_ATTEMPTS = 3
_MAX_BACKLOG_S = 4.0
"""Of the workers' work. It outlasts a signal's delay."""
_LIMIT_POLL_S = 0.5


@dataclass(slots=True)
class BacklogBuilder:
    """``count_failure``: why its latest count of the writes failed; empty if it did not."""

    writer: Writer
    baseline: Baseline
    count_failure: str = ""

    def build(self, pod_count: int) -> bool:
        """Starts a surge that lasts into the fault. Returns whether more than ``pod_count`` writes are on their way."""
        writer, site = self.writer, self.writer.session.browser.site
        wanted, earlier = pod_count + 1, len(writer.acknowledged)
        began_s = site.clock.now_s()

        def has_backlog() -> bool:
            # The oldest is read last, since it is the first to arrive.
            latest = writer.acknowledged[earlier:][::-1][:wanted]
            return len(latest) == wanted and self._are_on_their_way(latest)

        writer.surge(unpaced_writes=wanted)
        patience = site.pause(_LEAD_S)
        while not (is_built := has_backlog()) and site.clock.now_s() - began_s < _TIMEOUT_S * patience:
            writer.surge()
            patience = site.pause(_POLL_S)
        writer.surge()
        return is_built

    def deepen(self) -> bool:
        """For a fault that also stops the writes. Returns whether the backlog would last until its signal arrives."""
        for _ in range(_DEEPENING_ATTEMPTS):
            latest = self.writer.acknowledged[-1:]
            self.writer.session.browser.site.pause(_SIGNAL_DELAY_S)
            self.writer.surge()
            if self._are_on_their_way(latest):
                return True
        return False

    @contextmanager
    def limiting(self, pod_count: int) -> Iterator[None]:
        """Slows the writer down while the backlog is full. A server that hangs keeps only its own thread waiting."""
        stop = threading.Event()
        first = len(self.writer.acknowledged)

        def keep_looking() -> None:
            while not stop.wait(_LIMIT_POLL_S):
                is_full = self.writer.is_paused or self.is_full(pod_count, first)  # a count may send a request
                self.writer.has_full_backlog = is_full and not stop.is_set()

        threading.Thread(target=keep_looking, name="backlog", daemon=True).start()
        try:
            yield
        finally:
            stop.set()
            self.writer.has_full_backlog = False

    def is_full(self, pod_count: int, first: int = 0) -> bool:
        """Whether the writes from number ``first`` on fill it. Those that cannot be counted are taken to wait."""
        limit = max(pod_count + 2, round(self.baseline.jobs_per_s * _MAX_BACKLOG_S))
        latest = self.writer.acknowledged[first:][-limit:]
        return len(latest) == limit and (self._are_on_their_way(latest[:1]) or bool(self.count_failure))

    def _are_on_their_way(self, ids: list[str]) -> bool:
        try:
            missing = self.baseline.missing_among(ids)
        except SimError as error:
            self.count_failure = error.what
            return False
        self.count_failure = ""
        return missing == ids
