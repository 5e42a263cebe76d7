"""A run of the workers' test scenarios in memory, with nothing shown."""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import AbstractContextManager
from dataclasses import replace
from datetime import UTC, datetime
from pathlib import Path

from sim.clock import ScaledClock
from sim.documented.backends.interface import NewStack, ShowStartup, StackRequest
from sim.documented.backends.preparing import StackOptions
from sim.documented.record import Record
from sim.documented.run.execution import Run
from sim.documented.run.workers.coordinator import Coordinator
from sim.documented.run.workers.messages import Assignment
from sim.support.wording import Say
from sim.topology.load import TopologyFile, topology_text
from tests.memory.backend import Memory
from tests.unit.samples.topologies.plan_sample import packaged
from tests.unit.samples.worker_scenarios import TABLE

CLOCK = ScaledClock(1000.0)


class SilentProgress:
    """Ignores the progress of starting servers."""

    def server(self, name: str, phase: str, elapsed_s: float) -> None:
        """Show nothing."""

    def close(self) -> None:
        """Nothing was shown."""


def run_of(names: Sequence[str], directory: Path) -> Run:
    return Run(
        document=TopologyFile(topology_text(), packaged()),
        environment="development",
        scenarios=tuple(TABLE[name] for name in names),
        seed=7,
        runtime="fake",
        strict=False,
        directory=directory,
        clock=CLOCK,
        announce=lambda *_: None,
    )


def assignment(run: Run, number: int, options: StackOptions | None = None) -> Assignment:
    """For a stack of Redis alone. With other ``options`` than its plan's, the stack is refused when it starts."""
    redis = StackOptions(kinds=frozenset({"redis"}), name=f"fake-{number}")
    backend = Memory() if options is None else _PlanningLate()
    request = StackRequest(run.document, options or redis, Memory().plan(run.document, redis), {}, CLOCK, run.seed)
    return Assignment(number, backend, request, run.directory / f"history-{number}.jsonl")


class _PlanningLate(Memory):
    def start(self, request: StackRequest, show: ShowStartup, say: Say) -> AbstractContextManager[NewStack]:
        return super().start(replace(request, planned=self.plan(request.file, request.options)), show, say)


def coordinate(coordinator: Coordinator) -> Record:
    """Run the scenarios as one batch, and report it as a run does: also after an interrupt, which is raised again."""
    run, started_at = coordinator.run, datetime.now(UTC)
    try:
        coordinator.run_all([(scenario,) for scenario in run.scenarios])
    except KeyboardInterrupt:
        run.report(coordinator.results, started_at, coordinator.durations, interrupted=True)
        raise
    return run.report(coordinator.results, started_at, coordinator.durations)
