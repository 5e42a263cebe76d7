"""A prediction of step 1 and a drill's answer to it are one finding."""

from __future__ import annotations

import pytest

from sim.result import Rule, Severity, Step, StepRun, measured
from sim.verdict import Status
from sim.verify.checks.predicted.confirmation import settled

_RULE = Rule("cache-unbounded", Step.ACCEPTED, Severity.WARNING, "A cache has no bound")
_PREDICTED = StepRun(Step.ACCEPTED, (_RULE.failed("cache", "It may be killed."), _RULE.failed("other", "So may it.")))


@pytest.mark.parametrize(
    ("answer", "verb"), [(measured(_RULE).failed, "confirms"), (measured(_RULE).passed, "withdraws")]
)
def test_a_drills_answer_takes_the_place_of_its_own_prediction_only(answer, verb):
    first, drilled = settled([_PREDICTED, StepRun(Step.SURVIVES, (answer("cache", "It was filled."),))])
    assert [each.subject for each in first.results] == ["other"]
    assert drilled.results[0].evidence == (f"this {verb} what step 1 predicted: It may be killed.",)


def test_a_prediction_stays_where_the_drill_could_not_tell():
    first, drilled = settled([_PREDICTED, StepRun(Step.SURVIVES, (measured(_RULE).unknown("cache", "No login."),))])
    assert first == _PREDICTED
    assert drilled.results[0].status is Status.UNKNOWN
