"""Simulated loads, paced as in the drills, on a service with an outage from one known instant to another."""

from __future__ import annotations

import heapq
import itertools
import random
from collections.abc import Callable, Iterator
from dataclasses import dataclass

from sim.history import Observation, Outcome
from sim.load.pacing import Pacer, Progress
from tests.unit.samples.histories.drill_histories import seen

ENDS_S = 9.0
REDIAL_S = 0.01


@dataclass
class ManualClock:
    """A clock that only the test sets."""

    at_s: float = 0.0

    def now_s(self) -> float:
        return self.at_s

    def sleep_s(self, seconds: float) -> None:
        self.at_s += seconds


@dataclass(frozen=True)
class Away:
    """An outage. If the service ``hangs``, it answers waiting requests afterwards; otherwise it refuses requests."""

    from_s: float
    to_s: float
    hangs: bool


@dataclass(frozen=True)
class Service:
    """Answers in about ``usual_s``. ``stalls``: (start, duration) of short pauses.

    After the outage it answers the waiting requests in random order within ``backlog_s``.
    """

    away: Away
    usual_s: float
    rng: random.Random
    stalls: tuple[tuple[float, float], ...] = ()
    backlog_s: float = 0.0

    def answer(self, at_s: float) -> tuple[float, bool]:
        """When a request sent ``at_s`` is answered, and whether it succeeds."""
        done_s, good = self._answer(at_s)
        if good and at_s < self.away.to_s <= done_s:
            done_s += self.rng.uniform(0.0, self.backlog_s)
        return done_s, good

    def _answer(self, at_s: float) -> tuple[float, bool]:
        took_s = self.usual_s * self.rng.uniform(0.6, 1.4)
        begun_s = at_s
        for stall_s, for_s in self.stalls:
            if stall_s <= begun_s < stall_s + for_s:
                begun_s = stall_s + for_s
        # A request that the outage interrupts is answered afterwards, or fails.
        if begun_s + took_s <= self.away.from_s or begun_s >= self.away.to_s:
            return begun_s + took_s, True
        if self.away.hangs:
            return max(self.away.to_s, begun_s) + took_s, True
        return max(begun_s + 0.0005, self.away.from_s), False


Load = Callable[[Service], list[Observation]]


def _seen(op: str, due_s: float, sent_s: float, done_s: float, good: bool) -> Observation:
    outcome = Outcome.OK if good else Outcome.INDETERMINATE
    return seen(done_s, op, outcome=outcome, id=f"{sent_s}", intended_s=due_s, latency_s=done_s - sent_s)


def askers(op: str, rate_per_s: float, many: int, *, asleep: tuple[float, float] = (0.0, 0.0)) -> Load:
    """``many`` clients share one schedule, as probers do. While ``asleep``, the rig gets no CPU time."""

    def load(service: Service) -> list[Observation]:
        clock = ManualClock()
        pacer = Pacer(clock, rate_per_s, Progress(0.0))
        free = [0.0] * many
        failed: list[float] = []
        found: list[Observation] = []
        while clock.at_s < ENDS_S:
            while failed and failed[0] <= clock.at_s:
                now_s, clock.at_s = clock.at_s, heapq.heappop(failed)
                pacer.retry()
                clock.at_s = now_s
            due_s = pacer.due() if free[0] <= clock.at_s else None
            if due_s is None:
                soonest_s = max(free[0], clock.at_s + max(pacer.wait_s(), 0.0))
                clock.at_s = min([soonest_s, *failed[:1]])
                clock.at_s = _awake(clock.at_s, asleep)
                continue
            sent_s = clock.at_s
            done_s, good = service.answer(sent_s)
            done_s = _awake(done_s, asleep)
            heapq.heapreplace(free, done_s)
            if not good:
                heapq.heappush(failed, done_s)
            found.append(_seen(op, due_s, sent_s, done_s, good))
        return found

    return load


def writers(op: str, rate_per_s: float, many: int, *, asleep: tuple[float, float] = (0.0, 0.0)) -> Load:
    """``many`` clients, each with a schedule of its own."""

    def load(service: Service) -> list[Observation]:
        return [o for writer in range(many) for o in write(service, writer)]

    def write(service: Service, writer: int) -> Iterator[Observation]:
        clock = ManualClock()
        pacer = Pacer(clock, rate_per_s / many, Progress(0.0), writer / rate_per_s)
        while clock.at_s < ENDS_S:
            due_s = pacer.due()
            if due_s is None:
                clock.at_s = _awake(clock.at_s + pacer.wait_s(), asleep)
                continue
            sent_s = clock.at_s
            done_s, good = service.answer(sent_s)
            clock.at_s = _awake(done_s, asleep)
            yield _seen(op, due_s, sent_s, clock.at_s, good)
            if not good:
                pacer.retry()

    return load


def pipeline(op: str, rate_per_s: float) -> Load:
    """Sends each message when it is due, however many are unanswered. Without a connection it keeps reconnecting."""

    def load(service: Service) -> list[Observation]:
        found: list[Observation] = []
        free_s = 0.0
        for number in itertools.count():
            due_s = number / rate_per_s
            if max(due_s, free_s) >= ENDS_S:
                return found
            if due_s < free_s - 1.0:
                continue  # too late to be sent at all
            sent_s = max(due_s, free_s)
            done_s, good = service.answer(sent_s)
            if not good and done_s > sent_s + 0.001:
                found.append(_seen(op, due_s, sent_s, done_s, good=False))  # sent before the connection broke
                continue
            at_s = sent_s
            while not good:
                at_s += REDIAL_S
                done_s, good = service.answer(at_s)
            free_s = at_s
            found.append(_seen(op, due_s, sent_s, done_s, good))
        raise AssertionError

    return load


def _awake(at_s: float, asleep: tuple[float, float]) -> float:
    return asleep[1] if asleep[0] <= at_s < asleep[1] else at_s
