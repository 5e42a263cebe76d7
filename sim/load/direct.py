"""Load on a single server at a fixed rate over a fixed number of connections, like the usual benchmark tools.

Each connection has its own thread. All threads share this interpreter, so the rates are low; the report includes how
much of a core the generator used.
"""

from __future__ import annotations

import random
import threading
import time
from collections import deque
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field, replace

from sim.clock import Clock
from sim.errors import RigError, SimError
from sim.load.child_process import raise_priority
from sim.load.open_loop import Segment, due_times_s
from sim.load.request import JourneyRequest
from sim.load.samples import SILENT, LoadReport, Sample, merge_reports, summarise
from sim.load.timed_actions import TimedAction, interleaved, run_actions
from sim.support.waiting import poll

_GRACE_S = 12.0
"""How long after a segment's end an operation may still begin, and how long the last may then take."""
_POLL_S = 0.02
_WATCH_INTERVAL_S = 0.2
_GOOD = 200

Worker = Callable[[int], str]
"""Performs operation number n over its own connection and returns the kind of operation. Raises SimError."""


@dataclass(slots=True)
class _Run:
    begins_s: float
    gives_up_s: float
    due_s: Sequence[float]
    waiting: deque[int]
    samples: list[tuple[int, Sample]] = field(default_factory=list)
    cpu_s: list[float] = field(default_factory=list)
    failures: list[str] = field(default_factory=list)
    in_flight: set[int] = field(default_factory=set)
    most_in_flight: int = 0
    stop: threading.Event = field(default_factory=threading.Event)


