"""A drill that is repeated cannot take back a failure."""

from __future__ import annotations

from dataclasses import replace
from functools import partial

import pytest

from sim.history import ATTEMPT_MARK, only
from sim.result import Severity
from sim.support.contention import Contention, Period
from sim.verify.checks.survives.attempts import judge_all_attempts, last_attempts, part_of
from sim.verify.checks.survives.dropped_requests import DROPPED
from sim.verify.events import operations as ops
from tests.unit.samples.verifications.verify_live_sample import seen
from tests.unit.verify.checks.conditions.histories import verdicts

_PASS = DROPPED.passed("web", "none")
_ERROR = DROPPED.failed("web", "some")
_WARNING = replace(_ERROR, severity=Severity.WARNING)
_UNDECIDED = DROPPED.unknown("web", "late", shortage="a busy machine")


@pytest.mark.parametrize(
    ("attempts", "is_last_finished", "expected"),
    [
        ([_ERROR, _WARNING], True, "error"),
        ([_WARNING, _ERROR], True, "error"),
        ([_ERROR, replace(_PASS, subject="api")], True, "PASS, error"),
        ([_UNDECIDED, _PASS], True, "PASS"),
        ([_UNDECIDED, _PASS], False, "UNKNOWN"),
        ([_UNDECIDED, _ERROR], False, "UNKNOWN"),
    ],
)
def test_the_worst_failure_of_the_finished_attempts_stays(attempts, is_last_finished, expected):
    ended = partial(seen, ATTEMPT_MARK, "", part=ops.SURVIVES, drill="rollout", turn=1)
    history = [
        seen(ops.WORKS, "web", at_s=5, part="rollout", result=attempts[0]),
        ended(number=1, began_s=0, at_s=10),
        seen(ops.WORKS, "web", at_s=15, part=part_of("rollout", 2), result=attempts[1]),
        ended(number=2, began_s=11, at_s=20, ok=is_last_finished),
    ]
    results = judge_all_attempts(lambda kept: [line.detail["result"] for line in only(kept, ops.WORKS)], history)
    assert verdicts(results, DROPPED.name) == expected


def test_another_turn_of_the_same_drill_is_not_discarded_with_an_attempt():
    ended = seen(ATTEMPT_MARK, "", ok=False, at_s=20, part=ops.SURVIVES, drill="rollout", turn=2, number=1, began_s=10)
    lines = [seen(ops.WORKS, "web", at_s=at_s, part="rollout") for at_s in (5, 15, 25)]
    assert [line.t_s for line in only(last_attempts([*lines, ended]), ops.WORKS)] == [5, 25]


@pytest.mark.parametrize(("cpu", "is_short"), [(0.04, False), (0.06, True)])
def test_contention_is_a_share_of_the_measurement_however_late_in_the_run(cpu, is_short):
    assert bool(Contention((Period(500, 510, cpu=cpu),)).shortage()) == is_short
