"""A run on two in-memory stacks, each in a worker process of its own: its combined results, and failing workers."""

from __future__ import annotations

import os
import pickle
import random
import signal
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, nullcontext
from dataclasses import dataclass, field
from pathlib import Path

import pytest

from sim.checks.operations import RIG_FAULT
from sim.documented.backends.preparing import StackOptions
from sim.documented.checks.judging import judge_run
from sim.documented.record import RECORD_FILE, Record, ScenarioResult, read_record
from sim.documented.run.workers.coordinator import Coordinator
from sim.documented.run.workers.messages import Assignment, RunStep
from sim.documented.run.workers.worker import Worker, drop_partial_line, workers
from sim.errors import BadInput
from sim.history import read_history
from sim.scenario import Scenario
from sim.support.stored_files import HISTORY_FILE
from sim.verdict import Status
from tests.unit.samples import worker_scenarios
from tests.unit.samples.worker_runs import SilentProgress, assignment, coordinate, run_of
from tests.unit.samples.worker_scenarios import FOLDER, TABLE

_WORKER = worker_scenarios.__name__
_TIMEOUT_S = 60.0


@dataclass
class WorkerRun:
    """A run in its folder, with its announcements of scenarios and its other messages."""

    folder: Path
    announced: list[str] = field(default_factory=list)
    messages: list[str] = field(default_factory=list)
    workers: tuple[Worker, ...] = ()
    record: Record | None = None
    unstartable: int = 0
    """The number of a stack that cannot start."""

    @property
    def directory(self) -> Path:
        return self.folder / "run"

    def result(self, name: str) -> ScenarioResult:
        return next(r for r in read_record(self.directory / RECORD_FILE).scenarios if r.name == name)

    def ops(self, name: str) -> list[str]:
        return [o.op for o in read_history(self.directory / HISTORY_FILE) if o.scenario == name]

    def run(self, *names: str, jobs: int = 2, keeps: Callable[[Status], bool] = lambda _: False) -> WorkerRun:
        self.directory.mkdir()
        run = run_of(names, self.directory)
        with workers(_WORKER, [self.assignment(number) for number in range(1, jobs + 1)]) as opened:
            self.workers = opened
            coordinator = Coordinator(
                run, opened, self._announce, lambda _: nullcontext(SilentProgress()), self.messages.append, keeps
            )
            self.record = coordinate(coordinator)
        return self

    def assignment(self, number: int) -> Assignment:
        unknown = StackOptions(only=("nonsense",)) if number == self.unstartable else None
        return assignment(run_of((), self.directory), number, unknown)

    def _announce(self, scenario: Scenario, stack: str) -> None:
        self.announced.append(f"{scenario.name} ({stack})")


@pytest.fixture(scope="module")
def successful_run(tmp_path_factory: pytest.TempPathFactory) -> Iterator[WorkerRun]:
    with _scenario_folder(tmp_path_factory.mktemp("successful_run")) as folder:
        yield WorkerRun(folder).run(
            "alone/measures", "together/one", "together/two", "draws/one", "draws/two", "draws/three", "leaks/secrets"
        )


@pytest.fixture
def worker_run(tmp_path: Path) -> Iterator[WorkerRun]:
    with _scenario_folder(tmp_path) as folder:
        yield WorkerRun(folder)


@contextmanager
def _scenario_folder(folder: Path) -> Iterator[Path]:
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv(FOLDER, str(folder))
        yield folder


def test_two_scenarios_run_at_the_same_time_on_two_stacks(successful_run: WorkerRun) -> None:
    """Each waits for the other. The record lists all scenarios in the order in which they were given."""
    assert successful_run.record is not None
    assert successful_run.record.verdict is Status.PASS, successful_run.record.scenarios
    assert successful_run.result("together/one").stack != successful_run.result("together/two").stack
    assert (
        {r.stack for r in successful_run.record.scenarios} == {"fake-1", "fake-2"} == set(successful_run.record.stacks)
    )
    assert [r.name for r in successful_run.record.scenarios][:3] == ["alone/measures", "together/one", "together/two"]
    assert read_record(successful_run.directory / RECORD_FILE) == successful_run.record


def test_exclusive_scenario_runs_last_after_the_other_worker_has_ended(successful_run: WorkerRun) -> None:
    """The scenario itself fails if it finds the other process running."""
    measured = successful_run.result("alone/measures")
    assert measured.verdict is Status.PASS
    (seen,) = [o for o in read_history(successful_run.directory / HISTORY_FILE) if o.op == "measure"]
    assert seen.detail["others"] == 1
    others = [r for r in read_record(successful_run.directory / RECORD_FILE).scenarios if r.name != "alone/measures"]
    assert measured.began_s >= max(r.ended_s for r in others)


def test_each_scenario_is_announced_once_with_its_stack(successful_run: WorkerRun) -> None:
    assert len({line.split()[0] for line in successful_run.announced}) == len(successful_run.announced) == 7
    assert {line.partition(" (")[2] for line in successful_run.announced} == {"stack 1)", "stack 2)"}


