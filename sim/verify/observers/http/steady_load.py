"""GET requests at a fixed rate, however slowly they are answered."""

from __future__ import annotations

import threading
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field, replace

from sim.cluster.probing.http_clients import HttpClient, RequestOutcome, answers_of
from sim.errors import RigError, SimError
from sim.history import Outcome
from sim.verify.cluster.deployed import Deployed
from sim.verify.observers.http.http_requests import MAX_CLIENTS, behind_ingress, client_of, outcome_of_answer
from sim.verify.observers.http.request_paths import ServicePath

_TIMEOUT_S = 5.0
_MAX_DURATION_S = 600.0
_JOIN_TIMEOUT_S = 10.0


@dataclass(slots=True)
class SteadyLoad:
    rate_per_s: float
    answers: list[RequestOutcome] = field(default_factory=list)
    failure: SimError | None = None

    def sent_since(self, since_s: float) -> list[RequestOutcome]:
        """Those that have ended, in the order in which they were sent. Raises RigError if the load has stopped."""
        if self.failure:
            raise RigError("sim's load has stopped.", evidence=self.failure.what)
        answers = (answer for answer in self.answers.copy() if answer.sent_s >= since_s)
        return sorted(answers, key=lambda answer: answer.sent_s)

    def is_served(self, since_s: float) -> bool:
        """Whether the latest second's worth of answers to the requests since that time are all good."""
        wanted = max(2, round(self.rate_per_s))
        ended = sorted(self.sent_since(since_s), key=lambda answer: answer.sent_s + answer.latency_s)[-wanted:]
        return len(ended) == wanted and not any(map(has_failed, ended))


def has_failed(answer: RequestOutcome) -> bool:
    return outcome_of_answer(answer) is Outcome.FAILED


@contextmanager
def steady_load(platform: Deployed, routes: Sequence[ServicePath], rate_per_s: float) -> Iterator[SteadyLoad]:
    """Divides the rate among the routes. Each request has a new connection, and ends before its client's next."""
    count = min(MAX_CLIENTS, max(len(routes), round(rate_per_s * _TIMEOUT_S)))
    every_s = count / rate_per_s
    clients: list[HttpClient] = []
    for number in range(count):
        client = client_of(platform, [routes[number % len(routes)]])
        timing = replace(client, every_s=every_s, after_s=number / rate_per_s, timeout_s=min(_TIMEOUT_S, every_s))
        clients.append(replace(timing, count=int(_MAX_DURATION_S / every_s)))
    load, stop = SteadyLoad(rate_per_s), threading.Event()

    def send() -> None:
        try:
            for answer in answers_of(platform.relay, behind_ingress(clients, platform), platform.recorder.clock, stop):
                load.answers.append(answer)
        except SimError as error:
            load.failure = error

    thread = threading.Thread(target=send, name="steady load", daemon=True)
    thread.start()
    try:
        yield load
    finally:
        stop.set()
        thread.join(_JOIN_TIMEOUT_S)
