"""Repeats a drill or a load test that contention has left undecided."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field, replace

from sim.checks.timed import shortage_in
from sim.result import Result
from sim.support.contention import MOST_ATTEMPTS
from sim.verify.checks.fast import is_too_slow
from sim.verify.checks.survives.attempts import part_of
from sim.verify.cluster.deployed import Deployed
from sim.verify.cluster.recorder import outcome_of
from sim.verify.events import operations as ops
from sim.verify.events.drills import AttemptEnd
from sim.verify.events.load import LoadFigures


def load_until_decided(
    platform: Deployed, load: Callable[[], LoadFigures], before_again: Callable[[], None]
) -> LoadFigures:
    """Runs ``load``, and again while contention may explain that it is too slow.

    Returns the figures of the last attempt, with its ``contention``, and those of the ``earlier`` ones.
    """
    earlier: list[LoadFigures] = []
    while True:
        began_s = platform.recorder.clock.now_s()
        figures = load()
        if is_too_slow(figures):
            platform.meter.catch_up()
        figures = replace(figures, contention=platform.contention(began_s))
        shortage = shortage_in(figures) if is_too_slow(figures) else ""
        if not shortage or len(earlier) + 1 == MOST_ATTEMPTS:
            return replace(figures, earlier=tuple(earlier))
        earlier.append(figures)
        platform.say(f"measuring again: {shortage}")
        before_again()


@dataclass(slots=True)
class DrillAttempts:
    """Repeats the drills that contention has left undecided. ``results`` judges all drills so far."""

    platform: Deployed
    results: Callable[[], Iterable[Result]]
    _given_up: set[tuple[str, str, str]] = field(default_factory=set)

    def run_until_decided(
        self, drill: str, turn: int, run: Callable[[str], None], is_as_before: Callable[[], bool]
    ) -> None:
        """Runs a drill, and again while contention leaves one of its results undecided.

        ``run`` makes the drill and writes to that part of the history.
        ``is_as_before``: whether all its targets are in the state for another attempt.
        """
        began_s = self._now_s()
        run(drill)
        undecided = self._undecided(began_s)
        for attempt in range(2, MOST_ATTEMPTS + 1):
            ended_s = self._now_s()
            if not undecided or not is_as_before():
                break
            if attempt == 2:
                self._record_attempt(drill, turn, 1, (began_s, ended_s), is_finished=True)
            self.platform.note(f"{drill} was repeated (attempt {attempt}): {undecided[0].shortage}")
            began_s = self._now_s()
            with self.recorded(drill, turn, attempt) as part:
                run(part)
            undecided = self._undecided(began_s)
        self._given_up.update(result.key for result in undecided)

    @contextmanager
    def recorded(self, drill: str, turn: int, number: int) -> Iterator[str]:
        """Yields the part of the history for that attempt, and records its end on every way out."""
        began_s = self._now_s()
        is_finished = False
        try:
            yield part_of(drill, number)
            is_finished = True
        finally:
            self._record_attempt(drill, turn, number, (began_s, self._now_s()), is_finished=is_finished)

    def record_broken_off(self, drill: str, turn: int, part: str, began_s: float) -> None:
        """What that part of the history has got since then does not count. The attempt may begin again."""
        number = next(number for number in range(1, MOST_ATTEMPTS + 1) if part_of(drill, number) == part)
        self._record_attempt(drill, turn, number, (began_s, self._now_s()), is_finished=False)

    def _undecided(self, began_s: float) -> Sequence[Result]:
        """The results that contention has left undecided.

        Those of earlier drills are left out: no further attempt of this one decides them.
        """
        if not any(period.is_noticeable for period in self.platform.meter.since(began_s).periods):
            return ()  # judging takes time
        return [result for result in self.results() if result.shortage and result.key not in self._given_up]

    def _now_s(self) -> float:
        return self.platform.recorder.clock.now_s()

    def _record_attempt(
        self, drill: str, turn: int, number: int, span_s: tuple[float, float], *, is_finished: bool
    ) -> None:
        recorder = self.platform.recorder.of(ops.SURVIVES)
        began_s, ended_s = span_s
        end = AttemptEnd(
            target="",
            outcome=outcome_of(is_finished),
            drill=drill,
            turn=turn,
            number=number,
            began_s=began_s - recorder.origin_s,
        )
        recorder.record(end, at_s=ended_s)
