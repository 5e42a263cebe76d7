"""Writes through a service as a journey says, and records what became of each write."""

from __future__ import annotations

import queue
import threading
from collections.abc import Collection, Sequence
from dataclasses import dataclass, field, replace
from http import HTTPStatus
from typing import Any, Self

from sim.documented.journeys.hosts import Hosts
from sim.documented.journeys.site import open_session, stores_of
from sim.documented.load.probing import RepeatedRequest
from sim.errors import SimError
from sim.history import Outcome
from sim.load.journeys.answers import JourneyResponse
from sim.load.journeys.counters import Found, ReadCounter
from sim.load.journeys.session import JourneySession
from sim.load.journeys.trial import CHECK_REQUESTS, Baseline, NotAcknowledgedError, NotArrivedError, try_journey
from sim.load.journeys.writes import JourneyWrites
from sim.scenario import ScenarioContext
from sim.servers.protocols.http_protocol import HttpReply
from sim.support.redaction import GATE
from sim.support.settings.journeys import Journey

from .broker.broker_drills import wait
from .checks.own_service import JOURNEY, READ, SETTLE_S, WRITE, Fate

RATE_PER_S = 10.0
_WRITERS = 3
_CHECK_REQUESTS = "Correct that request in sim.toml. With sim up and --stack NAME, the next attempt takes seconds."
"""In place of the advice that names the options of ``sim verify``."""
_GONE = frozenset({HTTPStatus.NOT_FOUND, HTTPStatus.GONE})
_LOGGED_OUT = frozenset({HTTPStatus.UNAUTHORIZED, HTTPStatus.FORBIDDEN})
_PROMISES = frozenset({HTTPStatus.CREATED, HTTPStatus.ACCEPTED})
"""No login form or error page comes with these."""


