"""Scenarios that want a stack of their own go first, and end up in the same report as the others."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager, nullcontext
from dataclasses import replace
from pathlib import Path

import pytest

from scenarios import SCENARIOS
from sim.backends.preparing import StackOptions, check_names, fake_stack
from sim.backends.stack_under_test import StackUnderTest
from sim.checks.judging import judge_run
from sim.errors import RigError
from sim.history import read_history
from sim.record import RECORD_FILE, read_record
from sim.run.execution import Keep, Output, Run
from sim.run.own_stack import OpenStack, after_own_stack, set_apart
from sim.run.selection import needed_kinds, select
from sim.run.workers.parallel_run import Parallel, run_parallel
from sim.verdict import Status
from tests.unit import worker_scenarios
from tests.unit.worker_runs import SilentProgress, run_of
from tests.unit.worker_scenarios import FOLDER, TABLE


@pytest.fixture
def run(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Run:
    """Its last scenario is the one that goes first."""
    monkeypatch.setenv(FOLDER, str(tmp_path))
    (tmp_path / "run").mkdir()
    return run_of(("pings/0", "pings/1", "pings/store"), tmp_path / "run")


def _stack(run: Run, name: str, *kinds: str) -> StackUnderTest:
    stack = fake_stack(run.document.topology, StackOptions(kinds=frozenset(kinds)), run.clock, run.seed)
    stack.id = name
    return stack


def _own(run: Run) -> OpenStack:
    return nullcontext((_stack(run, "own", "redis", "object-store"), {"up_s": 2.0}))


def test_whole_run_leaves_no_cluster_on_the_platforms_stack() -> None:
    everything = select(SCENARIOS, ())
    rest = [scenario for scenario in everything if scenario not in set_apart(everything)]
    assert not [kind for kind in needed_kinds(rest, watched=False) if kind.endswith(("-cluster", "-router"))]
    assert set_apart(select(SCENARIOS, ["recovery/redis-*", "recovery/mysql-*"])) == ()


def test_both_stacks_are_in_one_report_that_can_be_judged_again(run: Run) -> None:
    announced = []
    run = replace(run, announce=lambda scenario, number, total: announced.append((scenario.name, number, total)))
    with after_own_stack(run, run.scenarios[-1:], _own(run), print) as rest:
        record = rest.on(_stack(run, "main", "redis", "mysql"), {"up_s": 3.0})
    assert announced == [("pings/store", 1, 3), ("pings/0", 2, 3), ("pings/1", 3, 3)]
    assert [(r.stack, r.verdict) for r in record.scenarios] == [("main", Status.PASS)] * 2 + [("own", Status.PASS)]
    assert {image.component for image in record.images} == {"redis", "mysql", "object-store"}
    assert record.durations["up_s"] == 5.0
    times_s = [o.t_s for o in read_history(run.history)]
    assert times_s == sorted(times_s)
    assert judge_run(run.directory, TABLE) == record


def test_rest_can_run_on_parallel_stacks(run: Run) -> None:
    numbers, options = [], StackOptions(kinds=frozenset({"redis"}))
    output = Output(print, lambda _, number, *__: numbers.append(number), lambda _: nullcontext(SilentProgress()))
    planned, request = check_names(run.document, options, fake=True), Parallel(2, Keep(), worker_scenarios.__name__)
    with after_own_stack(run, run.scenarios[-1:], _own(run), print) as rest:
        record = run_parallel(rest, options, planned, request, output)
    assert (numbers, record.stacks, record.verdict) == ([2, 3], ("own", "fake-1", "fake-2"), Status.PASS)
    assert judge_run(run.directory, TABLE) == record


def test_own_stack_that_does_not_start_makes_only_its_scenarios_unknown(run: Run) -> None:
    @contextmanager
    def failing() -> Iterator[None]:
        raise RigError("No memory is left.")
        yield

    with after_own_stack(run, run.scenarios[-1:], failing(), print) as rest:
        record = rest.on(_stack(run, "main", "redis"), {})
    assert [result.verdict for result in record.scenarios] == [Status.PASS, Status.PASS, Status.UNKNOWN]
    assert "No memory is left." in record.scenarios[-1].reason


@pytest.mark.parametrize("error", [KeyboardInterrupt(), RigError("The second stack did not start.")])
def test_first_results_are_reported_when_the_rest_never_runs(run: Run, error: BaseException) -> None:
    with pytest.raises(type(error)), after_own_stack(run, run.scenarios[-1:], _own(run), print):
        raise error
    record = read_record(run.directory / RECORD_FILE)
    assert [result.verdict for result in record.scenarios] == [Status.UNKNOWN, Status.UNKNOWN, Status.PASS]
    assert record.interrupted == isinstance(error, KeyboardInterrupt)
    assert str(error) in record.scenarios[0].reason
