"""The process of a worker: one stack, one scenario at a time, until the parent ends it or dies.

An interrupt (SIGTERM from the parent) stops what can be stopped: a stack that is starting, or a scenario, whose faults
are then healed. Reporting the results and removing the stack are not interrupted; if the process is killed then, the
stack's watchdog takes over.
"""

from __future__ import annotations

import os
import pickle
import queue
import signal
import sys
import threading
from collections.abc import Callable, Iterator, Mapping
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass, field, replace
from types import FrameType
from typing import BinaryIO

from sim.actions.failed_requests.monitoring import record_signals
from sim.backends.containers.startup import Phase
from sim.backends.preparing import TopologyFile, fake_stack, stack_spec
from sim.backends.stack_under_test import StackUnderTest
from sim.checks.judging import judge_history
from sim.errors import EXIT_UNKNOWN, SimError
from sim.history import History
from sim.record import ScenarioResult
from sim.run.execution import images_of, result_of
from sim.run.scenario_runner import ScenarioRunner
from sim.run.workers.messages import (
    Answer,
    Assignment,
    Command,
    CommandFailed,
    EndWorker,
    ReportResults,
    Results,
    RunScenario,
    ScenarioEnded,
    Started,
    StartupProgress,
    WorkerEnded,
)
from sim.scenario import Scenario
from sim.support.waiting import poll
from sim.topology.load import parse_topology
from sim.topology.model import Topology

_RECOVERY_DEADLINE_S = 15.0
_POLL_S = 1.0

Send = Callable[[Answer | StartupProgress], None]
Table = Callable[[Topology], Mapping[str, Scenario]]
"""All scenarios for a topology, by name."""


def main(table: Table) -> None:
    """Serves the parent over standard input and output. Other output is redirected to standard error."""
    answers = os.fdopen(os.dup(sys.stdout.fileno()), "wb")
    os.dup2(sys.stderr.fileno(), sys.stdout.fileno())
    interruption = Interruption()
    for number in (signal.SIGTERM, signal.SIGINT):
        signal.signal(number, interruption.on_signal)
    serve(table, sys.stdin.buffer, answers, interruption)


class Interruption:
    """Raises a signal as KeyboardInterrupt where work can be interrupted, and remembers it elsewhere."""

    def __init__(self) -> None:
        self.asked = False
        self._open = False

    def on_signal(self, _number: int, _frame: FrameType | None) -> None:
        self.asked = True
        if self._open:
            raise KeyboardInterrupt

    @contextmanager
    def window(self) -> Iterator[None]:
        """Raises KeyboardInterrupt at once if a signal arrived earlier."""
        self._open = True
        try:
            if self.asked:
                raise KeyboardInterrupt
            yield
        finally:
            self._open = False


def serve(table: Table, commands: BinaryIO, answers: BinaryIO, interruption: Interruption) -> None:
    """Serves one parent. Errors are returned as messages, not raised: the parent reports them to the user."""
    mailbox: queue.SimpleQueue[Command | None] = queue.SimpleQueue()
    ears = threading.Thread(target=_receive, args=(commands, mailbox), daemon=True)
    ears.start()
    lock = threading.Lock()

    def send(answer: Answer | StartupProgress) -> None:
        with lock, suppress(OSError):  # the parent has ended; the receiving thread will report that
            pickle.dump(answer, answers)
            answers.flush()

    assignment = mailbox.get()
    if not isinstance(assignment, Assignment):
        return
    try:
        document = TopologyFile(assignment.topology, parse_topology(assignment.topology, "the run's topology"))
        with ExitStack() as life:
            with interruption.window():
                opened = life.enter_context(_open_stack(assignment, document, send))
            send(
                Started(opened.stack.plan, dict(opened.stack.secrets), opened.stack.machine(), opened.stack.timeline())
            )
            _Worker(table(document.topology), assignment, document.topology, opened, interruption, send).work(mailbox)
        send(WorkerEnded())
    except SimError as error:
        send(CommandFailed.of(error))
    except KeyboardInterrupt:
        send(CommandFailed(EXIT_UNKNOWN, f"Stack {assignment.stack} was interrupted."))
    except Exception as error:  # noqa: BLE001 - last resort: the parent reports it to the user
        send(CommandFailed(EXIT_UNKNOWN, f"A mistake of sim's own on stack {assignment.stack}: {_text_of(error)}"))
    finally:
        ears.join()  # the interpreter must not end while a thread still reads; the parent closes its end


def _receive(commands: BinaryIO, mailbox: queue.SimpleQueue[Command | None]) -> None:
    """Receives commands. The pipe closes when the parent dies, however it dies; then all work is stopped."""
    with suppress(EOFError, OSError, pickle.UnpicklingError):
        while True:
            command = pickle.load(commands)  # noqa: S301 - from the process that started this one
            mailbox.put(command)
            if isinstance(command, EndWorker):
                return
    mailbox.put(None)
    os.kill(os.getpid(), signal.SIGTERM)