@dataclass(frozen=True, slots=True)
class DirectLoad:
    """``workers``: one per connection. For ``modelled`` servers only one is used, in this thread.

    ``arrived_s``, filled by other code: when operation n reached its receiver. Latency then counts to that time, and an
    operation that never arrives is an error.
    """

    workers: Sequence[Worker]
    clock: Clock
    rng: random.Random
    modelled: bool = False
    name: str = "threads"
    arrived_s: Mapping[int, float] | None = None
    grace_s: float = _GRACE_S
    operation_timeout_s: float = _GRACE_S
    failed_kind: Callable[[int], str] = lambda _number: "failed"
    """The kind of operation n, if it fails."""
    reports_on_interrupt: bool = False
    """Ctrl-C only cuts the segment short."""

    def play(
        self, segment: Segment, actions: Sequence[TimedAction] = (), until: Callable[[], bool] = lambda: False
    ) -> LoadReport:
        """Runs one segment, or its part before ``until`` says so. Raises RigError when the generator failed."""
        due = due_times_s(segment, self.rng)
        begins_s = self.clock.now_s()
        run = _Run(begins_s, begins_s + segment.duration_s + self.grace_s, due, deque(range(len(due))))
        if self.modelled:
            interleaved(due, lambda number: self._one(self.workers[0], run, number), actions, self.clock, run.begins_s)
            run.waiting.clear()
        elif (stopped_s := self._beside(run, actions, until)) is not None:
            segment = replace(segment, duration_s=min(segment.duration_s, stopped_s - begins_s))
        ends_s = run.begins_s + segment.duration_s
        self.clock.sleep_s(ends_s - self.clock.now_s())
        samples = [sample for _, sample in run.samples] if self.arrived_s is None else self._arrivals(run, ends_s)
        part = {
            "name": segment.name,
            "rate_per_s": segment.rate_per_s,
            "duration_s": segment.duration_s,
            "due": len(samples) if run.stop.is_set() else len(due),
            "unsent": len(run.waiting),
            "cpu_share": sum(run.cpu_s) / segment.duration_s,
            "in_flight_max": run.most_in_flight,
            "cut_short": run.stop.is_set(),
            **summarise(samples, run.begins_s, segment.duration_s),
        }
        return merge_reports([part], run.begins_s)

    def _arrivals(self, run: _Run, ends_s: float) -> list[Sample]:
        """Extends each successful sample to its arrival, after waiting a while for late ones."""
        arrived_s = self.arrived_s or {}
        poll(
            lambda: all(number in arrived_s for number, sample in run.samples if _good(sample)),
            self.clock,
            deadline_s=ends_s + _GRACE_S - self.clock.now_s(),
            poll_s=_POLL_S,
        )
        return [
            sample
            if not _good(sample)
            else sample._replace(done_s=arrived_s[number])
            if number in arrived_s
            else sample._replace(status=SILENT, reason="never arrived")
            for number, sample in run.samples
        ]

    def _beside(self, run: _Run, actions: Sequence[TimedAction], until: Callable[[], bool]) -> float | None:
        """Returns when it was cut short; None if it was not."""
        threads = [threading.Thread(target=self._serve, args=(worker, run), daemon=True) for worker in self.workers]
        ends_s = run.gives_up_s + self.operation_timeout_s
        stopped_s = None
        try:
            for thread in threads:
                thread.start()
            run_actions(actions, self.clock, run.begins_s)
            if self._watch(threads, until, ends_s):
                stopped_s = self._stop(run)
        except BaseException as error:
            stopped_s = self._stop(run)
            if not (self.reports_on_interrupt and isinstance(error, KeyboardInterrupt)):
                raise
        for thread in filter(threading.Thread.is_alive, threads):
            thread.join(max(0.1, ends_s - self.clock.now_s()))
        if run.failures or any(thread.is_alive() for thread in threads):
            self._stop(run)
            raise RigError(f"The load generator failed: {(run.failures or ['it did not end in time'])[0]}.")
        return stopped_s

    def _watch(self, threads: Sequence[threading.Thread], until: Callable[[], bool], ends_s: float) -> bool:
        """Waits for the threads. Returns whether ``until`` has ended that."""
        asks_s = self.clock.now_s() + _WATCH_INTERVAL_S
        for thread in threads:
            while thread.is_alive() and self.clock.now_s() < ends_s:
                thread.join(max(0.0, asks_s - self.clock.now_s()))
                if self.clock.now_s() >= asks_s:
                    if until():
                        return True
                    asks_s = self.clock.now_s() + _WATCH_INTERVAL_S
        return False

    def _stop(self, run: _Run) -> float:
        run.waiting.clear()
        run.stop.set()
        return self.clock.now_s()

    def _serve(self, worker: Worker, run: _Run) -> None:
        raise_priority()
        began_cpu_s = time.thread_time()
        try:
            while True:
                try:
                    number = run.waiting.popleft()
                except IndexError:
                    return
                self._one(worker, run, number)
        except Exception as error:  # noqa: BLE001 - any error that ends a thread must be reported
            run.failures.append(f"{type(error).__name__}: {error}")
        finally:
            run.cpu_s.append(time.thread_time() - began_cpu_s)

    def _one(self, worker: Worker, run: _Run, number: int) -> None:
        due_s = run.begins_s + run.due_s[number]
        early_s = due_s - self.clock.now_s()
        if self.modelled:
            self.clock.sleep_s(early_s)
        elif run.stop.wait(max(0.0, early_s)):
            return
        sent_s = self.clock.now_s()
        # If the connection was still busy when this was due, the server caused the delay, not the generator.
        late_s = max(0.0, sent_s - due_s) if early_s > 0 else 0.0
        if sent_s > run.gives_up_s:
            kind, status, reason = (
                "",
                SILENT,
                f"still waiting for a connection {self.grace_s:g} s after the load had ended",
            )
        else:
            run.in_flight.add(number)
            run.most_in_flight = max(run.most_in_flight, len(run.in_flight))
            kind, status, reason = _perform(worker, number)
            run.in_flight.remove(number)
        kind = kind if status == _GOOD else self.failed_kind(number)
        run.samples.append(
            (number, Sample(JourneyRequest(kind, "", ""), due_s, late_s, self.clock.now_s(), status, reason))
        )


def _perform(worker: Worker, number: int) -> tuple[str, int, str]:
    """The operation's kind, its status, and why it failed."""
    try:
        return worker(number), _GOOD, ""
    except SimError as error:
        return "", SILENT, str(error.what)[:120]


def _good(sample: Sample) -> bool:
    return sample.status == _GOOD