@dataclass(slots=True)
class JourneyClient:
    """The writes of one journey. ``sent_s``: when each acknowledged one was sent."""

    context: ScenarioContext
    writes: JourneyWrites
    baseline: Baseline | None = None
    sent_s: dict[str, float] = field(default_factory=dict)
    _idle_sessions: queue.SimpleQueue[JourneySession] = field(default_factory=queue.SimpleQueue)
    _numbering: threading.Lock = field(default_factory=threading.Lock)

    @classmethod
    def of(cls, context: ScenarioContext, journey: Journey, service: str) -> Self:
        """It also looks for its writes in the servers of that service."""
        return cls(context, JourneyWrites(open_session(context, journey, also_at=[service])))

    @property
    def journey(self) -> Journey:
        return self.writes.session.browser.journey

    def try_without_fault(self, *, has_queues: bool) -> bool:
        """Learns how a write is acknowledged and where it arrives. Returns whether sim can count them."""
        session, caches = self.writes.session, [cache.name for cache in self.context.plan.of_kind("redis")]
        # A read says when a write is whole. Without one, sim must wait for all that a consumer adds.
        waits_for_consumers = has_queues and not self.journey.read
        try:
            self.baseline = try_journey(
                self.writes, lambda: self._write_in(session), has_workers=waits_for_consumers, caches=caches
            )
        except SimError as error:
            outcome = Outcome.FAILED if self._is_services_fault(error) else Outcome.INDETERMINATE
            advice = _CHECK_REQUESTS if error.next_step == CHECK_REQUESTS else error.next_step
            words = {"message": error.what.rstrip("."), "evidence": error.evidence, "advice": advice}
            self._record_trial(outcome, are_lost=self._are_lost(error), **words)
            return False
        self._record_trial(
            Outcome.OK,
            counted_in=[str(source or "its read") for source in self.baseline.usual],
            stores=[place.workload for place in self.baseline.stores],
            is_list=self.baseline.counter.may_show_a_part,
            allows_repeats=self.journey.allows_repeats,
        )
        return True

    def _is_services_fault(self, error: SimError) -> bool:
        """Whether no mistake in the journey can explain that its first writes have failed."""
        session = self.writes.session
        if isinstance(error, NotAcknowledgedError):
            return any(map(_is_server_error, (session.last_failure_answer, *session.failed_setup)))
        return isinstance(error, NotArrivedError) and (error.are_queued or self._are_lost(error))

    def _are_lost(self, error: SimError) -> bool:
        """Whether the service has promised to keep the first writes, and neither a read nor a search finds them."""
        session = self.writes.session
        if not isinstance(error, NotArrivedError) or error.are_queued or error.places or self.journey.read is None:
            return False
        has_promised = session.acknowledgement is not None and session.acknowledgement.status in _PROMISES
        # Where sim has searched no server, a mistake in the read explains it as well.
        service = Hosts(self.context.topology).destination_of(self.journey.write.url).service
        is_searched = bool(stores_of(self.context, service)) and not session.browser.site.search_failures
        return has_promised and is_searched

    def _record_trial(self, outcome: Outcome, **detail: Any) -> None:
        texts = {name: GATE.redact(value) for name, value in detail.items() if isinstance(value, str)}
        self.context.record(JOURNEY, self.journey.name, outcome, **(detail | texts))

    def repeated_write(self) -> RepeatedRequest:
        """Several writers, so that some are under way at any fault. One if a write takes several requests."""
        session = self.writes.session
        writers = 1 if self.journey.preparations else _WRITERS
        for _ in range(writers):
            self._idle_sessions.put(replace(session.fork(session.browser.site, with_cookies=True), read_values={}))
        return RepeatedRequest(self._write_once, RATE_PER_S, writers)

    def _write_once(self) -> HttpReply:
        session = self._idle_sessions.get()
        try:
            is_acknowledged = self._write_in(session)
        finally:
            self._idle_sessions.put(session)
        return HttpReply(HTTPStatus.OK if is_acknowledged else HTTPStatus.SERVICE_UNAVAILABLE, 0.0)

    def _write_in(self, session: JourneySession) -> bool:
        """Sends and records a write with a new id. Returns whether it was acknowledged."""
        with self._numbering:
            entry = self.writes.new_id()
        sent_s = self.context.clock.now_s()
        result = session.write(entry)
        is_acknowledged = result.outcome is Outcome.OK
        self.context.record(
            WRITE,
            entry,
            result.outcome,
            actor="client",
            journey=self.journey.name,
            sent_s=round(sent_s - self.context.origin_s, 6),
            status=HTTPStatus.OK.value if is_acknowledged else session.last_failure_status,
            message=GATE.redact(result.message),
        )
        if is_acknowledged:
            with self.writes.session.lock:  # a read goes through all values
                self.writes.session.read_values[entry] = session.read_values.get(entry, {})
                self.writes.acknowledged.append(entry)
                self.sent_s[entry] = sent_s
        return is_acknowledged

    def acknowledged_since(self, since_s: float) -> list[str]:
        """The acknowledged writes that were sent at or after that time."""
        return [entry for entry in tuple(self.writes.acknowledged) if self.sent_s.get(entry, since_s - 1) >= since_s]

    def has_arrived(self, entries: Sequence[str]) -> bool:
        """Whether one of these is everywhere that the first writes were. Raises SimError."""
        assert self.baseline is not None  # noqa: S101 - only a journey that works is drilled
        return len(self.baseline.missing_among(entries)) < len(entries)

    def read_back(self) -> None:
        """Looks for every acknowledged write until it is whole, and records the last finding for each."""
        clock = self.context.clock
        began_s = clock.now_s()
        last: dict[str, dict[str, Any]] = {}

        def pending() -> list[str]:
            return [
                entry for entry in self.writes.acknowledged if entry not in last or last[entry]["fate"] not in _FOUND
            ]

        def look_again() -> bool:
            for entries in self._in_portions(pending()):
                asked_s = clock.now_s() - began_s
                if asked_s > 2 * SETTLE_S:  # every read may take its whole timeout
                    break
                last.update(
                    {entry: {**found, "after_s": round(asked_s, 3)} for entry, found in self._look_for(entries).items()}
                )
            return all(entry in last and last[entry]["after_s"] >= SETTLE_S for entry in pending())

        wait(self.context, look_again, 2 * SETTLE_S)
        for entry, found in last.items():
            self.context.record(
                READ, entry, Outcome.OK if found["fate"] in _FOUND else Outcome.FAILED, actor="client", **found
            )

    def _in_portions(self, entries: list[str]) -> list[list[str]]:
        """Those that one request or search answers for."""
        if self.baseline and self.baseline.counter.reads_one_by_one:
            return [[entry] for entry in entries]
        return [entries] if entries else []

    def _look_for(self, entries: Sequence[str]) -> dict[str, dict[str, Any]]:
        """Returns the fate of each, with the words for it. Empty if the answer says nothing about them."""
        assert self.baseline is not None  # noqa: S101 - as above
        counter, session = self.baseline.counter, self.writes.session
        session.last_read = None
        try:
            found = counter.count(entries)
        except SimError as error:
            status = self._read_status()
            if status in _LOGGED_OUT:
                session.log_in_again()
            if status in {0, HTTPStatus.TOO_MANY_REQUESTS}:
                return {}
            return {entry: {"fate": Fate.UNREADABLE, "message": GATE.redact(error.what)} for entry in entries}
        return {entry: self._fate_of(entry, found, self.baseline) for entry in entries}

    def _read_status(self) -> int:
        """0 without an answer to the latest read."""
        answer = self.writes.session.last_read
        return answer.response.status if answer else 0

    def _fate_of(self, entry: str, found: Found, baseline: Baseline) -> dict[str, Any]:
        lacking = [source for source, usual in baseline.usual.items() if found[source][entry] < usual]
        repeating = [source for source, usual in baseline.usual.items() if found[source][entry] > usual]
        if not lacking:
            return {"fate": Fate.REPEATED if repeating else Fate.WHOLE, "message": _in_words("in", repeating)}
        if not isinstance(baseline.counter, ReadCounter):
            return {"fate": Fate.MISSING, "message": _in_words("not in", lacking)}
        answer = GATE.redact(baseline.counter.last_answer)
        if self._read_status() in _GONE:
            return {"fate": Fate.LOST, "message": answer}
        is_unprocessed = bool(baseline.counter.request.contains) and baseline.counter.reads_one_by_one
        return {"fate": Fate.UNPROCESSED if is_unprocessed else Fate.MISSING, "message": answer}


_FOUND = frozenset({Fate.WHOLE, Fate.REPEATED})


def _in_words(preposition: str, sources: Collection[object]) -> str:
    return f"{preposition} {', '.join(str(source or 'its read') for source in sources)}" if sources else ""


def _is_server_error(answer: JourneyResponse | None) -> bool:
    """Also where no answer came. sim's gateway gives 501 for a route that the contract only plans."""
    if answer is None:
        return False
    status = answer.response.status
    is_error = status >= HTTPStatus.INTERNAL_SERVER_ERROR and status != HTTPStatus.NOT_IMPLEMENTED
    return is_error or bool(answer.response.failure)
