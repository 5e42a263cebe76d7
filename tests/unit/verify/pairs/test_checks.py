"""The results of the drills ``freeze``, ``outage+delete``, ``slow+load`` and ``mid-write``, from histories."""

from dataclasses import replace

import pytest

from sim.checks import operations as ledger
from sim.history import Observation, Outcome
from sim.verify.checks.survives.clients.retries import judge_retries
from sim.verify.checks.survives.clients.starts_without import judge_starts_without
from sim.verify.checks.survives.hangs import judge_hangs
from sim.verify.checks.survives.journeys.half_done import judge_half_done
from sim.verify.checks.survives.left_turns import judge_left_turns
from sim.verify.events import operations as ops
from sim.verify.events.drills import Frozen, ProbeReaction, TurnLeftOut
from sim.verify.events.journeys import AimingBrokenOff, UnansweredWriteFound, WriteAimedAt
from sim.verify.events.pairs import Flow, SlowedDown, StartedWithout
from tests.unit.samples.verifications.verify_live_sample import seen, subject
from tests.unit.verify.checks.conditions.histories import verdicts
from tests.unit.verify.checks.survives.clients_helpers import API, SHOP, STORE, WEB, request, stuck, turn

_WEB, _STORE = subject(WEB), subject(STORE)
_QUIET = {"contention": (), "lost_s": 0.0}
_BUSY = {"contention": ((0.0, 30.0, 0.9, 0.0, 0.0),), "lost_s": 30.0}
_NOT_READY = {"reason": "NotReady", "message": "", "container": "main", "definite": True, "doubt": ""}
ABSENT, FAILS, SUCCEEDS, UNSEEN = ProbeReaction


def _history(*events, drill="outage+delete"):
    return [Observation(20.0, drill, "rig", each.op, each.target, each.outcome, each.to_detail(str)) for each in events]


@pytest.mark.parametrize(
    ("liveness", "readiness", "wanted", "expected"),
    [
        (FAILS, ABSENT, 1, "PASS"),
        (ABSENT, FAILS, 1, "warning"),
        (SUCCEEDS, SUCCEEDS, 2, "warning"),
        (SUCCEEDS, FAILS, 2, "note"),
        (UNSEEN, FAILS, 1, "not checked"),
    ],
)
def test_only_a_failing_liveness_probe_restarts_what_hangs(liveness, readiness, wanted, expected):
    probes = {"liveness": liveness, "readiness": readiness, "acts_after_s": 30}
    frozen = Frozen(target=_WEB, outcome=Outcome.OK, container="main", held_s=7, wanted=wanted, **probes)
    assert verdicts(judge_hangs(_history(frozen), SHOP), "hang-not-restarted") == expected


_PAGE, _URL = Flow(path="/", is_named=False, works=True), Flow(path="/", is_named=True, works=True)
_JOURNEY = Flow(journey="order", is_named=True, works=True)
_FAILING = Flow(path="/orders", is_named=True, works=False)


def _start(outcome, *flows, has_recovered=True):
    start = StartedWithout(target=_WEB, outcome=outcome, dependencies=(_STORE,), flows=flows, waited_s=45)
    healing = seen(ledger.FAULT, WEB, ok=has_recovered, at_s=25, name="outage+delete", phase="heal", **_NOT_READY)
    return turn(*_history(start), healing, drill="outage+delete", hit=[WEB, STORE])


def _outage_of_another():
    held = seen(ops.HELD, API, at_s=26, held_s=21, clients={_WEB: {}})
    return turn(request(7, status=503), held, drill="outage", hit=[API])


@pytest.mark.parametrize(
    ("history", "expected"),
    [
        (_start(Outcome.OK, _JOURNEY), "PASS"),
        (_start(Outcome.FAILED, _JOURNEY, _FAILING), "error"),
        (_start(Outcome.FAILED, _URL), "error"),
        (_start(Outcome.FAILED, _URL, _FAILING), "warning"),
        (_start(Outcome.FAILED, _PAGE), "warning"),
        ([*_start(Outcome.FAILED, _PAGE), *_outage_of_another()], "error"),
        (_start(Outcome.FAILED, _JOURNEY, has_recovered=False), "not checked"),
        (_start(Outcome.INDETERMINATE, _JOURNEY), "not checked"),
    ],
)
def test_a_start_that_waits_is_an_error_only_if_real_work_does_without_the_dependency(history, expected):
    assert verdicts(judge_starts_without(history, SHOP), "cannot-start-without") == expected


