"""Messages between the parent and a worker process: pickled values over its standard streams.

Both ends are the same program of the same user, and no other process has access to the pipes.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import Path

from sim.documented.backends.interface import Backend, StackRequest
from sim.documented.containers.startup import Phase
from sim.documented.record import ScenarioResult
from sim.documented.run.live_verdict import LiveVerdict
from sim.engine.host_facts import Host
from sim.errors import EXIT_BAD_INPUT, EXIT_PLATFORM_FAILED, BadInput, RigError, ServiceFailed, SimError
from sim.scenario import LoadTargets
from sim.stacks.server_rows import ServerRow, StartupSpan
from sim.topology.plan.model import Plan


@dataclass(frozen=True, slots=True)
class Assignment:
    """The first message to a worker: which stack to start, and where to write.

    ``history`` is this worker's own file. A side stack takes only the self-contained scenarios of its ``group``.
    """

    number: int
    backend: Backend
    request: StackRequest
    history: Path
    group: str = ""
    targets: LoadTargets = field(default_factory=LoadTargets)

    @property
    def stack(self) -> str:
        return self.request.options.name


@dataclass(frozen=True, slots=True)
class RunStep:
    """Run one step: scenario → its parameters. Times count from ``origin_s`` on the clock that all workers share."""

    scenarios: Mapping[str, Mapping[str, float]]
    origin_s: float


@dataclass(frozen=True, slots=True)
class ReportResults:
    """No more scenarios follow: close the history, judge it, and return the results."""


@dataclass(frozen=True, slots=True)
class EndWorker:
    """Remove the stack or leave it up, then end."""

    keep: bool


@dataclass(frozen=True, slots=True)
class StartupProgress:
    """The progress of one server during start-up; any number of these come before ``Started``."""

    server: str
    phase: Phase
    elapsed_s: float


@dataclass(frozen=True, slots=True)
class Started:
    """The stack has started. Sent at once, so that its secrets can be redacted even if the worker dies later."""

    plan: Plan
    secrets: Mapping[str, str]
    host: Host
    timeline: tuple[StartupSpan, ...]


@dataclass(frozen=True, slots=True)
class StepEnded:
    """A step has ended. ``broken``: servers that did not recover after the rig itself had failed."""

    interrupted: bool = False
    broken: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True)
class Results:
    """The results of the scenarios run here, each server's current state, and the logs of suspect servers."""

    results: tuple[ScenarioResult, ...]
    servers: tuple[ServerRow, ...]
    logs: Mapping[str, str] = field(default_factory=dict)


@dataclass(frozen=True, slots=True)
class WorkerEnded:
    """The stack was removed, or kept as requested."""


@dataclass(frozen=True, slots=True)
class CommandFailed:
    """A command failed; these are the parts of the SimError."""

    exit_code: int
    what: str
    evidence: str = ""
    next_step: str = ""

    @classmethod
    def of(cls, error: SimError) -> CommandFailed:
        return cls(error.exit_code, error.what, error.evidence, error.next_step)

    def error(self) -> SimError:
        kind = {EXIT_BAD_INPUT: BadInput, EXIT_PLATFORM_FAILED: ServiceFailed}.get(self.exit_code, RigError)
        return kind(self.what, evidence=self.evidence, next_step=self.next_step)


Command = Assignment | RunStep | ReportResults | EndWorker
Answer = Started | StepEnded | Results | WorkerEnded | CommandFailed
Notification = StartupProgress | LiveVerdict
"""Any number of these come before an answer."""
