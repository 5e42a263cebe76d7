"""Drills and load tests that contention leaves undecided are repeated, and every attempt is shown."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, field, replace
from functools import partial

import pytest

from sim.history import ATTEMPT_MARK, Observation, Outcome, only
from sim.result import Result
from sim.support.contention import Contention, Period
from sim.support.settings.objectives import Objective
from sim.verdict import Status
from sim.verify.checks.fast import judge_fast
from sim.verify.checks.survives.attempts import judge_all_attempts, last_attempts
from sim.verify.checks.survives.dropped_requests import judge_dropped
from sim.verify.events import operations as ops
from sim.verify.events.load import HttpLoad, LoadFigures
from sim.verify.observers.attempts import DrillAttempts, load_until_decided
from tests.unit.samples.contention import BUSY_WORDS
from tests.unit.samples.verifications.verify_cluster_sample import Sample
from tests.unit.samples.verifications.verify_live_sample import seen, subject
from tests.unit.verify.checks.survives.clients_helpers import SERVICE, SHOP, WEB, pod, request, turn

_QUIET, _BUSY = 0.0, 0.5
_WELL, _TIMES_OUT, _IS_CUT = (), (request(12, "timeout", latency_s=5),), (request(9.8, "cut"),)


@dataclass
class _Machine:
    share: float = _QUIET

    def since(self, from_s: float) -> Contention:
        return Contention((Period(from_s, from_s + 1000, cpu=self.share),))

    def catch_up(self) -> None:
        """It is never behind."""


@dataclass
class _Rollouts:
    """Each attempt writes the history of a rollout with these requests, on a machine that loses this share."""

    attempts: list[tuple[Sequence[Observation], float]]
    cluster: Sample = field(default_factory=Sample)

    def __post_init__(self) -> None:
        self.platform = self.cluster.run(WEB)
        self.platform.meter = _Machine()

    def run(self, part: str) -> None:
        requests, self.platform.meter.share = self.attempts.pop(0)
        clock = self.platform.recorder.clock
        began_s = clock.now_s()
        *during, end = turn(pod("ending", 10, pre_stop=True), *requests)
        times = {"began_s": began_s, "fault_s": began_s + 5, "contention": self.platform.contention(began_s)}
        for line in (*during, replace(end, detail={**end.detail, **times})):
            self.platform.recorder.history.append(replace(line, scenario=part, t_s=line.t_s + began_s))
        clock.sleep_s(31)

    def results(self) -> list[Result]:
        judged = judge_all_attempts(lambda history: judge_dropped(history, SHOP), list(self.platform.recorder.history))
        return [result for result in judged if result.rule.name == "requests-dropped"]

    def run_until_decided(self, *, is_as_before: bool = True) -> Result:
        DrillAttempts(self.platform, self.results).run_until_decided("rollout", 1, self.run, lambda: is_as_before)
        (result,) = self.results()
        return result


@pytest.mark.parametrize(
    ("attempts", "status"),
    [
        ([(_WELL, _BUSY)], Status.PASS),
        ([(_TIMES_OUT, _QUIET)], Status.FAIL),
        ([(_IS_CUT, _BUSY)], Status.FAIL),
        ([(_TIMES_OUT, _BUSY), (_WELL, _BUSY)], Status.PASS),
        ([(_TIMES_OUT, _BUSY), (_TIMES_OUT, _QUIET)], Status.FAIL),
        ([(_TIMES_OUT, _BUSY), (_TIMES_OUT, _BUSY), (_WELL, _QUIET)], Status.PASS),
        ([(_TIMES_OUT, _BUSY)] * 3, Status.UNKNOWN),
    ],
)
def test_a_drill_is_repeated_until_an_attempt_decides_or_three_are_made(attempts: list, status: Status) -> None:
    rollouts = _Rollouts([*attempts, (_WELL, _QUIET)])
    result = rollouts.run_until_decided()
    assert result.status is status
    assert sum(line.startswith("attempt ") for line in result.evidence) == len(attempts) - 1
    assert len(rollouts.attempts) == 1
    assert len(rollouts.cluster.notes) == len(attempts) - 1
    assert len(only(last_attempts(list(rollouts.platform.recorder.history)), ops.TURN)) == 1


def test_the_result_shows_the_earlier_attempt() -> None:
    result = _Rollouts([(_TIMES_OUT, _BUSY), (_WELL, _BUSY)]).run_until_decided()
    assert result.evidence[0].startswith("attempt 1 (rollout): 1 request failed while its pods were replaced")
    assert result.evidence[0].endswith(f"but {BUSY_WORDS}.")


def test_a_drill_that_has_changed_its_targets_is_not_repeated_and_counts_for_the_verdict() -> None:
    result = _Rollouts([(_TIMES_OUT, _BUSY)]).run_until_decided(is_as_before=False)
    assert (result.status, result.shortage, bool(result.not_checked)) == (Status.UNKNOWN, BUSY_WORDS, False)


def test_what_failed_in_one_attempt_stays_failed_when_another_result_has_the_drill_repeated() -> None:
    rollouts = _Rollouts([(_IS_CUT, _BUSY), (_WELL, _QUIET)])

    def of_another_workload() -> list[Result]:
        return [replace(rollouts.results()[0], subject="other", shortage="the CPU")] if rollouts.attempts else []

    DrillAttempts(rollouts.platform, of_another_workload).run_until_decided("rollout", 1, rollouts.run, lambda: True)
    (result,) = rollouts.results()
    assert result.status is Status.FAIL
    assert result.evidence[-1].startswith("in attempt 1 (rollout); the last gave: ")


def test_an_attempt_that_is_interrupted_decides_nothing() -> None:
    rollouts = _Rollouts([(_TIMES_OUT, _BUSY), (_WELL, _QUIET)])

    def run(part: str) -> None:
        rollouts.run(part)
        if not rollouts.attempts:
            raise KeyboardInterrupt

    with pytest.raises(KeyboardInterrupt):
        DrillAttempts(rollouts.platform, rollouts.results).run_until_decided("rollout", 1, run, lambda: True)
    assert [result.status for result in rollouts.results()] == [Status.UNKNOWN]


@pytest.mark.parametrize(
    ("attempts", "status"),
    [
        ([(0.02, _BUSY)], Status.PASS),
        ([(0.2, _QUIET)], Status.FAIL),
        ([(0.2, _BUSY), (0.02, _BUSY)], Status.PASS),
        ([(0.2, _BUSY), (0.2, _QUIET)], Status.FAIL),
        ([(0.2, _BUSY)] * 3, Status.UNKNOWN),
    ],
)
def test_a_load_test_is_repeated_until_an_attempt_decides(attempts: list[tuple[float, float]], status: Status) -> None:
    platform, left, emptied = _Rollouts([]).platform, list(attempts), []

    def load() -> LoadFigures:
        p99_s, platform.meter.share = left.pop(0)
        objective = Objective(p99_ms=50, rate_per_s=90)
        return LoadFigures(duration_s=10, acknowledged=900, failed=0, p99_s=p99_s, message="", objective=objective)

    figures = load_until_decided(platform, load, before_again=lambda: emptied.append(True))
    platform.recorder.record(HttpLoad(target=subject(SERVICE), outcome=Outcome.OK, load=figures))
    (result,) = judge_fast(list(platform.recorder.history), SHOP)
    assert (result.status, left) == (status, [])
    assert sum(line.startswith("attempt ") for line in result.evidence) == len(emptied) == len(attempts) - 1


def _in_group(number: int, *lines: Observation) -> list[Observation]:
    return [replace(line, scenario="rollout", detail={**line.detail, "drill_group": number}) for line in lines]


@pytest.mark.parametrize(("requests", "status"), [(_IS_CUT, Status.FAIL), (_WELL, Status.PASS)])
def test_another_groups_turn_and_its_repetition_take_no_evidence_away(requests, status) -> None:
    *during, end = _in_group(1, *turn(pod("ending", 10, pre_stop=True), *requests))
    attempt = partial(seen, ATTEMPT_MARK, "", drill="rollout", turn=1)
    of_another = _in_group(
        2,
        replace(seen(ops.TURN, "", hit=[]), t_s=20),
        replace(attempt(number=1, began_s=0.0), t_s=20),
        replace(attempt(number=2, began_s=20.0), t_s=25),
    )
    results = judge_dropped(last_attempts([*during, *of_another, end]), SHOP)
    assert [result.status for result in results if result.rule.name == "requests-dropped"] == [status]
