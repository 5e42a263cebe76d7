"""HTTP clients in the relay's pod. Their requests take the way of any pod's, and nothing of sim's is on it."""

from __future__ import annotations

import json
import math
import threading
from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import asdict, dataclass

from sim.clock import Clock
from sim.cluster.probing.relay import Relay
from sim.errors import RigError

_ATTEMPTS = 3


@dataclass(frozen=True, slots=True)
class HttpClient:
    """One client's series of requests.

    It sends ``count`` requests, going round ``requests`` (a Host header and a path), one at a time.
    """

    address: str
    port: int
    requests: Sequence[tuple[str, str]]
    count: int
    every_s: float = 0.0
    after_s: float = 0.0
    keeps_alive: bool = False
    timeout_s: float = 5.0
    https_hosts: Sequence[str] = ()
    """Their requests say that an Ingress has ended TLS."""


@dataclass(frozen=True, slots=True)
class RequestOutcome:
    """The outcome of one request.

    ``client`` and ``request`` are indexes. ``failure``: refused, cut, timeout, unreachable or not HTTP.
    ``kept_alive``: its connection had been used before. ``retried``: the server had closed that one, so the request
    was sent again on a new one, as every HTTP client does.
    """

    client: int
    request: int
    sent_s: float
    latency_s: float
    status: int
    failure: str
    kept_alive: bool
    retried: bool


def answers_of(
    relay: Relay, clients: Sequence[HttpClient], clock: Clock, stop: threading.Event
) -> Iterator[RequestOutcome]:
    """Yields the answers as they come, with times on ``clock``, until all are sent or ``stop``.

    Raises RigError when the relay fails.
    """
    ahead_s = math.inf
    with relay.line() as line, suppress(OSError, ValueError), line.makefile("rb") as reports:
        line.sendall(b"get\n" + json.dumps(list(map(asdict, clients))).encode() + b"\n")
        for report in map(json.loads, reports):
            ahead_s = min(ahead_s, clock.now_s() - report["now_s"])  # the quickest report compares the clocks best
            yield from (
                RequestOutcome(**answer | {"sent_s": answer["sent_s"] + ahead_s}) for answer in report["answers"]
            )
            if report["done"] or stop.is_set():
                return
    raise RigError("sim's relay has stopped sending requests.", next_step="run it again")


def all_answers(relay: Relay, clients: Sequence[HttpClient], clock: Clock) -> list[RequestOutcome]:
    """Sends all requests, and returns their answers. Raises RigError."""
    for _ in range(_ATTEMPTS - 1 if clients else 0):
        with suppress(RigError):
            return list(answers_of(relay, clients, clock, threading.Event()))
        relay.find_pod()
    return list(answers_of(relay, clients, clock, threading.Event())) if clients else []
