"""Follows the writes whose sender was killed before it had answered. Each must be in all its stores, or in none."""

from __future__ import annotations

from collections.abc import Mapping
from contextlib import suppress
from dataclasses import dataclass, field

from sim.errors import SimError
from sim.history import Outcome
from sim.load.journeys.trial import Baseline
from sim.verify.cluster.recorder import Recorder, outcome_of
from sim.verify.events import operations as ops
from sim.verify.events.journey_names import journey_target
from sim.verify.events.journeys import UnansweredWriteFound
from sim.verify.observers.journeys.settling import LOSS_TIMEOUT_S
from sim.verify.observers.journeys.writer import Writer

_ITS_READ = "the journey's read"
_POLL_S = 1.0


@dataclass(slots=True)
class UnansweredWrites:
    """An outbox or a sweeper may complete one later, so it is looked at again after each drill."""

    writer: Writer
    baseline: Baseline
    _due_s: dict[str, float] = field(default_factory=dict)
    """Those that are undecided, and when their time is up."""
    _half_done: set[str] = field(default_factory=set)

    @property
    def is_pending(self) -> bool:
        return bool(self._due_s)

    def add(self, write_id: str) -> None:
        site = self.writer.session.browser.site
        self._due_s[write_id] = site.clock.now_s() + LOSS_TIMEOUT_S * site.pause(0.0) + self.baseline.latency_s

    def look(self, recorder: Recorder) -> None:
        """Records those that are decided now. One that cannot be searched in time stays without a record."""
        for write_id, due_s in list(self._due_s.items()):
            is_due = recorder.clock.now_s() >= due_s
            places = self._places_with(write_id)
            is_half_done = len(set(places.values())) > 1
            if places and (is_due or not is_half_done):
                self._record(recorder, write_id, places)
            if is_due or (places and not is_half_done):
                del self._due_s[write_id]
            if is_due and is_half_done:
                self._half_done.add(write_id)
        for write_id in sorted(self._half_done):
            if (places := self._places_with(write_id)) and all(places.values()):
                self._record(recorder, write_id, places)
                self._half_done.remove(write_id)

    def settle(self, recorder: Recorder) -> None:
        """Waits until each is decided."""
        while self._due_s:
            self.writer.session.browser.site.pause(_POLL_S)
            self.look(recorder)

    def forget(self) -> None:
        self._due_s, self._half_done = {}, set()

    def _places_with(self, write_id: str) -> Mapping[str, bool]:
        """Whether each place has it. Empty if that is not known."""
        session, baseline = self.writer.session, self.baseline
        with suppress(SimError):
            counts = session.browser.site.search(self.writer.prefix, baseline.stores)
            places = {str(place): bool(counts[place][write_id]) for place in baseline.stores}
            if session.prepare_read(write_id):
                places[_ITS_READ] = not baseline.missing_among([write_id])
            return places
        return {}

    def _record(self, recorder: Recorder, write_id: str, places: Mapping[str, bool]) -> None:
        recorder.of(ops.SURVIVES).record(
            UnansweredWriteFound(
                target=journey_target(self.writer.session.browser.journey.name),
                outcome=outcome_of(len(set(places.values())) == 1) if len(places) > 1 else Outcome.INDETERMINATE,
                id=write_id,
                present=tuple(place for place, has_it in places.items() if has_it),
                absent=tuple(place for place, has_it in places.items() if not has_it),
            )
        )