_SLOWED = SlowedDown(
    target=_WEB,
    outcome=Outcome.OK,
    dependency=_STORE,
    delay_s=3,
    rate_per_s=20,
    requested=(_WEB,),
    delayed_per_s=20,
    usual_calls_per_s=20,
    slow_calls_per_s=20,
    recovery_s=1,
    **_QUIET,
)
_DOWN = replace(_SLOWED, outcome=Outcome.FAILED, recovery_s=60)


@pytest.mark.parametrize(("calls_per_s", "expected"), [(2, "PASS"), (40, "PASS"), (60, "warning")])
def test_a_single_retry_passes_and_two_multiply_the_calls(calls_per_s, expected):
    history = _history(replace(_SLOWED, slow_calls_per_s=calls_per_s))
    assert verdicts(judge_retries(history, SHOP), "retries-multiply-calls") == expected


@pytest.mark.parametrize(("calls_per_s", "expected"), [(20, "PASS"), (60, "warning")])
def test_a_cache_that_is_no_longer_filled_is_no_retry(calls_per_s, expected):
    history = _history(replace(_SLOWED, usual_calls_per_s=2, slow_calls_per_s=calls_per_s))
    assert verdicts(judge_retries(history, SHOP), "retries-multiply-calls") == expected


@pytest.mark.parametrize(
    ("history", "expected"),
    [
        (_history(_SLOWED), "PASS"),
        (_history(_DOWN), "error"),
        (_history(replace(_DOWN, **_BUSY)), "UNKNOWN"),
        ([*_history(_DOWN, drill="x"), replace(stuck(Outcome.OK), scenario="x")], "not checked"),
    ],
)
def test_an_outage_that_the_load_keeps_up_is_an_error(history, expected):
    assert verdicts(judge_retries(history, SHOP), "outage-outlasts-its-cause") == expected


_AIMED = WriteAimedAt(
    target="Journey order",
    outcome=Outcome.OK,
    id="a",
    sender=_WEB,
    server=_STORE,
    holds_answer=False,
    was_acknowledged=False,
)
_HALF = UnansweredWriteFound(target="Journey order", outcome=Outcome.FAILED, id="a", present=("x",), absent=("y",))
_WHOLE = replace(_HALF, outcome=Outcome.OK, present=("x", "y"), absent=())


@pytest.mark.parametrize(
    ("events", "expected"),
    [
        ([_AIMED, _HALF], "warning"),
        ([_AIMED, _WHOLE], "PASS"),
        ([_AIMED, _HALF, _WHOLE], "PASS"),
        ([_AIMED], "UNKNOWN"),
        ([_AIMED, replace(_WHOLE, outcome=Outcome.INDETERMINATE)], "not checked"),
        ([replace(_AIMED, was_acknowledged=True)], ""),
        ([replace(_AIMED, outcome=Outcome.FAILED)], ""),
    ],
)
def test_a_write_without_an_answer_must_be_everywhere_or_nowhere(events, expected):
    assert verdicts(judge_half_done(_history(*events), SHOP), "journey-half-done") == expected


def test_a_drill_that_has_tried_only_some_points_is_unknown():
    broken_off = AimingBrokenOff(target=_WEB, outcome=Outcome.FAILED, message="no answer")
    assert verdicts(judge_half_done(_history(_AIMED, _WHOLE, broken_off), SHOP), "journey-not-tested") == "UNKNOWN"
    assert verdicts(judge_half_done(_history(_AIMED, _WHOLE), SHOP), "journey-not-tested") == ""


@pytest.mark.parametrize(("holds_answer", "expected"), [(False, "not checked"), (True, "")])
def test_a_request_that_sim_could_not_hold_is_listed(holds_answer, expected):
    missed = replace(_AIMED, outcome=Outcome.FAILED, holds_answer=holds_answer)
    assert verdicts(judge_half_done(_history(missed), SHOP), "journey-not-tested") == expected


def test_only_what_was_left_for_lack_of_time_is_listed():
    left = TurnLeftOut(target=_WEB, outcome=Outcome.OK, option="hang", is_for_time=True)
    history = _history(left, left, replace(left, option="slow+load", is_for_time=False), replace(left, option="cut"))
    (result,) = judge_left_turns(history, SHOP)
    assert (result.status, result.fix) == ("UNKNOWN", "--drills hang,cut")


@pytest.mark.parametrize("check", [judge_hangs, judge_starts_without, judge_retries, judge_half_done, judge_left_turns])
def test_nothing_passes_without_evidence(check):
    assert list(check([], SHOP)) == []
