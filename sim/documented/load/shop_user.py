"""Locust users that send each request of an open-loop schedule when it is due, and record the result.

Users are connections, not shoppers: the next free one sends the next request, as an ingress sends many clients'
requests over its open connections. Importing this module patches all sockets (Locust does).
"""

from __future__ import annotations

import json
import random
import time
from collections import deque
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any, ClassVar

import gevent
import locust
from gevent.queue import SimpleQueue
from locust.contrib.fasthttp import FastHttpUser
from locust.env import Environment

from sim.documented.load.arrivals import Arrivals, Slot, Visit
from sim.documented.load.journeys import JOURNEYS, Journey
from sim.documented.load.people import People, client_address
from sim.documented.load.sending import FAILURES, Sender
from sim.load.open_loop import Segment
from sim.load.request import JourneyRequest
from sim.load.samples import ABANDONED, SILENT, Sample, summarise

_SIGN_IN_AGAIN_S = 600.0
"""Well before an access token expires after 15 minutes."""
_POLL_S = 0.01
_HELD_BACK = "no answer: every connection was waiting for one"
_LOGIN = "/api/auth/login"


@dataclass(slots=True)
class VisitState:
    """The state of a visit: what its shopper knows, and requests that became due before the last one was answered."""

    memory: dict[str, Any]
    address: str
    asks: tuple[JourneyRequest, ...]
    turn: int = 0
    busy: bool = False
    over: bool = False
    early: deque[tuple[float, int]] = field(default_factory=deque)


@dataclass(slots=True)
class Token:
    value: str = field(repr=False)
    taken_s: float


class SharedState:
    """The state that the users of one process share.

    ``number`` is the worker's, so that no two workers use the same client address. ``shown``: Locust's own program runs
    the test and needs each request in its statistics; sim does not read those.
    """

    def __init__(
        self, people: People, mix: dict[str, float], seed: str, number: int, journeys: Mapping[str, Journey] = JOURNEYS
    ) -> None:
        self.people = people
        self.rng = random.Random(f"{seed}/{number}")  # noqa: S311 - reproducible, not secret
        self.arrivals = Arrivals(mix, self.rng, len(people.customers), journeys)
        self.mark = f"{self.rng.getrandbits(32):08x}"
        self.number = number
        self.ready: SimpleQueue[tuple[float, Slot]] = SimpleQueue()
        self.samples: list[Sample] = []
        self.errands: dict[int, VisitState] = {}
        self.tokens = [Token(customer.token, time.monotonic()) for customer in people.customers]
        self.users = 0
        self.in_flight = 0
        self.in_flight_max = 0
        self.stopping = False
        self.shown = False

    def play(self, segment: Segment, begins_s: float, grace_s: float, *, goes_on: bool = False) -> dict[str, Any]:
        """Runs one segment that begins at ``begins_s`` on the monotonic clock; returns its results as plain values.

        If the load ``goes_on``, a request that still waits for the shopper's previous response is sent in the next
        segment.
        """
        self.samples = []
        self.in_flight_max = self.in_flight
        self.arrivals.end_visits(self._is_over)
        slots = self.arrivals.slots(segment)
        gevent.sleep(max(0.0, begins_s - time.monotonic()))
        cpu_s, handed = time.process_time(), 0
        for slot in slots:
            due_s = begins_s + slot.due_s
            pause_s = due_s - time.monotonic()
            if pause_s > 0:
                gevent.sleep(pause_s)
            if self.stopping:
                break
            self.ready.put((due_s, slot))
            handed += 1
        cut_short = handed < len(slots)
        while not cut_short and time.monotonic() < begins_s + segment.duration_s:
            cut_short = self.stopping
            gevent.sleep(_POLL_S)
        ended_s = time.monotonic()
        cpu_share = (time.process_time() - cpu_s) / max(ended_s - begins_s, 1e-3)
        unsent = self._settle(time.monotonic() + (min(grace_s, 2.0) if self.stopping else grace_s), goes_on=goes_on)
        played_s = ended_s - begins_s if cut_short else segment.duration_s
        return {
            "name": segment.name,
            "rate_per_s": segment.rate_per_s,
            "duration_s": played_s,
            "due": handed,
            "unsent": unsent,
            "cpu_share": cpu_share,
            "in_flight_max": self.in_flight_max,
            "cut_short": cut_short,
            **summarise(self.samples, begins_s, played_s),
        }

    def _is_over(self, visit: Visit, step: int) -> bool:
        """Whether the visit failed, or missed a request that the last segment did not send."""
        state = self.errands.get(visit.number)
        if state is None:
            return True
        over = state.over or not (state.busy or state.early or state.turn == step)
        if over:
            self.left(visit.number)
        return over

    def _settle(self, until_s: float, *, goes_on: bool) -> int:
        """Waits for responses. Returns how many requests were never sent although connections were free.

        Requests that were not sent because every connection waited for a response count as unanswered by the platform.
        """
        # Even with no time left, free connections first take the requests that were handed out last.
        gevent.sleep(0)
        while (self.in_flight or not self.ready.empty()) and time.monotonic() < until_s:
            gevent.sleep(_POLL_S)
        left: list[tuple[float, JourneyRequest]] = []
        while not self.ready.empty():
            due_s, slot = self.ready.get()
            left.append((due_s, slot.visit.journey.asks[slot.step]))
        for state in () if goes_on else self.errands.values():
            left += [(due_s, state.asks[step]) for due_s, step in state.early]
            state.early.clear()
        if self.in_flight_max < self.users:
            return len(left)
        now_s = time.monotonic()
        self.samples += [Sample(ask, due_s, 0.0, now_s, SILENT, _HELD_BACK) for due_s, ask in left]
        return 0

    def errand(self, slot: Slot) -> VisitState:
        visit = slot.visit
        known = self.errands.get(visit.number)
        if known is None:
            known = self.errands[visit.number] = VisitState(
                self.people.memory(visit, self.rng, self.mark),
                client_address(visit.number, self.number),
                visit.journey.asks,
            )
        return known

    def left(self, visit: int) -> None:
        self.errands.pop(visit, None)


