"""Mutation tests of the access checks: they must detect each loosened permission, and pass without a mutant."""

from __future__ import annotations

from sim.scenarios.isolation.checks.mutations import AFTER, BEFORE, Mutations

from sim.checks.operations import INTENT, MUTANT, SEEN
from sim.history import Observation, Outcome
from sim.scenario import Evidence
from sim.verdict import Status, Verdict, failed, passed, unknown
from tests.unit.samples.histories.drill_histories import evidence, seen


def _nobody_let_in(given: Evidence) -> Verdict:
    """The check under test: nobody was let in."""
    if not given.observations:
        return unknown("nothing was tried")
    return failed("let in") if any(o.detail["let_in"] for o in given.observations) else passed("closed")


def _attempt(mutant: str, check: str, *, let_in: bool = False) -> Observation:
    detail = {"mutant": mutant, "check": check, "op": "attempt", "detail": {"let_in": let_in}}
    return Observation(1.0, "drill", "rig", SEEN, "redis", Outcome.OK, detail)


_HISTORY = (
    _attempt(BEFORE, "old"),
    seen(2.0, MUTANT, name="m", operator="open"),
    _attempt("m", "old", let_in=True),
    _attempt(AFTER, "old"),
)


def _status(*observations: Observation) -> Status:
    judge = Mutations({"old": _nobody_let_in, "new": _nobody_let_in}, added=frozenset({"new"}))
    return judge(evidence(observations)).status


def test_check_added_later_is_required_only_if_the_run_announced_it() -> None:
    """Histories of earlier versions do not have it."""
    announced = seen(0.0, INTENT, tries=["old", "new"])
    assert _status(*_HISTORY) is Status.PASS
    assert _status(announced, *_HISTORY) is Status.UNKNOWN
    assert _status(announced, *_HISTORY, _attempt(BEFORE, "new"), _attempt(AFTER, "new")) is Status.PASS


def test_undetected_mutant_fails_and_missing_evidence_is_unknown() -> None:
    unnoticed = [_attempt("m", "old") if o.detail.get("mutant") == "m" else o for o in _HISTORY]
    assert _status(*unnoticed) is Status.FAIL
    assert _status() is Status.UNKNOWN
    assert _status(*_HISTORY[1:]) is Status.UNKNOWN


def test_mutant_without_a_confirmed_effect_is_unknown() -> None:
    silent = [seen(2.0, MUTANT, outcome=Outcome.INDETERMINATE, name="m") if o.op == MUTANT else o for o in _HISTORY]
    assert _status(*silent) is Status.UNKNOWN
