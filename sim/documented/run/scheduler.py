"""Executes the batches of a run, one after another, and collects what its one report needs.

A batch with one stack runs in this process, where the user can follow it. With several, each has a worker process.
"""

from __future__ import annotations

import time
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field, replace
from datetime import UTC, datetime

from sim.documented.backends.interface import NewStack, StackRequest
from sim.documented.checks.closing import verdict_of
from sim.documented.containers.startup import Progress
from sim.documented.record import Record
from sim.documented.report.write import PAGE_FILE
from sim.documented.run.batches import Batch
from sim.documented.run.execution import Output, Run, StackResult
from sim.documented.run.verdict_feed import VerdictFeed
from sim.documented.run.workers.coordinator import Coordinator
from sim.documented.run.workers.messages import Assignment
from sim.documented.run.workers.worker import Worker, workers
from sim.errors import SimError
from sim.scenario import Scenario
from sim.support.wording import counted


@dataclass(slots=True)
class Scheduler:
    """``worker`` is the module that a worker process runs; it knows the table of scenarios."""

    run: Run
    output: Output
    verdicts: VerdictFeed
    worker: str = ""
    _results: list[StackResult] = field(default_factory=list)
    _durations_s: Counter[str] = field(default_factory=Counter)
    _started_at: datetime | None = None
    _not_run: list[tuple[Sequence[Scenario], str]] = field(default_factory=list)
    _announced: int = 0
    _ended_by: KeyboardInterrupt | Exception | None = None

    def execute(self, batches: Sequence[Batch]) -> None:
        """An interrupt or an error ends this, and is raised by :meth:`report`."""
        if not batches:
            return
        names = _stack_names(batches)
        for number, batch in enumerate(batches):
            before, announced = len(self._results), self._announced
            if len(batches) > 1:
                self.output.say(f"batch {number + 1} of {len(batches)}: {_described(batch, self.run)}")
            try:
                self._execute(batch, [next(names) for _ in batch.stacks])
            except KeyboardInterrupt as interrupt:
                self._ended_by = interrupt
                return
            except Exception as error:  # noqa: BLE001 - a mistake of sim's must not cost the earlier batches their report
                started = len(self._results) > before
                if not started:
                    self._not_run.append((batch.scenarios, str(error)))
                if started or batch.main or not isinstance(error, SimError):
                    self._not_run += [(later.scenarios, str(error)) for later in batches[number + 1 :]]
                    self._ended_by = error
                    return
                self.output.say(f"That {batch.place.backend.noun} did not start, so its scenarios are UNKNOWN: {error}")
            self._announced = announced + len(batch.scenarios)

    def report(self) -> Record:
        """Write the report if any stack has started. Then raises what ended the run early."""
        ended_by = self._ended_by
        if ended_by is not None and not self._results:
            raise ended_by
        if not self._results:  # a shard without a part of the main batch
            self.run.begin()
            self.run.history.touch()
        for scenarios, message in self._not_run:
            self.run.record_rig_fault(scenarios, message, self._durations_s["scenarios_s"])
        durations = {phase: round(float(spent_s), 3) for phase, spent_s in self._durations_s.items()}
        interrupted = isinstance(ended_by, KeyboardInterrupt)
        record = self.run.report(
            self._results, self._started_at or datetime.now(UTC), durations, interrupted=interrupted
        )
        self.verdicts.reconcile(record.scenarios, ended_early=ended_by is not None)
        if isinstance(ended_by, Exception):
            self.output.say(f"Report of the scenarios that ran before: {self.run.directory / PAGE_FILE}")
        if ended_by is not None:
            raise ended_by
        return record

    def _execute(self, batch: Batch, names: Sequence[str]) -> None:
        place, backend = batch.place, batch.place.backend
        run = replace(
            self.run,
            environment=place.options.environment,
            runtime=backend.runtime,
            resets=place.running is None,
            conclude=self.verdicts.conclude,
        )
        if place.running is not None:
            with backend.attach(place.running) as stack:
                self._observe(run, batch, NewStack(stack))
            return
        with self._timed("images_s"):
            plans = [stack.plan for stack in batch.stacks]
            images = backend.prepare(place.file, batch.stacks[-1].options, plans, self.output.say)
        keep_on_failure = batch.keep.policy != "never"
        requests = [
            StackRequest(
                place.file, replace(stack.options, name=name), stack.plan, images, run.clock, run.seed, keep_on_failure
            )
            for stack, name in zip(batch.stacks, names, strict=True)
        ]
        if len(requests) > 1:
            self._in_workers(run, batch, requests)
            return
        began_s = time.monotonic()
        with backend.start(requests[0], self.output.startup, self.output.say) as new:
            self._add({"up_s": time.monotonic() - began_s})
            self._observe(run, batch, new)

    def _observe(self, run: Run, batch: Batch, new: NewStack) -> None:
        self._started_at = self._started_at or datetime.now(UTC)
        result, spent, interrupt = run.observe(new.stack, batch.steps, self._announce, self._durations_s["scenarios_s"])
        self._results.append(result)
        self._add(spent)
        if interrupt is not None:
            raise interrupt
        new.keep = batch.keep.after(verdict_of(result.results, strict=run.strict))
        if new.keep:
            self.output.say(f"kept: {batch.place.backend.noun} {result.stack} (sim down --stack {result.stack})")

    def _in_workers(self, run: Run, batch: Batch, requests: Sequence[StackRequest]) -> None:
        @contextmanager
        def show(worker: Worker) -> Iterator[Progress]:
            plan = worker.assignment.request.planned
            part = f", {len(plan.servers)} servers for {worker.group}/*" if worker.group else ""
            self.output.say(f"{worker.label} of {len(requests)}: {worker.stack}{part}")
            with self.output.startup(tuple(server.name for server in plan.servers)) as progress:
                yield progress

        folder, backend = run.directory.resolve(), batch.place.backend
        assignments = [
            Assignment(number, backend, request, folder / f"history-{number}.jsonl", stack.group)
            for number, (request, stack) in enumerate(zip(requests, batch.stacks, strict=True), start=1)
        ]
        self._started_at = self._started_at or datetime.now(UTC)
        with workers(self.worker, assignments, self.verdicts.conclude) as opened:
            coordinator = Coordinator(run, opened, self._announce, show, self.output.say, batch.keep.after)
            try:
                coordinator.run_all(batch.steps, self._durations_s["scenarios_s"])
            finally:
                self._results += coordinator.results
                self._add(coordinator.durations)

    def _announce(self, scenario: Scenario, stack: str = "") -> None:
        self._announced += 1
        self.verdicts.begin(scenario.name)
        self.output.announce(scenario, self._announced, len(self.run.scenarios), stack)

    def _add(self, spent: Mapping[str, float]) -> None:
        self._durations_s.update(spent)

    @contextmanager
    def _timed(self, phase: str) -> Iterator[None]:
        began_s = time.monotonic()
        yield
        self._add({phase: time.monotonic() - began_s})


def _stack_names(batches: Sequence[Batch]) -> Iterator[str]:
    stem, count = batches[0].place.backend.new_name(), sum(len(batch.stacks) for batch in batches)
    return iter([stem] if count == 1 else [f"{stem}-{number}" for number in range(1, count + 1)])


def _described(batch: Batch, run: Run) -> str:
    count, environment = len(batch.scenarios), batch.place.options.environment
    groups = ", ".join(dict.fromkeys(scenario.group for scenario in batch.scenarios))
    where = "" if batch.main else f" of {groups} on a separate {batch.place.backend.noun}"
    if environment != run.environment:
        where += f" in {environment}"
    return counted(count, "scenario") + where
