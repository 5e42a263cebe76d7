"""Writes at a steady rate while a test injects faults, and then compares what was acknowledged with what is stored.

It runs where the writes are made: in the test's process for the test's own functions, and in its agent for sim's
ledgers.
"""

from __future__ import annotations

import secrets
import time
from collections import Counter
from collections.abc import Iterable
from contextlib import ExitStack, suppress
from dataclasses import dataclass, field
from typing import Any, NamedTuple, Protocol

from sim.checks.ledger import balance, outcomes_by_id
from sim.checks.operations import WRITE
from sim.checks.recovery import recovery
from sim.clock import SystemClock
from sim.errors import BadInput, RigError, SimError
from sim.history import History, Observation, Outcome, only
from sim.load.pacing import Progress
from sim.load.writing import ClosingWriter, Entries, writing
from sim.support.waiting import poll
from sim.testing.answers import WriteCounts

__tracebackhide__ = True  # pytest then ends a traceback at the test's own line
_STEADY_WRITES = 5
"""So many are acknowledged before the block, to learn how long one takes, and again after it."""
_FIRST_WRITES_TIMEOUT_S = 15.0
_READ_INTERVAL_S = 0.5


class Pace(NamedTuple):
    """The arguments of ``Platform.writes`` with these names."""

    rate_per_s: float
    timeout_s: float
    settle_s: float


class Destination(Protocol):
    """Where the writes go."""

    @property
    def name(self) -> str: ...
    @property
    def last_error(self) -> Exception | None:
        """What the test's own function has raised last, whose traceback helps its author."""
        ...

    def prepare(self) -> None: ...
    def writer(self) -> ClosingWriter: ...
    def stored_ids(self) -> Iterable[str]:
        """Each id as often as it is stored. Raises BadInput where trying again is of no use."""
        ...

    def clean_up(self) -> None: ...


class _RunningClock(SystemClock):
    """Goes on while freezegun has stopped ``time.monotonic``."""

    def now_s(self) -> float:
        return time.clock_gettime(time.CLOCK_MONOTONIC)


@dataclass(frozen=True, slots=True)
class _Recorder:
    clock: _RunningClock = field(default_factory=_RunningClock)
    origin_s: float = 0.0
    history: History = field(default_factory=History)

    def record_at(
        self, now_s: float, op: str, target: str, outcome: Outcome, *, actor: str = "rig", **detail: Any
    ) -> None:
        self.history.append(Observation(now_s, "test", actor, op, target, outcome, detail))


class Counting:
    """One block of writes: :meth:`start`, then :meth:`finish` if the block ends well, and :meth:`close` in any case."""

    def __init__(self, destination: Destination, pace: Pace) -> None:
        self._destination = destination
        self._pace = pace
        self._recorder = _Recorder()
        self._clock = self._recorder.clock
        self._writing = ExitStack()
        self._progress = Progress(0.0)
        self._began_s = 0.0

    def start(self) -> None:
        """Returns when writes are being acknowledged. Raises RigError otherwise: no loss could be seen."""
        name = self._destination.name
        self._destination.prepare()
        entries = Entries(WRITE, name, f"sim-{secrets.token_hex(4)}", self._pace.rate_per_s)
        self._progress = self._writing.enter_context(writing(self._recorder, entries, self._destination.writer))
        patience_s = min(self._pace.timeout_s, _FIRST_WRITES_TIMEOUT_S)
        if not self._await_acknowledged(1, 0.0, patience_s):
            raise RigError(
                f"No write to {name} was acknowledged within {patience_s:g} s, so no loss could be seen.",
                evidence=self._last_failure(),
                next_step="make one write succeed, and inject the fault inside the block",
            ) from self._destination.last_error
        if not self._await_acknowledged(_STEADY_WRITES, 0.0, self._steady_timeout_s):
            raise RigError(
                f"Only {self._progress.confirmed_since(0.0)} of {self._progress.attempted} writes to {name} were"
                " acknowledged before the block, too few to measure downtime against.",
                evidence=self._last_failure(),
                next_step="a lower rate_per_s, or a larger timeout_s",
            ) from self._destination.last_error
        self._began_s = self._clock.now_s()

    def finish(self) -> WriteCounts:
        """Writes on until that works again, and reads back. Raises RigError if nothing can be read."""
        ended_s = self._clock.now_s()
        self._await_acknowledged(_STEADY_WRITES, ended_s, self._steady_timeout_s)
        self._stop_writing()
        attempts = only(self._recorder.history, WRITE)
        measured = recovery(attempts, self._began_s, ended_s)
        if measured is None or self._progress.failure or attempts[-1].t_s < ended_s:
            raise RigError(
                f"The writes to {self._destination.name} ended before their block did.", evidence=self._last_failure()
            )
        outcomes = outcomes_by_id(attempts)
        acknowledged = {entry for entry, outcome in outcomes.items() if outcome is Outcome.OK}
        ledger = balance(outcomes, (entry for entry in self._read_back(acknowledged).elements() if entry in outcomes))
        failed = len(ledger.attempted) - len(ledger.acknowledged)
        return WriteCounts(len(ledger.acknowledged), failed, ledger.lost, ledger.duplicated, round(measured.rto_s, 3))

    def close(self) -> None:
        with suppress(RigError):  # finish() has reported a writer that hangs, or the block has an error of its own
            self._writing.close()
        self._destination.clean_up()

    @property
    def _steady_timeout_s(self) -> float:
        return self._pace.timeout_s + _STEADY_WRITES / self._pace.rate_per_s

    def _await_acknowledged(self, count: int, since_s: float, timeout_s: float) -> bool:
        def has_enough() -> bool:
            return self._progress.confirmed_since(since_s) >= count

        poll(lambda: has_enough() or self._progress.failure, self._clock, deadline_s=timeout_s, poll_s=0.02)
        return has_enough()

    def _stop_writing(self) -> None:
        try:
            self._writing.close()
        except RigError as error:
            error.next_step = "heal the fault inside the block, or give the client a timeout"
            raise

    def _last_failure(self) -> str:
        failures = [each for each in only(self._recorder.history, WRITE) if each.outcome is not Outcome.OK]
        last = str(failures[-1].detail.get("message", "")) if failures else "the write has not returned"
        return self._progress.failure or last

    def _read_back(self, acknowledged: set[str]) -> Counter[str]:
        """Reads again while ids are missing: a worker may still store them, or a read takes them from a queue."""
        found: Counter[str] = Counter()
        progressed_s = None
        while True:
            missing = len(acknowledged - found.keys())
            found |= self._read_once()
            now_s, still_missing = self._clock.now_s(), len(acknowledged - found.keys())
            if progressed_s is None or still_missing < missing:
                progressed_s = now_s
            if not still_missing or now_s - progressed_s >= self._pace.settle_s:
                return found
            self._clock.sleep_s(_READ_INTERVAL_S)

    def _read_once(self) -> Counter[str]:
        """A server that has just come back may still reject a read."""
        gives_up_s = self._clock.now_s() + self._pace.timeout_s
        while True:
            try:
                return Counter(self._destination.stored_ids())
            except BadInput:
                raise
            except Exception as error:
                if self._clock.now_s() >= gives_up_s:
                    raise RigError(
                        f"The writes to {self._destination.name} could not be read back within"
                        f" {self._pace.timeout_s:g} s, so nothing is known of their loss.",
                        evidence=f"{error.what} {error.evidence}"
                        if isinstance(error, SimError)
                        else type(error).__name__,
                        next_step="heal the fault inside the block, and let each read open a new connection",
                    ) from error
            self._clock.sleep_s(_READ_INTERVAL_S)