def test_servers_with_the_same_name_are_listed_for_each_stack(successful_run: WorkerRun) -> None:
    assert successful_run.record is not None
    assert [(s.name, s.stack) for s in successful_run.record.servers if s.kind == "redis"] == [
        ("redis", "fake-1"),
        ("redis", "fake-2"),
    ]
    page = (successful_run.directory / "index.html").read_text()
    for stack in successful_run.record.stacks:
        assert f"Every server of stack {stack}" in page
        assert f"on stack {stack}" in page


def test_random_numbers_depend_only_on_the_seed_and_the_scenarios_name(successful_run: WorkerRun) -> None:
    drawn = {
        o.scenario: o.detail["number"] for o in read_history(successful_run.directory / HISTORY_FILE) if o.op == "draw"
    }
    assert drawn == {
        name: random.Random(f"7/{name}").random()  # noqa: S311 - the generator that scenarios get
        for name in ("draws/one", "draws/two", "draws/three")
    }


def test_no_file_of_the_run_contains_a_secret_of_any_stack(successful_run: WorkerRun) -> None:
    """The scenario ``leaks/secrets`` recorded all secrets of its stack."""
    secrets = [value for worker in successful_run.workers if worker.up for value in worker.up.secrets.values()]
    assert secrets
    for path in successful_run.directory.rglob("*"):
        if path.is_file():
            assert not [s for s in secrets if s in path.read_text()], path.name


def test_workers_histories_are_merged_into_one_that_gives_the_same_verdicts(successful_run: WorkerRun) -> None:
    assert not list(successful_run.directory.glob("history-*"))
    again = judge_run(successful_run.directory, TABLE)
    assert again == successful_run.record


def test_only_the_stack_with_a_failure_is_kept_and_its_logs_are_saved(worker_run: WorkerRun) -> None:
    worker_run.run("platform/loses", "together/one", "together/two", keeps=lambda status: status is not Status.PASS)
    lost = worker_run.result("platform/loses")
    assert lost.verdict is Status.FAIL
    assert [line for line in worker_run.messages if line.startswith("kept")] == [
        f"kept: stack {lost.stack[-1]} (sim down --stack {lost.stack})"
    ]
    assert read_record(worker_run.directory / RECORD_FILE).failed_logs == (f"{lost.stack}.redis",)
    assert (worker_run.directory / "logs" / f"{lost.stack}.redis.log").exists()


def test_scenario_of_a_killed_worker_is_unknown_and_the_other_worker_goes_on(worker_run: WorkerRun) -> None:
    """Its earlier observations are kept, and the servers of its stack are reported as lost."""
    worker_run.run("rig/dies", *(f"pings/{n}" for n in range(6)))
    died = worker_run.result("rig/dies")
    assert died.verdict is Status.UNKNOWN
    assert "was killed (signal 9)" in died.reason
    assert worker_run.ops("rig/dies") == ["ping", RIG_FAULT]
    assert [worker_run.result(f"pings/{n}").verdict for n in range(6)] == [Status.PASS] * 6
    record = read_record(worker_run.directory / RECORD_FILE)
    assert {s.state for s in record.servers if s.stack == died.stack} == {"lost"}
    assert any("runs no more scenarios" in line for line in worker_run.messages)


def test_remaining_scenarios_are_unknown_after_every_worker_was_killed(worker_run: WorkerRun) -> None:
    worker_run.run("rig/dies", "rig/dies-too", "pings/0", "alone/measures")
    record = read_record(worker_run.directory / RECORD_FILE)
    assert [r.verdict for r in record.scenarios] == [Status.UNKNOWN] * 4
    assert "no stack was left to run on" in worker_run.result("pings/0").reason
    assert "no stack was left to run on" in worker_run.result("alone/measures").reason


def test_stack_whose_server_is_down_gets_no_more_scenarios(worker_run: WorkerRun) -> None:
    """A stack whose scenario only raised an error gets the others."""
    worker_run.run("rig/wrecks", "rig/stumbles", *(f"pings/{n}" for n in range(6)))
    wrecked, stumbled = worker_run.result("rig/wrecks"), worker_run.result("rig/stumbles")
    assert (wrecked.verdict, stumbled.verdict) == (Status.UNKNOWN, Status.UNKNOWN)
    assert wrecked.stack != stumbled.stack
    assert {worker_run.result(f"pings/{n}").stack for n in range(6)} == {stumbled.stack}
    assert [line for line in worker_run.messages if "runs no more scenarios" in line] == [
        f"stack {wrecked.stack[-1]} runs no more scenarios: some of its servers did not recover"
    ]


