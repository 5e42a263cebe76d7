"""Passes each verdict to the display when it is reached, and corrects those that the report does not confirm."""

from __future__ import annotations

import threading
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field

from sim.documented.record import ScenarioResult
from sim.documented.run.live_verdict import LiveVerdict, VerdictUpdate
from sim.documented.run.remaining_time import RemainingTime


@dataclass(slots=True)
class VerdictFeed:
    """With several stacks, each calls :meth:`begin` and :meth:`conclude` from a thread of its own."""

    total: int
    remaining: RemainingTime
    now_s: Callable[[], float]
    show: Callable[[VerdictUpdate], None]
    _shown: dict[str, LiveVerdict] = field(default_factory=dict)
    _lock: threading.Lock = field(default_factory=threading.Lock)

    def begin(self, name: str) -> None:
        with self._lock:
            self.remaining.begin(name, self.now_s())

    def conclude(self, verdict: LiveVerdict) -> None:
        with self._lock:
            self._shown[verdict.scenario] = verdict
            done, remaining_s = len(self._shown), self.remaining.end(verdict.scenario, self.now_s())
            self.show(VerdictUpdate(verdict, done, self.total, remaining_s if done < self.total else None))

    def reconcile(self, results: Sequence[ScenarioResult], *, ended_early: bool) -> None:
        """The report decides: it is judged from the history file, which also has the death of a worker.

        Scenarios without a verdict so far get theirs now, unless the run ended early, which can leave hundreds.
        """
        for final in map(LiveVerdict.of, results):
            shown = self._shown.get(final.scenario)
            if shown != final and (shown is not None or not ended_early):
                self._shown[final.scenario] = final
                self.show(VerdictUpdate(final, len(self._shown), self.total, corrects=shown))