@dataclass(slots=True)
class _OpenedStack:
    """``leave_up`` decides whether the stack stays up when the worker ends."""

    stack: StackUnderTest
    leave_up: Callable[[bool], None]


@contextmanager
def _open_stack(assignment: Assignment, document: TopologyFile, send: Send) -> Iterator[_OpenedStack]:
    if assignment.runtime == "fake":
        fake = fake_stack(document.topology, assignment.wanted, assignment.clock, assignment.seed)
        fake.id = assignment.stack
        yield _OpenedStack(fake, lambda _: None)
        return
    from sim.backends.containers.engine import connect  # noqa: PLC0415 - drivers are imported only when needed
    from sim.backends.containers.lifecycle import start_stack  # noqa: PLC0415

    spec = stack_spec(document, assignment.wanted, assignment.images)
    with start_stack(connect(), spec, _Progress(send), keep_on_failure=assignment.keep_on_failure) as stack:

        def leave_up(keep: bool) -> None:
            stack.keep = keep

        yield _OpenedStack(stack, leave_up)


@dataclass(frozen=True, slots=True)
class _Progress:
    """Sends progress messages, also from the threads that create servers."""

    send: Send

    def server(self, name: str, phase: Phase, elapsed_s: float) -> None:
        self.send(StartupProgress(name, phase, elapsed_s))


@dataclass(slots=True)
class _Worker:
    table: Mapping[str, Scenario]
    assignment: Assignment
    topology: Topology
    opened: _OpenedStack
    interruption: Interruption
    send: Send
    history: History | None = None
    origin_s: float = 0.0
    changed_by: str = ""
    ran: list[Scenario] = field(default_factory=list)

    def work(self, mailbox: queue.SimpleQueue[Command | None]) -> None:
        """Handles commands until the parent ends the worker or dies."""
        while (command := mailbox.get()) is not None and not isinstance(command, EndWorker):
            try:
                self.send(self._answer(command))
            except SimError as error:
                self.send(CommandFailed.of(error))
            except Exception as error:  # noqa: BLE001 - the parent decides how the run continues
                self.send(CommandFailed(EXIT_UNKNOWN, f"A mistake of sim's own: {_text_of(error)}"))
        self._close()
        if command is not None:
            self.opened.leave_up(command.keep)

    def _answer(self, command: Command) -> Answer:
        if isinstance(command, RunScenario):
            return self._run(command)
        if isinstance(command, ReportResults):
            return self._results()
        raise TypeError(f"no answer to {type(command).__name__}")

    def _run(self, command: RunScenario) -> ScenarioEnded:
        if self.history is None:
            self.history, self.origin_s = History(self.assignment.history), command.origin_s
        runner = ScenarioRunner(
            self.topology,
            self.opened.stack,
            self.assignment.clock,
            self.assignment.seed,
            self.history,
            command.origin_s,
            resets=True,
        )
        scenario = replace(self.table[command.name], parameters=command.parameters)
        self.ran.append(scenario)
        try:
            with self.interruption.window():
                if self.changed_by and not runner.reset_before(self.changed_by, scenario):
                    return ScenarioEnded(broken=self._broken())
                whole = runner.run_one(scenario)
                self.changed_by = runner.reset_reason(scenario, whole=whole)
        except KeyboardInterrupt:
            return ScenarioEnded(interrupted=True)
        finally:
            self.history.flush()
        return ScenarioEnded(broken=() if whole else self._broken())

    def _broken(self) -> tuple[str, ...]:
        """Servers that do not answer and do not recover within a while."""
        return poll(
            lambda: tuple(row.name for row in self.opened.stack.rows() if row.state not in {"ready", "running"}),
            self.assignment.clock,
            deadline_s=_RECOVERY_DEADLINE_S,
            satisfied=lambda missing: not missing or self.interruption.asked,
            poll_s=_POLL_S,
        )

    def _results(self) -> Results:
        stack = self.opened.stack
        if self.history is not None and not self.interruption.asked:
            record_signals(stack, self.topology, self.assignment.clock, self.history, self.origin_s)
        self._close()
        stack.control.release()
        given = self.assignment
        images = images_of(stack.plan)
        results: tuple[ScenarioResult, ...] = ()
        if self.ran:
            results = judge_history(given.history, self.ran, self.topology, given.wanted.environment, images)
        result = result_of(stack, results)
        return Results(result.results, result.servers, result.logs)

    def _close(self) -> None:
        if self.history is not None:
            self.history.close()


def _text_of(error: Exception) -> str:
    return f"{type(error).__name__}: {error}"
