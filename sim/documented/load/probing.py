"""Sends the same requests at a steady rate, each kind from its own threads, to see which services still answer.

The load is open-loop as long as there are free threads: while one waits for a response, another sends the next request.
"""

from __future__ import annotations

import threading
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass

from sim.checks.operations import CALL, LOAD
from sim.errors import RigError
from sim.history import Outcome
from sim.load.pacing import Pacer, Progress
from sim.scenario import ScenarioContext
from sim.servers.protocols.http_protocol import HttpReply

_LONGEST_SLEEP_S = 0.05
_STOP_TIMEOUT_S = 30.0


@dataclass(frozen=True, slots=True)
class RepeatedRequest:
    """A request sent ``rate_per_s`` times a second; up to ``askers`` of them may wait for a response.

    ``insists``: a failed request is repeated at once, faster than the rate.
    """

    ask: Callable[[], HttpReply]
    rate_per_s: float
    askers: int = 1
    insists: bool = False


@contextmanager
def probing(context: ScenarioContext, questions: Mapping[str, RepeatedRequest]) -> Iterator[Mapping[str, Progress]]:
    """Sends every kind of request until the block ends. Yields the progress of each."""
    probes = {kind: _Probe(context, kind, question) for kind, question in questions.items()}
    threads = [thread for probe in probes.values() for thread in probe.start()]
    try:
        yield {kind: probe.progress for kind, probe in probes.items()}
    finally:
        for probe in probes.values():
            probe.progress.stop.set()
        for thread in threads:
            thread.join(_STOP_TIMEOUT_S)
        if any(thread.is_alive() for thread in threads):
            raise RigError(f"A prober did not stop within {_STOP_TIMEOUT_S:g} s.")
        for probe in probes.values():
            probe.tell_end()


class _Probe:
    """One kind of request and its threads."""

    def __init__(self, context: ScenarioContext, kind: str, question: RepeatedRequest) -> None:
        self.progress = Progress(context.clock.now_s())
        self._context = context
        self._kind = kind
        self._question = question
        self._beats = Pacer(context.clock, question.rate_per_s, self.progress)
        self._lock = threading.Lock()

    def start(self) -> list[threading.Thread]:
        threads = [
            threading.Thread(target=self._ask, name=f"probe {self._kind} {number}", daemon=True)
            for number in range(self._question.askers)
        ]
        for thread in threads:
            thread.start()
        return threads

    def tell_end(self) -> None:
        progress = self.progress
        self._context.record(
            LOAD,
            self._kind,
            Outcome.FAILED if progress.failure else Outcome.OK,
            actor="prober",
            of=CALL,
            attempted=progress.attempted,
            skipped=progress.skipped,
            rate_per_s=self._question.rate_per_s,
            message=progress.failure,
        )

    def _ask(self) -> None:
        clock = self._context.clock
        try:
            while not self.progress.stop.is_set():
                with self._lock:
                    due_s, wait_s = self._beats.due(), self._beats.wait_s()
                    if due_s is not None:
                        self.progress.attempted += 1
                if due_s is None:
                    clock.sleep_s(min(wait_s, _LONGEST_SLEEP_S))
                elif not self._ask_once(due_s) and self._question.insists:
                    with self._lock:
                        self._beats.retry()
        except Exception as error:  # noqa: BLE001 - any error that ends a prober must be in the history
            self.progress.failure = f"{type(error).__name__}: {error}"

    def _ask_once(self, due_s: float) -> bool:
        """Sends one request. Returns whether the response was successful."""
        context = self._context
        sent_s = context.clock.now_s()
        reply = self._question.ask()
        now_s = context.clock.now_s()
        context.record_at(
            now_s,
            CALL,
            self._kind,
            reply.outcome if reply.answered else Outcome.INDETERMINATE,
            actor="prober",
            status=reply.status,
            latency_s=round(now_s - sent_s, 6),
            intended_s=round(due_s - context.origin_s, 6),
            message=reply.message,
        )
        if reply.accepted:
            self.progress.confirmed_sent_s.append(sent_s)
        return reply.accepted
