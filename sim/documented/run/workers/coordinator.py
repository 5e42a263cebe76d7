"""Coordinates one batch over several workers: starts their stacks one by one, and runs them in parallel.

Scenarios that tolerate load begin as soon as their stack is up. Those that need the whole machine run last, on one
stack, after the others have been removed.
"""

from __future__ import annotations

import shutil
import signal
import time
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import AbstractContextManager, contextmanager
from dataclasses import dataclass, field
from types import FrameType
from typing import Any

from sim.documented.checks.closing import counts
from sim.documented.containers.startup import Progress
from sim.documented.run.execution import Run, StackResult
from sim.documented.run.lanes import Step
from sim.documented.run.workers.distribution import Distribution, StackCondition
from sim.documented.run.workers.worker import Worker, drop_partial_line
from sim.errors import SimError
from sim.scenario import Scenario
from sim.verdict import Status

_GRACEFUL_INTERRUPTS = 2
"""How many interrupts ask a worker to stop; one more kills it."""


@dataclass(slots=True)
class Stop:
    """Counts the user's interrupts and passes each on to all workers."""

    workers: Sequence[Worker]
    times: int = 0

    def __bool__(self) -> bool:
        return self.times > 0

    def on_signal(self, _number: int, _frame: FrameType | None) -> None:
        self.times += 1
        for worker in self.workers:
            if self.times <= _GRACEFUL_INTERRUPTS:
                worker.interrupt()
            else:
                worker.kill()


@contextmanager
def interrupts_passed_on(workers: Sequence[Worker]) -> Iterator[Stop]:
    """Ctrl-C and SIGTERM interrupt the workers; KeyboardInterrupt is raised here after everything is cleaned up."""
    stop = Stop(workers)
    before = {number: signal.signal(number, stop.on_signal) for number in (signal.SIGINT, signal.SIGTERM)}
    try:
        yield stop
    finally:
        for number, handler in before.items():
            signal.signal(number, handler)
    if stop:
        raise KeyboardInterrupt