def _send_signal_when(number: signal.Signals, *conditions: Callable[[], bool]) -> threading.Thread:
    """Send this process the signal once for each condition, as soon as it holds.

    None is sent after the deadline: it could reach another test.
    """

    def work() -> None:
        deadline_s = time.monotonic() + _TIMEOUT_S
        for holds in conditions:
            while not holds():
                if time.monotonic() > deadline_s:
                    return
                time.sleep(0.005)
            os.kill(os.getpid(), number)

    thread = threading.Thread(target=work)
    thread.start()
    return thread


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM])
def test_interrupted_run_ends_its_scenarios_and_workers_and_writes_the_record(
    worker_run: WorkerRun, number: signal.Signals
) -> None:
    """Running scenarios undo their faults. Only those that had finished keep their verdict; the others are UNKNOWN."""
    waiting = [worker_run.folder / "waits-one", worker_run.folder / "waits-two"]
    thread = _send_signal_when(number, lambda: all(p.exists() for p in waiting))
    began_s = time.monotonic()
    with pytest.raises(KeyboardInterrupt):
        worker_run.run("pings/0", "waits/one", "waits/two", "pings/1", "alone/measures")
    thread.join()
    assert time.monotonic() - began_s < _TIMEOUT_S
    assert worker_run.ops("waits/one") == worker_run.ops("waits/two") == ["broke", "healed", RIG_FAULT]
    verdicts = {r.name: r.verdict for r in read_record(worker_run.directory / RECORD_FILE).scenarios}
    assert verdicts.pop("pings/0") is Status.PASS
    assert set(verdicts.values()) == {Status.UNKNOWN}
    assert all(worker.process.poll() is not None for worker in worker_run.workers)


def test_third_interrupt_ends_a_scenario_that_ignores_interrupts(worker_run: WorkerRun) -> None:
    """The report is still written."""
    running = worker_run.folder / "waits-defies"

    def ignored() -> int:
        return len(list(worker_run.folder.glob("defied-*")))

    thread = _send_signal_when(signal.SIGINT, running.exists, lambda: ignored() == 1, lambda: ignored() == 2)
    with pytest.raises(KeyboardInterrupt):
        worker_run.run("waits/defies", "pings/0")
    thread.join()
    assert ignored() == 2
    assert worker_run.result("waits/defies").verdict is Status.UNKNOWN
    assert all(worker.process.poll() is not None for worker in worker_run.workers)


def test_worker_undoes_its_fault_and_ends_when_its_parent_dies(worker_run: WorkerRun) -> None:
    """The parent's death closes the worker's standard input."""
    worker_run.directory.mkdir()
    given = worker_run.assignment(1)
    with workers(_WORKER, [given]) as (worker,):
        worker.start(SilentProgress())
        assert worker.process.stdin is not None
        pickle.dump(RunStep({"waits/one": {}}, 0.0), worker.process.stdin)
        worker.process.stdin.flush()
        deadline_s = time.monotonic() + _TIMEOUT_S
        while not (worker_run.folder / "waits-one").exists() and time.monotonic() < deadline_s:
            time.sleep(0.005)
        worker.process.stdin.close()
        assert worker.process.wait(timeout=_TIMEOUT_S) == 0
    assert [o.op for o in read_history(given.history)] == ["broke", "healed", RIG_FAULT]


@pytest.mark.parametrize(
    ("found", "kept"),
    [
        (b"", b""),
        (b"one\n", b"one\n"),
        (b"one\ntw", b"one\n"),
        (b"tw", b""),
        (b"one\n" + b"x" * 200_000, b"one\n"),
    ],
    ids=["empty", "complete", "incomplete last line", "only an incomplete line", "long incomplete line"],
)
def test_incomplete_last_line_of_a_history_is_removed(tmp_path: Path, found: bytes, kept: bytes) -> None:
    """A killed process can leave one."""
    path = tmp_path / "history.jsonl"
    path.write_bytes(found)
    drop_partial_line(path)
    assert path.read_bytes() == kept


def test_stack_that_cannot_start_raises_its_error_and_writes_no_file(worker_run: WorkerRun) -> None:
    worker_run.directory.mkdir()
    worker_run.unstartable = 1
    with workers(_WORKER, [worker_run.assignment(1)]) as (worker,), pytest.raises(BadInput, match="nonsense"):
        worker.start(SilentProgress())
    assert not list(worker_run.directory.iterdir())


def test_scenario_that_tolerates_load_begins_first_and_is_reported_with_the_others(worker_run: WorkerRun) -> None:
    worker_run.run("together/one", "together/two", "pings/early")
    assert worker_run.announced[0] == "pings/early (stack 1)"
    assert worker_run.record is not None
    assert [r.verdict for r in worker_run.record.scenarios] == [Status.PASS] * 3


def test_later_stack_that_cannot_start_ends_the_early_scenario_and_leaves_no_file(worker_run: WorkerRun) -> None:
    worker_run.unstartable = 2
    with pytest.raises(BadInput, match="nonsense"):
        worker_run.run("waits/early", "pings/0")
    assert worker_run.announced == ["waits/early (stack 1)"]
    assert not list(worker_run.directory.iterdir())
