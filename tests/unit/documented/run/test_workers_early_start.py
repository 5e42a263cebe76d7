"""A run in which a scenario begins on the first stack while the second starts."""

from __future__ import annotations

import signal
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

from sim.checks.operations import RIG_FAULT
from sim.clock import SystemClock
from sim.documented.checks.judging import judge_run
from sim.documented.record import RECORD_FILE, Record, read_record
from sim.documented.run.workers import coordinator
from sim.documented.run.workers.worker import Worker, workers
from sim.history import read_history
from sim.support.stored_files import HISTORY_FILE
from sim.support.waiting import poll
from sim.verdict import Status
from tests.unit.samples import worker_scenarios
from tests.unit.samples.worker_runs import SilentProgress, assignment, coordinate, run_of
from tests.unit.samples.worker_scenarios import FOLDER, TABLE


@pytest.fixture
def directory(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.setenv(FOLDER, str(tmp_path))
    (tmp_path / "run").mkdir()
    return tmp_path / "run"


def _run(directory: Path, names: tuple[str, ...], before_start: Callable[[Worker], None]) -> Record:
    run = run_of(names, directory)

    @contextmanager
    def show(worker: Worker) -> Iterator[SilentProgress]:
        before_start(worker)
        yield SilentProgress()

    with workers(worker_scenarios.__name__, [assignment(run, 1), assignment(run, 2)]) as opened:
        return coordinate(coordinator.Coordinator(run, opened, lambda *_: None, show, lambda _: None, lambda _: False))


def test_time_to_start_covers_every_stack(directory: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """For the coordinator, each start takes an hour longer than it does."""
    starts: list[Worker] = []

    class SlowStarts:
        @staticmethod
        def monotonic() -> float:
            return time.monotonic() + 3600.0 * len(starts)

    monkeypatch.setattr(coordinator, "time", SlowStarts)
    record = _run(directory, ("pings/early", "pings/0"), starts.append)
    assert record.durations["up_s"] // 3600 == 2


def test_interrupt_while_a_later_stack_starts_reports_the_scenario_that_began(directory: Path) -> None:
    def interrupt_the_second(worker: Worker) -> None:
        if worker.assignment.number == 2:
            assert poll((directory.parent / "waits-early").exists, SystemClock(), deadline_s=300.0, poll_s=0.01)
            signal.raise_signal(signal.SIGINT)

    with pytest.raises(KeyboardInterrupt):
        _run(directory, ("waits/early", "pings/0"), interrupt_the_second)
    record = read_record(directory / RECORD_FILE)
    assert (record.interrupted, record.stack) == (True, "fake-1")
    assert [result.verdict for result in record.scenarios] == [Status.UNKNOWN] * 2
    assert [o.op for o in read_history(directory / HISTORY_FILE)] == ["broke", "healed", RIG_FAULT]
    assert judge_run(directory, TABLE) == record
    assert not list(directory.glob("history-*"))
