"""The parent's side of a worker: starts its worker process, sends one command at a time, interrupts and stops it."""

from __future__ import annotations

import os
import pickle
import signal
import subprocess
import sys
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass, field
from pathlib import Path
from typing import TypeVar

from sim.checks.operations import RIG_FAULT
from sim.documented.containers.startup import Progress
from sim.documented.record import ScenarioResult
from sim.documented.run.attempts import images_of
from sim.documented.run.execution import Run, StackResult
from sim.documented.run.lanes import Step
from sim.documented.run.live_verdict import LiveVerdict
from sim.documented.run.workers.distribution import StackCondition
from sim.documented.run.workers.messages import (
    Assignment,
    Command,
    CommandFailed,
    EndWorker,
    Notification,
    ReportResults,
    Results,
    RunStep,
    Started,
    StepEnded,
    WorkerEnded,
)
from sim.errors import RigError, SimError
from sim.history import History, Observation, Outcome
from sim.scenario import Scenario
from sim.stacks.server_rows import ServerRow
from sim.support.pipes import child_environment, close_pipes
from sim.topology.plan.model import ServerSpec

_STOP_TIMEOUT_S = 120.0
_EXIT_TIMEOUT_S = 15.0
"""A process closes its pipes before it has an exit code; on a busy machine seconds before."""
_BLOCK_BYTES = 2**16
_LOST = "lost"
"""The state of servers whose worker died, because their real state is unknown."""

Reply = TypeVar("Reply", Started, StepEnded, Results, WorkerEnded)


class WorkerDied(RigError):  # noqa: N818 - named after the event
    """A worker process ended without an answer."""


@dataclass(slots=True)
class Worker:
    """One stack and its worker process. One thread at a time sends commands; any thread may ``interrupt``.

    ``ran`` are the scenarios started here, in order. ``conclude`` gets their verdicts while a step runs.
    """

    assignment: Assignment
    process: subprocess.Popen[bytes]
    conclude: Callable[[LiveVerdict], None]
    up: Started | None = None
    ran: list[Scenario] = field(default_factory=list)
    dead: bool = False
    was_shut_down: bool = False

    @property
    def stack(self) -> str:
        return self.assignment.stack

    @property
    def label(self) -> str:
        return f"stack {self.assignment.number}"

    @property
    def group(self) -> str:
        return self.assignment.group

    def start(self, progress: Progress) -> None:
        """Waits until the stack has started. Raises SimError with the reason when it does not."""
        self.up = self._ask(self.assignment, Started, progress)

    def run(self, step: Step, origin_s: float) -> StackCondition:
        """Runs a step. If the worker process dies, that is recorded as a fault of the rig."""
        self.ran += step
        try:
            played = self._ask(RunStep({scenario.name: scenario.parameters for scenario in step}, origin_s), StepEnded)
        except SimError as error:
            # Errors of a scenario are in its history and do not arrive here; this is a failure of the worker process.
            for scenario in step:
                self._record_fault(scenario, str(error), origin_s)
            return StackCondition.GONE
        if played.interrupted:
            return StackCondition.INTERRUPTED
        return StackCondition.BROKEN if played.broken else StackCondition.WHOLE

    def results(self, run: Run) -> StackResult:
        """The results of this stack; if its worker died, they are judged from its files."""
        assert self.up is not None  # noqa: S101 - commands are sent only after the start
        results, servers, logs = self._answered_results(run, self.up)
        return StackResult(
            stack=self.stack,
            plan=self.up.plan,
            secrets=self.up.secrets,
            host=self.up.host,
            timeline=self.up.timeline,
            results=results,
            servers=servers,
            logs=logs,
            runtime=self.assignment.backend.runtime,
        )

    def shut_down(self, *, keep: bool) -> None:
        """Removes the stack or leaves it up, then ends the worker. Raises RigError when the stack cannot be removed."""
        self.was_shut_down = True
        try:
            self._ask(EndWorker(keep), WorkerEnded)
        finally:
            self.close()

    def interrupt(self) -> None:
        """Interrupts what can be interrupted."""
        with suppress(ProcessLookupError):
            self.process.send_signal(signal.SIGTERM)

    def kill(self) -> None:
        """Kills the worker at once; its stack's watchdog removes what is left."""
        with suppress(ProcessLookupError):
            self.process.kill()

    def close_pipes(self) -> None:
        """Closes the pipes, which makes the worker process end and remove its stack."""
        close_pipes(self.process)

    def close(self) -> None:
        """Closes the pipes and waits until the worker process has ended."""
        self.close_pipes()
        try:
            self.process.wait(timeout=_STOP_TIMEOUT_S)
        except subprocess.TimeoutExpired:
            self.kill()
            self.process.wait()

    def _answered_results(
        self, run: Run, up: Started
    ) -> tuple[tuple[ScenarioResult, ...], tuple[ServerRow, ...], Mapping[str, str]]:
        if not self.dead:
            try:
                reported = self._ask(ReportResults(), Results)
            except SimError:
                pass
            else:
                return reported.results, reported.servers, reported.logs
        results = run.judged(self.assignment.history, self.ran, images_of(up.plan)) if self.ran else ()
        return results, tuple(_lost(server) for server in up.plan.servers), {}

    def _ask(self, command: Command, reply: type[Reply], progress: Progress | None = None) -> Reply:
        """Raises the error that the worker returns, or WorkerDied when it does not answer."""
        assert self.process.stdin is not None  # noqa: S101 - PIPE was asked for
        assert self.process.stdout is not None  # noqa: S101 - likewise
        try:
            pickle.dump(command, self.process.stdin)
            self.process.stdin.flush()
            while isinstance(answer := pickle.load(self.process.stdout), Notification):  # noqa: S301 - from our own child
                if isinstance(answer, LiveVerdict):
                    self.conclude(answer)
                elif progress is not None:
                    progress.server(answer.server, answer.phase, answer.elapsed_s)
        except (OSError, EOFError, pickle.UnpicklingError) as error:
            self.dead = True
            raise WorkerDied(f"The process that ran on stack {self.stack} {self._end()}.") from error
        if isinstance(answer, CommandFailed):
            raise answer.error()
        if not isinstance(answer, reply):
            raise RigError(f"Stack {self.stack} answered {type(answer).__name__} where {reply.__name__} was expected.")
        return answer

    def _end(self) -> str:
        with suppress(subprocess.TimeoutExpired):
            code = self.process.wait(timeout=_EXIT_TIMEOUT_S)
            return f"was killed (signal {-code})" if code < 0 else f"exited unexpectedly (exit code {code})"
        return "no longer answers"

    def _record_fault(self, scenario: Scenario, message: str, origin_s: float) -> None:
        path = self.assignment.history
        drop_partial_line(path)
        history = History(path)
        t_s = self.assignment.request.clock.now_s() - origin_s
        history.append(Observation(t_s, scenario.name, "rig", RIG_FAULT, "", Outcome.FAILED, {"message": message}))
        history.close()


