"""Executes the batches of a run, one after another, and collects what its one report needs.

A batch with one stack runs in this process, where the user can follow it. With several, each has a worker process.
"""

from __future__ import annotations

import time
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, field, replace
from datetime import UTC, datetime

from sim.documented.backends.interface import NewStack, StackRequest
from sim.documented.checks.closing import verdict_of
from sim.documented.containers.startup import Progress
from sim.documented.record import Record
from sim.documented.report.write import PAGE_FILE
from sim.documented.run.batches import Batch
from sim.documented.run.execution import Output, Run, StackResult
from sim.documented.run.own_starts import failing_for_users_services
from sim.documented.run.verdict_feed import VerdictFeed
from sim.documented.run.workers.coordinator import Coordinator
from sim.documented.run.workers.messages import Assignment
from sim.documented.run.workers.worker import Worker, workers
from sim.errors import SimError
from sim.scenario import Scenario
from sim.support.wording import counted


@dataclass(slots=True)
class Scheduler:
    """Runs batches, then reports. ``worker`` is the module that a worker process runs; it knows the scenarios."""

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
        """Runs the batches in order. An interrupt or an error ends it early, and :meth:`report` raises that."""
        if not batches:
            return
        stack_names = _stack_names(batches)
        for index, batch in enumerate(batches):
            results_before, announced_before = len(self._results), self._announced
            if len(batches) > 1:
                self.output.say(f"batch {index + 1} of {len(batches)}: {_describe(batch, self.run)}")
            try:
                self._execute(batch, [next(stack_names) for _ in batch.stacks])
            except KeyboardInterrupt as interrupt:
                self._ended_by = interrupt
            except Exception as error:  # noqa: BLE001 - a mistake of sim's must not cost the earlier batches their report
                has_started = len(self._results) > results_before
                self._handle_failure(error, batch, batches[index + 1 :], has_started=has_started)
            if self._ended_by is not None:
                return
            self._announced = announced_before + len(batch.scenarios)

    def _handle_failure(self, error: Exception, batch: Batch, later: Sequence[Batch], *, has_started: bool) -> None:
        """Notes the scenarios that cannot run now. The run goes on only after a separate stack that did not start."""
        if not has_started:
            self._not_run.append((batch.scenarios, str(error)))
        if has_started or batch.main or not isinstance(error, SimError):
            self._not_run += [(later_batch.scenarios, str(error)) for later_batch in later]
            self._ended_by = error
        else:
            self.output.say(f"That {batch.place.backend.noun} did not start, so its scenarios are UNKNOWN: {error}")

    def report(self) -> Record:
        """Writes the report if any stack has started. Then raises what ended the run early."""
        ended_by = self._ended_by
        if ended_by is not None and not self._results:
            raise ended_by
        if not self._results:  # a shard without a part of the main batch
            self.run.begin()
            self.run.history.touch()
        for scenarios, message in self._not_run:
            self.run.record_rig_fault(scenarios, message, self._durations_s["scenarios_s"])
        durations = {phase: round(float(spent_s), 3) for phase, spent_s in self._durations_s.items()}
        started_at = self._started_at or datetime.now(UTC)
        interrupted = isinstance(ended_by, KeyboardInterrupt)
        record = self.run.report(self._results, started_at, durations, interrupted=interrupted)
        self.verdicts.reconcile(record.scenarios, ended_early=ended_by is not None)
        if isinstance(ended_by, Exception):
            self.output.say(f"Report of the scenarios that ran before: {self.run.directory / PAGE_FILE}")
        if ended_by is not None:
            raise ended_by
        return record

    def _execute(self, batch: Batch, names: Sequence[str]) -> None:
        """Runs one batch: on the stack that is up, on a new one, or on several in workers."""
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
        requests = self._prepare_stacks(batch, names)
        if len(requests) > 1:
            self._run_in_workers(run, batch, requests)
            return
        began_s = time.monotonic()
        with ExitStack() as running:
            with failing_for_users_services(requests[0]):
                new = running.enter_context(backend.start(requests[0], self.output.startup, self.output.say))
            self._add_durations({"up_s": time.monotonic() - began_s})
            self._observe(run, batch, new)

    def _prepare_stacks(self, batch: Batch, names: Sequence[str]) -> list[StackRequest]:
        """Gets the images of the batch, and returns a request for each of its stacks."""
        place, clock, seed = batch.place, self.run.clock, self.run.seed
        began_s = time.monotonic()
        plans = [stack.plan for stack in batch.stacks]
        images = place.backend.prepare(place.file, batch.stacks[-1].options, plans, self.output.say)
        self._add_durations({"images_s": time.monotonic() - began_s})
        keep_on_failure = batch.keep.policy != "never"
        requests = []
        for stack, name in zip(batch.stacks, names, strict=True):
            options = replace(stack.options, name=name)
            requests.append(StackRequest(place.file, options, stack.plan, images, clock, seed, keep_on_failure))
        return requests

    def _observe(self, run: Run, batch: Batch, new: NewStack) -> None:
        """Runs the batch's scenarios in this process, and decides whether the stack is kept."""
        self._started_at = self._started_at or datetime.now(UTC)
        result, spent, interrupt = run.observe(new.stack, batch.steps, self._announce, self._durations_s["scenarios_s"])
        self._results.append(result)
        self._add_durations(spent)
        if interrupt is not None:
            raise interrupt
        new.keep = batch.keep.after(verdict_of(result.results, strict=run.strict))
        if new.keep:
            self.output.say(f"kept: {batch.place.backend.noun} {result.stack} (sim down --stack {result.stack})")

    def _run_in_workers(self, run: Run, batch: Batch, requests: Sequence[StackRequest]) -> None:
        """Runs the batch's scenarios with a worker process for each stack."""

        @contextmanager
        def show_startup(worker: Worker) -> Iterator[Progress]:
            plan = worker.assignment.request.planned
            part = f", {len(plan.servers)} servers for {worker.group}/*" if worker.group else ""
            self.output.say(f"{worker.label} of {len(requests)}: {worker.stack}{part}")
            with self.output.startup(tuple(server.name for server in plan.servers)) as progress:
                yield progress

        folder, backend = run.directory.resolve(), batch.place.backend
        assignments = []
        for number, (request, stack) in enumerate(zip(requests, batch.stacks, strict=True), start=1):
            history = folder / f"history-{number}.jsonl"
            assignments.append(Assignment(number, backend, request, history, stack.group, run.targets))
        self._started_at = self._started_at or datetime.now(UTC)
        with workers(self.worker, assignments, self.verdicts.conclude) as opened:
            coordinator = Coordinator(run, opened, self._announce, show_startup, self.output.say, batch.keep.after)
            try:
                coordinator.run_all(batch.steps, self._durations_s["scenarios_s"])
            finally:
                self._results += coordinator.results
                self._add_durations(coordinator.durations)

    def _announce(self, scenario: Scenario, stack: str = "") -> None:
        self._announced += 1
        self.verdicts.begin(scenario.name)
        self.output.announce(scenario, self._announced, len(self.run.scenarios), stack)

    def _add_durations(self, spent: Mapping[str, float]) -> None:
        self._durations_s.update(spent)


def _stack_names(batches: Sequence[Batch]) -> Iterator[str]:
    """Yields a name for each stack of the run, numbered if there are several."""
    stem = batches[0].place.backend.new_name()
    count = sum(len(batch.stacks) for batch in batches)
    if count == 1:
        return iter([stem])
    return (f"{stem}-{number}" for number in range(1, count + 1))


def _describe(batch: Batch, run: Run) -> str:
    text = counted(len(batch.scenarios), "scenario")
    if not batch.main:
        groups = ", ".join(dict.fromkeys(scenario.group for scenario in batch.scenarios))
        text += f" of {groups} on a separate {batch.place.backend.noun}"
    if batch.place.options.environment != run.environment:
        text += f" in {batch.place.options.environment}"
    return text
