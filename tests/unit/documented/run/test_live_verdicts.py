"""Verdicts appear while a run goes on, with the remaining time, and never differ from the report in silence."""

from __future__ import annotations

import threading
from collections.abc import Sequence
from contextlib import nullcontext
from dataclasses import dataclass, field, replace
from pathlib import Path
from unittest.mock import Mock

import pytest
from click.testing import CliRunner

from sim.cli.runs.run import run
from sim.cli.runs.verdict_lines import verdict_lines
from sim.documented.backends.preparing import StackOptions
from sim.documented.record import Record
from sim.documented.run.batches import Batch
from sim.documented.run.durations import START_S
from sim.documented.run.execution import Output
from sim.documented.run.live_verdict import LiveVerdict, VerdictUpdate
from sim.documented.run.pipeline import RunRequest, run_scenarios
from sim.documented.run.remaining_time import RemainingTime
from sim.documented.run.scenario_runner import ScenarioRunner
from sim.documented.run.session import StackSession
from sim.history import Outcome
from sim.scenario import Scenario, ScenarioContext
from sim.scenarios import SCENARIOS
from sim.support.contention import Contention
from sim.verdict import Status, failed, passed
from tests.fake.platform_rehearsal import FakePlatformRun, topology
from tests.unit.samples import worker_scenarios
from tests.unit.samples.worker_scenarios import TABLE

_PING = TABLE["pings/0"]
_DEADLINE_S = 60.0


@dataclass
class _Display:
    reports: Path
    updates: list[VerdictUpdate] = field(default_factory=list)

    def run(self, *scenarios: Scenario, jobs: int = 1) -> Record:
        options, worker = StackOptions(environment=""), worker_scenarios.__name__
        request = RunRequest(lambda _: scenarios, options, self.reports, 1, "fake", jobs=jobs, worker=worker)
        return run_scenarios(request, Output(Mock(), Mock(), lambda _: nullcontext(Mock()), None, self.updates.append))


def _runner() -> ScenarioRunner:
    fake = FakePlatformRun(_PING, only=("redis",))
    return ScenarioRunner(topology(), fake.platform, fake.clock, 1, fake.history, fake.clock.now_s())


def test_a_verdict_is_on_standard_error_before_the_next_scenario_starts(tmp_path: Path) -> None:
    names = ("conformance/cache-answer", "conformance/cache-port")
    result = CliRunner().invoke(run, [*names, "--verbose", "--runtime", "fake", "--report", str(tmp_path)])
    lines = [line for line in result.stderr.splitlines() if "conformance/" in line]
    assert [line.split()[0] for line in lines] == ["[1/2]", "PASS", "[2/2]", "PASS"]
    assert " 1/2, ~" in lines[1]
    assert lines[3].endswith(" 2/2")
    assert " left" not in result.stdout


def test_a_verdict_does_not_wait_for_other_lanes() -> None:
    shown, waited = threading.Event(), []
    slow = replace(_PING, name="pings/slow", lane="a", run=lambda _: waited.append(shown.wait(_DEADLINE_S)))
    StackSession(_runner(), lambda _: shown.set()).run((slow, replace(_PING, lane="b")), Mock())
    assert waited == [True]


def test_where_contention_is_measured_a_live_verdict_takes_no_further_judging() -> None:
    judge, show = Mock(return_value=passed("fine")), Mock()
    runner = replace(_runner(), meter=Mock(since=lambda _: Contention()))
    StackSession(runner, show).run((replace(_PING, judge=judge),), Mock())
    assert (judge.call_count, show.call_count, runner.judged) == (1, 1, {})


def test_a_reason_is_redacted() -> None:
    runner, shown = _runner(), list[LiveVerdict]()
    secret = next(iter(runner.stack.secrets.values()))
    StackSession(runner, shown.append).run((replace(_PING, judge=lambda _: failed(f"rejected {secret}")),), Mock())
    assert shown[0].reason.startswith("rejected ")
    assert secret not in shown[0].reason


def test_workers_send_their_verdicts_and_that_of_a_dead_one_comes_last(tmp_path: Path) -> None:
    display = _Display(tmp_path)
    record = display.run(TABLE["rig/dies"], _PING, TABLE["platform/loses"], jobs=2)
    assert {update.verdict for update in display.updates} == set(map(LiveVerdict.of, record.scenarios))
    assert [(one.done, one.remaining_s is not None) for one in display.updates] == [(1, True), (2, True), (3, False)]


@pytest.mark.parametrize("interrupted", [False, True])
def test_a_pass_that_the_report_does_not_confirm_is_corrected(tmp_path: Path, *, interrupted: bool) -> None:
    def spoil(context: ScenarioContext) -> None:
        replace(context, scenario=_PING.name).record("late", "redis", Outcome.FAILED)
        if interrupted:
            raise KeyboardInterrupt

    display = _Display(tmp_path)
    with pytest.raises(KeyboardInterrupt) if interrupted else nullcontext():
        display.run(_PING, replace(TABLE["pings/1"], run=spoil))
    assert len(display.updates) == (2 if interrupted else 3)
    head, _ = verdict_lines(display.updates[-1], coloured=False)
    assert " ".join(head.split()) == "FAIL pings/0 CORRECTED, was PASS"


def test_the_lines_fit_80_columns_and_have_no_escapes() -> None:
    verdict = LiveVerdict(max(SCENARIOS, key=len), Status.UNKNOWN, "\x1b[31mlong\n" * 99, beyond_fidelity=True)
    lines = verdict_lines(VerdictUpdate(verdict, 100, 372, 7200), coloured=False)
    assert lines[0].endswith(" 100/372, ~120 min left")
    assert lines[1].lstrip().startswith("not provable on these images: long long")
    assert all(len(line) <= 80 and line.isprintable() for line in lines)


def _batch(names: Sequence[str], seconds: float, stacks: int = 1) -> Batch:
    steps = tuple((replace(_PING, name=name, expected_duration_s=seconds),) for name in names)
    return Batch(Mock(), steps, (Mock(group=""),) * stacks)


@pytest.mark.parametrize("pace", [0.5, 1, 2])
def test_the_remaining_time_follows_the_pace(pace: float) -> None:
    remaining = RemainingTime([_batch("abc", 6000)])
    remaining.begin("a", 0)
    assert remaining.end("a", 6000 * pace) == pytest.approx(12000 * pace, rel=0.01)


def test_stacks_share_what_remains_and_what_runs_is_partly_done() -> None:
    remaining = RemainingTime([_batch("abcd", 100, stacks=2)])
    remaining.begin("a", 0)
    remaining.begin("b", 0)
    assert remaining.end("a", 100) == 100


def test_a_later_batch_counts_with_its_start_which_does_not_change_the_pace() -> None:
    remaining = RemainingTime([_batch("a", 100), _batch("bc", 100)])
    remaining.begin("a", 0)
    assert remaining.end("a", 100) == START_S[""] + 200
    remaining.begin("b", 5000)
    assert remaining.end("b", 5100) == 100
