"""The process of a worker: one stack, one step at a time, until the parent ends it or dies.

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
from contextlib import ExitStack, contextmanager, nullcontext, suppress
from dataclasses import dataclass, replace
from types import FrameType
from typing import BinaryIO

from sim.documented.backends.interface import NewStack
from sim.documented.checks.judging import judge_history
from sim.documented.containers.startup import Phase
from sim.documented.record import ScenarioResult
from sim.documented.run.attempts import images_of
from sim.documented.run.execution import result_of
from sim.documented.run.own_starts import failing_for_users_services
from sim.documented.run.scenario_runner import ScenarioRunner
from sim.documented.run.session import StackSession
from sim.documented.run.workers.messages import (
    Answer,
    Assignment,
    Command,
    CommandFailed,
    EndWorker,
    Notification,
    ReportResults,
    Results,
    RunStep,
    Started,
    StartupProgress,
    StepEnded,
    WorkerEnded,
)
from sim.errors import EXIT_UNKNOWN, SimError
from sim.history import History
from sim.scenario import Scenario
from sim.support.gated_output import gated_streams
from sim.support.waiting import poll
from sim.topology.model import Topology

_RECOVERY_DEADLINE_S = 15.0
_POLL_S = 1.0

Send = Callable[[Answer | Notification], None]
Table = Callable[[Topology], Mapping[str, Scenario]]
"""All scenarios for a topology, by name."""


def main(table: Table) -> None:
    """Serves the parent over standard input and output. Other output is redirected to standard error."""
    answers = os.fdopen(os.dup(sys.stdout.fileno()), "wb")
    os.dup2(sys.stderr.fileno(), sys.stdout.fileno())
    interruption = Interruption()
    for number in (signal.SIGTERM, signal.SIGINT):
        signal.signal(number, interruption.on_signal)
    with gated_streams():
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

    def send(answer: Answer | Notification) -> None:
        with lock, suppress(OSError):  # the parent has ended; the receiving thread will report that
            answers.write(pickle.dumps(answer))  # in one piece: an interrupt can come while a verdict is sent
            answers.flush()

    assignment = mailbox.get()
    if not isinstance(assignment, Assignment):
        return
    try:
        with ExitStack() as life:
            with interruption.window(), failing_for_users_services(assignment.request):
                starting = assignment.backend.start(assignment.request, lambda _: nullcontext(_Progress(send)), print)
                new = life.enter_context(starting)
            send(Started(new.stack.plan, dict(new.stack.secrets), new.stack.machine(), new.stack.timeline()))
            _Worker(table(assignment.request.file.topology), assignment, new, interruption, send).work(mailbox)
        send(WorkerEnded())
    except SimError as error:
        send(CommandFailed.of(error))
    except KeyboardInterrupt:
        send(CommandFailed(EXIT_UNKNOWN, f"Stack {assignment.stack} was interrupted."))
    except Exception as error:  # noqa: BLE001 - last resort: the parent reports it to the user
        send(CommandFailed(EXIT_UNKNOWN, f"Internal error in sim on stack {assignment.stack}: {_text_of(error)}"))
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
    new: NewStack
    interruption: Interruption
    send: Send
    session: StackSession | None = None

    def work(self, mailbox: queue.SimpleQueue[Command | None]) -> None:
        """Handles commands until the parent ends the worker or dies."""
        while (command := mailbox.get()) is not None and not isinstance(command, EndWorker):
            try:
                self.send(self._answer(command))
            except SimError as error:
                self.send(CommandFailed.of(error))
            except Exception as error:  # noqa: BLE001 - the parent decides how the run continues
                self.send(CommandFailed(EXIT_UNKNOWN, f"Internal error in sim: {_text_of(error)}"))
        if self.session is not None:
            self.session.runner.history.close()
        self.new.keep = command is not None and command.keep

    def _answer(self, command: Command) -> Answer:
        if isinstance(command, RunStep):
            return self._run(command)
        if isinstance(command, ReportResults):
            return self._results()
        raise TypeError(f"no answer to {type(command).__name__}")

    def _run(self, command: RunStep) -> StepEnded:
        if self.session is None:
            request, history = self.assignment.request, History(self.assignment.history)
            given = (request.file.topology, self.new.stack, request.clock, request.seed, history, command.origin_s)
            self.session = StackSession(ScenarioRunner(*given, resets=True, targets=self.assignment.targets), self.send)
            self.session.start_metering(os.getppid())
        step = tuple(replace(self.table[name], parameters=given) for name, given in command.scenarios.items())
        try:
            with self.interruption.window():
                whole = self.session.run(step, lambda _: None)
        except KeyboardInterrupt:
            return StepEnded(interrupted=True)
        finally:
            self.session.runner.history.flush()
        return StepEnded(broken=() if whole else self._broken())

    def _broken(self) -> tuple[str, ...]:
        """Servers that do not answer and do not recover within a while."""
        return poll(
            lambda: tuple(row.name for row in self.new.stack.rows() if row.state not in {"ready", "running"}),
            self.assignment.request.clock,
            deadline_s=_RECOVERY_DEADLINE_S,
            satisfied=lambda missing: not missing or self.interruption.asked,
            poll_s=_POLL_S,
        )

    def _results(self) -> Results:
        stack, request = self.new.stack, self.assignment.request
        results: tuple[ScenarioResult, ...] = ()
        if self.session is not None:
            if not self.interruption.asked:
                self.session.record_signals()
            self.session.close()
            judged_by = (request.file.topology, request.options.environment, images_of(stack.plan))
            results = judge_history(self.assignment.history, self.session.begun, *judged_by)
        result = result_of(stack, self.assignment.backend.runtime, results)
        return Results(result.results, result.servers, result.logs)


def _text_of(error: Exception) -> str:
    return f"{type(error).__name__}: {error}"