@dataclass(slots=True)
class Coordinator:
    """``show`` displays the start of a stack; ``say`` prints messages; ``keeps`` decides whether a stack stays up."""

    run: Run
    workers: Sequence[Worker]
    announce: Callable[[Scenario, str], None]
    show: Callable[[Worker], AbstractContextManager[Progress]]
    say: Callable[[str], None]
    keeps: Callable[[Status], bool]
    results: list[StackResult] = field(default_factory=list)
    """Empty unless the batch has begun; then of every stack that started, also after an interrupt."""
    durations: dict[str, float] = field(default_factory=dict)
    _begun: int = 0
    _results: dict[str, StackResult] = field(default_factory=dict)
    _unremoved: list[SimError] = field(default_factory=list)

    def run_all(self, steps: Sequence[Step], from_s: float = 0.0) -> None:
        """Runs everything; the history's times go on from ``from_s``. An interrupt is raised once there are results.

        Raises SimError when a stack does not start, or, at the end, when one could not be removed.
        """
        with interrupts_passed_on(self.workers) as stop:
            early = any(scenario.tolerates_load for step in steps for scenario in step)
            for worker in self.workers[:1] if early else self.workers:
                self._start(worker, stop)
            began_s = self.run.clock.now_s()
            self._run_scenarios(steps, stop, began_s - from_s)
            self.durations["scenarios_s"] = self.run.clock.now_s() - began_s
            started = [worker for worker in self.workers if worker.up is not None]
            self._collect_results(started)
            self.run.begin()
            self._merge_histories()
            self.results = [self._results[worker.stack] for worker in started]
            self._shut_down(started, interrupted=bool(stop))
        if self._unremoved:
            raise self._unremoved[0]

    def _start(self, worker: Worker, stop: Stop) -> None:
        """Stacks start one by one: in parallel they would take as long and miss their deadlines."""
        if worker.up is not None:
            return
        began_s = time.monotonic()
        try:
            with self.show(worker) as progress:
                worker.start(progress)
        except SimError:
            if stop:
                raise KeyboardInterrupt from None
            for other in self.workers:
                other.interrupt()  # a scenario that has begun there would hold up the error for minutes
            raise
        finally:
            self.durations["up_s"] = self.durations.get("up_s", 0.0) + time.monotonic() - began_s
        if stop:
            raise KeyboardInterrupt

    def _run_scenarios(self, steps: Sequence[Step], stop: Stop, origin_s: float) -> None:
        together = [step for step in steps if not step[0].exclusive]
        by_themselves = [step for step in steps if step[0].exclusive]
        try:
            fit, left = self._distribute(together, self.workers, stop, origin_s)
        except KeyboardInterrupt:
            if self._begun:
                return  # a later stack was starting; what has begun on the others is reported
            raise
        except SimError:
            # A run with a stack that cannot start has no report.
            for worker in self.workers:
                worker.assignment.history.unlink(missing_ok=True)
            raise
        left = (*left, *by_themselves)
        whole = [worker for worker in fit if not worker.group]
        if by_themselves and whole and not stop:
            others = [worker for worker in self.workers if worker is not whole[0]]
            self._collect_results(others)
            self._shut_down(others, interrupted=False)
            if self._unremoved:
                self._record_faults(by_themselves, f"the machine was not idle: {self._unremoved[0].what}", origin_s)
                return
            _, left = self._distribute(by_themselves, whole[:1], stop, origin_s)
        if not stop:
            self._record_faults(left, "no stack was left to run on", origin_s)

    def _distribute(
        self, steps: Sequence[Step], workers: Sequence[Worker], stop: Stop, origin_s: float
    ) -> tuple[tuple[Worker, ...], tuple[Step, ...]]:
        distribution = Distribution(origin_s, self._announce, self._retire, lambda: bool(stop), self._end_if_aside)
        return distribution.out(steps, workers, lambda worker: self._start(worker, stop))

    def _announce(self, scenario: Scenario, worker: Worker) -> None:
        self._begun += 1
        self.announce(scenario, worker.label)

    def _end_if_aside(self, worker: Worker) -> None:
        """A side stack that has done its work would only take CPU time from the others."""
        if worker.group and worker.up is not None and not self.keeps(Status.UNKNOWN):
            self._collect_results([worker])
            self._shut_down([worker], interrupted=False)

    def _retire(self, worker: Worker, condition: StackCondition) -> None:
        why = "its process is gone" if condition is StackCondition.GONE else "some of its servers did not recover"
        self.say(f"{worker.label} runs no more scenarios: {why}")

    def _record_faults(self, left: Sequence[Step], message: str, origin_s: float) -> None:
        if left:
            self.run.record_rig_fault(
                [one for step in left for one in step], message, self.run.clock.now_s() - origin_s
            )

    def _collect_results(self, workers: Sequence[Worker]) -> None:
        """Collects all workers' results in parallel, because judging a long history uses a whole core."""
        asked = [worker for worker in workers if worker.stack not in self._results]
        for worker, result in zip(asked, _at_once(lambda worker: worker.results(self.run), asked), strict=True):
            self._results[worker.stack] = result

    def _merge_histories(self) -> None:
        """Appends the workers' histories to the run's. Order matters only within a scenario."""
        with self.run.history.open("ab") as whole:
            for worker in self.workers:
                part = worker.assignment.history
                if part.exists():
                    drop_partial_line(part)
                    with part.open("rb") as lines:
                        shutil.copyfileobj(lines, whole)
                    part.unlink()

    def _shut_down(self, workers: Sequence[Worker], *, interrupted: bool) -> None:
        """Removes or keeps the stacks. Errors are raised after the report is written."""
        kept = [worker for worker in workers if not worker.dead and self._keep(worker, interrupted=interrupted)]
        going = [worker for worker in workers if not worker.dead and not worker.was_shut_down]
        errors = _at_once(lambda worker: _shut_down_error(worker, keep=worker in kept), going)
        self._unremoved += [error for error in errors if error is not None]
        for worker in kept:
            if worker in going:
                self.say(f"kept: {worker.label} (sim down --stack {worker.stack})")

    def _keep(self, worker: Worker, *, interrupted: bool) -> bool:
        results = self._results[worker.stack].results
        good = all(r.verdict is Status.PASS for r in results if counts(r, strict=self.run.strict))
        return self.keeps(Status.PASS if good and not interrupted else Status.UNKNOWN)


def _shut_down_error(worker: Worker, *, keep: bool) -> SimError | None:
    try:
        worker.shut_down(keep=keep)
    except SimError as error:
        return error
    return None


def _at_once(do: Callable[[Worker], Any], workers: Sequence[Worker]) -> list[Any]:
    with ThreadPoolExecutor(max(1, len(workers)), thread_name_prefix="worker") as pool:
        return list(pool.map(do, workers))
