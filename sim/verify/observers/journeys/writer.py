"""Sends and records the writes of a journey, at a pace that the application can follow."""

from __future__ import annotations

import threading
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass

from sim.history import Outcome
from sim.load.journeys.trial import MAX_RATE_PER_S
from sim.load.journeys.writes import JourneyWrites
from sim.verify.cluster.recorder import Recorder
from sim.verify.events.journey_names import journey_target
from sim.verify.events.journeys import JourneyWrite

_SURGE_FACTOR = 3.0
_SURGE_DURATION_S = 5.0
"""From the beginning of a fault until its signal has reached the worker, which takes a kill a few seconds."""
_FULL_RATE_DURATION_S = 30.0
_LATE_FACTOR = 0.25
"""In a long fault, the full rate would only pile up work to wait for."""
_TICK_S = 0.02
_MIN_PAUSE_S = 0.002
"""Between two writes, so that a read gets its turn at the session."""
_RETRY_S = 0.5
_TURNED_AWAY = frozenset({302, 303, 401, 403, 419, 429})


@dataclass(slots=True)
class Writer(JourneyWrites):
    """Sends one write at a time, so a slow application gets fewer."""

    rate_per_s: float = MAX_RATE_PER_S
    has_full_backlog: bool = False
    """The workers have enough to do, so it sends only a few."""
    is_paused: bool = False
    _last_unpaced: int = 0
    _surge_ends_s: float = 0.0
    _full_rate_ends_s: float = 0.0

    def write(self, recorder: Recorder, entry_id: str = "") -> bool:
        """Sends and records a write with that id, or a new one. Returns whether it was acknowledged."""
        if not (entry_id := entry_id or self.new_id()):
            return False
        sent_s = recorder.clock.now_s()
        result = self.session.write(entry_id)
        is_acknowledged = result.outcome is Outcome.OK
        write = JourneyWrite(
            target=journey_target(self.session.browser.journey.name),
            outcome=result.outcome,
            id=entry_id,
            latency_s=round(recorder.clock.now_s() - sent_s, 6),
            intended_s=round(sent_s - recorder.origin_s, 6),
            message=result.message,
            was_turned_away=not is_acknowledged and self.session.last_failure_status in _TURNED_AWAY,
        )
        recorder.record(write, actor="writer")
        if is_acknowledged:
            self.acknowledged.append(entry_id)
        return is_acknowledged

    def write_until_acknowledged(self, recorder: Recorder, timeout_s: float) -> bool:
        """Each attempt is a new write. Returns False if none was acknowledged in that time."""
        site = self.session.browser.site
        began_s = site.clock.now_s()
        while not self.write(recorder):
            if site.clock.now_s() - began_s > timeout_s * site.pause(_RETRY_S):
                return False
        return True

    def renew_full_rate(self) -> None:
        """A turn may have waited long for other drill groups before its fault begins."""
        self._full_rate_ends_s = self.session.browser.site.clock.now_s() + _FULL_RATE_DURATION_S

    def surge(self, unpaced_writes: int = 0) -> None:
        """Writes faster than the workers keep up with for a moment, so that they hold jobs when they are hit."""
        self._surge_ends_s = self.session.browser.site.clock.now_s() + _SURGE_DURATION_S
        self._last_unpaced = max(self._last_unpaced, self._sent + unpaced_writes)

    @contextmanager
    def writing(self, recorder: Recorder) -> Iterator[None]:
        """Writes in the background. The last write is awaited, unless the block ends with an error or Ctrl-C."""
        self.renew_full_rate()
        stop = threading.Event()
        thread = threading.Thread(target=self._keep_writing, args=(recorder, stop), name="journey", daemon=True)
        thread.start()
        try:
            yield
        finally:
            stop.set()
        thread.join()

    def _keep_writing(self, recorder: Recorder, stop: threading.Event) -> None:
        clock = recorder.clock
        sent_s = float("-inf")

        def due_in_s() -> float:
            if self.is_paused:
                return _TICK_S
            now_s = clock.now_s()
            return 0.0 if self._sent < self._last_unpaced else sent_s + 1 / self._current_rate_per_s(now_s) - now_s

        while not stop.wait(min(_TICK_S, max(_MIN_PAUSE_S, due_in_s()))):
            if due_in_s() <= 0:
                sent_s = clock.now_s()
                self.write(recorder)

    def _current_rate_per_s(self, now_s: float) -> float:
        if self.has_full_backlog:
            return self.rate_per_s * _LATE_FACTOR
        if now_s < self._surge_ends_s:
            return self.rate_per_s * _SURGE_FACTOR
        if now_s > self._full_rate_ends_s:
            return self.rate_per_s * _LATE_FACTOR
        return self.rate_per_s