class Shopper(FastHttpUser):
    """One connection that sends requests for many shoppers."""

    abstract = True
    wait_time = locust.constant(0)
    network_timeout = 10.0
    connection_timeout = 2.0
    max_retries = 0
    max_redirects = 0
    shared: ClassVar[SharedState]

    def __init__(self, environment: Environment) -> None:
        super().__init__(environment)
        self.shared.users += 1
        self._send = Sender(self.client.client.clientpool, self.host or "").send

    @locust.task
    def serve(self) -> None:
        """Runs until the user is stopped. A loop costs less CPU than one Locust task per request."""
        shared = self.shared
        while True:
            due_s, slot = shared.ready.get()
            state = shared.errand(slot)
            if state.busy:
                # The user that sends this visit's current request also sends this one afterwards.
                state.early.append((due_s, slot.step))
                continue
            state.busy = True
            self.ask(slot, state, slot.step, (due_s, due_s))
            while state.early:
                free_s = time.monotonic()
                due_s, step = state.early.popleft()
                self.ask(slot, state, step, (due_s, max(due_s, free_s)))
            state.busy = False

    def ask(self, slot: Slot, state: VisitState, step: int, when_s: tuple[float, float]) -> None:
        """Sends one request of a visit. After a failed one the visit is over and its remaining requests are abandoned.

        ``when_s``: when the request was due, and the earliest time it could be sent, after the previous response.
        """
        shared, asks = self.shared, slot.visit.journey.asks
        ask = asks[step]
        # If a stall skipped a request, this one may lack a value from its response.
        if state.over or step != state.turn:
            state.over = True
            shared.samples.append(Sample(ask, when_s[0], 0.0, when_s[0], ABANDONED))
        else:
            state.over = not self._answered(ask, slot, state, when_s)
        state.turn = step + 1
        if state.turn == len(asks):
            shared.left(slot.visit.number)

    def _answered(self, ask: JourneyRequest, slot: Slot, state: VisitState, when_s: tuple[float, float]) -> bool:
        shared, (due_s, free_s) = self.shared, when_s
        shared.in_flight += 1
        shared.in_flight_max = max(shared.in_flight_max, shared.in_flight)
        content, problem = b"", None
        try:
            headers = self._headers(ask, slot, state)
            target, body = self._target(ask, state, headers)
            sent_s = time.monotonic()
            try:
                status, content = self._send(ask.method, target, headers, body)
            except FAILURES as error:
                status, problem = SILENT, error
            done_s = time.monotonic()
        finally:
            shared.in_flight -= 1
        reason = f"no answer: {type(problem).__name__}" if problem else ""
        # If all connections wait for responses, the platform causes the delay, not the generator.
        late_s = 0.0 if shared.in_flight + 1 >= shared.users else sent_s - free_s
        shared.samples.append(Sample(ask, due_s, late_s, done_s, status, reason))
        good = status in ask.good
        if shared.shown:
            self.environment.events.request.fire(
                request_type=ask.method,
                name=ask.name,
                response_time=(done_s - due_s) * 1000,
                response_length=len(content),
                exception=None if good else problem or RuntimeError(f"status {status}"),
                context={},
            )
        return good and (not ask.keeps or self._learned(ask, content, state))

    def _learned(self, ask: JourneyRequest, content: bytes, state: VisitState) -> bool:
        try:
            document = json.loads(content)
            state.memory |= {name: _found(document, place) for name, place in ask.keeps.items()}
        except (ValueError, KeyError, TypeError):
            return False
        return True

    def _headers(self, ask: JourneyRequest, slot: Slot, state: VisitState) -> dict[str, str]:
        if ask.uploads:
            return {"Content-Type": "image/png"}
        headers = {"X-Forwarded-For": state.address}
        if slot.visit.customer >= 0:
            headers["Authorization"] = f"Bearer {self._token(slot.visit.customer, state)}"
        if ask.body is not None:
            headers["Content-Type"] = "application/json"
        if ask.headers:
            headers |= {name: value.format_map(state.memory) for name, value in ask.headers.items()}
        return headers

    def _target(self, ask: JourneyRequest, state: VisitState, headers: dict[str, str]) -> tuple[str, bytes]:
        path = ask.path.format_map(state.memory)
        if ask.uploads:
            scheme, _, rest = path.partition("://")
            host, slash, below = rest.partition("/")
            headers["Host"] = host  # part of the signature, so it must not change even if the address does
            return f"{scheme}://{self.shared.people.storage.get(host, host)}{slash}{below}", ask.uploads
        if ask.body is None:
            return path, ask.text.format_map(state.memory).encode()
        filled = {k: v.format_map(state.memory) if isinstance(v, str) else v for k, v in ask.body.items()}
        return path, json.dumps(filled).encode()

    def _token(self, customer: int, state: VisitState) -> str:
        """The customer's token, renewed before it expires. The login request is not part of the schedule."""
        shared = self.shared
        held = shared.tokens[customer % len(shared.tokens)]
        if time.monotonic() - held.taken_s > _SIGN_IN_AGAIN_S:
            held.taken_s = time.monotonic()
            body = json.dumps({"email": state.memory["email"], "password": state.memory["password"]}).encode()
            headers = {"X-Forwarded-For": state.address, "Content-Type": "application/json"}
            try:
                answer = self._send("POST", _LOGIN, headers, body)
                held.value = json.loads(answer.body)["access_token"]
            except (*FAILURES, KeyError, TypeError):
                pass  # use the old token; if it is refused, that shows in the results
        return held.value


def _found(document: Any, place: str) -> Any:
    for part in place.split("."):
        document = document[part]
    return document