def _lost(server: ServerSpec) -> ServerRow:
    return ServerRow(
        name=server.name,
        kind=server.kind,
        namespace=server.namespace,
        app=server.app,
        state=_LOST,
        address=server.address,
        ports={},
        fidelity=server.image.fidelity,
        section=server.section,
    )


def drop_partial_line(path: Path) -> None:
    """Removes an incomplete last line, which a killed process may have written, so that the rest can be read."""
    if not path.exists():
        return
    with path.open("rb+") as file:
        size = file.seek(0, os.SEEK_END)
        kept = size
        while kept > 0:
            start = max(0, kept - _BLOCK_BYTES)
            file.seek(start)
            found = file.read(kept - start).rfind(b"\n")
            if found >= 0:
                kept = start + found + 1
                break
            kept = start
        if kept < size:
            file.truncate(kept)


@contextmanager
def workers(
    module: str, assignments: Sequence[Assignment], conclude: Callable[[LiveVerdict], None] = lambda _: None
) -> Iterator[tuple[Worker, ...]]:
    """Starts one worker process per assignment, running ``module``. They always end with this process."""
    with ExitStack() as opened:
        started = []
        for assignment in assignments:
            worker = Worker(assignment, _started(module), conclude)
            opened.callback(worker.close)
            started.append(worker)
        for worker in started:
            opened.callback(worker.close_pipes)  # close all pipes before waiting for any process
        yield tuple(started)


def _started(module: str) -> subprocess.Popen[bytes]:
    return subprocess.Popen(
        [sys.executable, "-m", module],
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        # Ctrl-C must reach only the parent, which passes it on.
        start_new_session=True,
        env=child_environment(),
    )
