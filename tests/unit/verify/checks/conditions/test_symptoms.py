"""The limits of each explanation of a symptom. All have started after 20 s, and a fault lasts from 100 s to 130 s."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

import pytest

from sim.facts import Facts
from sim.history import Outcome
from sim.not_checked import NotChecked
from sim.result import Result, Severity
from sim.verdict import Status
from sim.verify.checks.fast import SLOW_SERVER
from sim.verify.checks.survives.clients.reconnects import NO_RECONNECT
from sim.verify.checks.survives.data.durability import WRITES_LOST
from sim.verify.checks.survives.drain import DRAIN_BLOCKED
from sim.verify.checks.survives.recovery import NO_RETURN
from sim.verify.checks.survives.upgrade.judge import STALLS
from sim.verify.checks.symptoms.account import judge_symptoms
from sim.verify.checks.symptoms.after_upgrade import judge_after_upgrade
from sim.verify.checks.symptoms.rules import AFTER_UPGRADE
from sim.verify.events.event import Event
from sim.verify.events.servers import Write
from tests.unit.verify.checks.conditions.histories import verdicts
from tests.unit.verify.symptoms.account_helpers import (
    CRASH,
    CUT_OFF,
    END,
    FAILED,
    JOURNEY,
    KILL,
    OOM,
    REFUSED,
    REQUEST,
    SLOW,
    STUCK,
    UNREADY,
    at,
    fault,
)
from tests.unit.verify.symptoms.histories import BLOG, DB, WEB, history_of, running_in

_EVICTED = replace(FAILED, created="", reason="Evicted", message="its emptyDir exceeds the limit")
_POD_FAILED = replace(FAILED, created="", reason="Error")
_RETRIED = replace(FAILED, created="Pod shop/mail-*", reason="Error")
_DOWN = replace(UNREADY, lasts=True, duration_s=190)
_LOOPING = replace(UNREADY, reason="CrashLoopBackOff")
_DB_CRASHES = replace(CRASH, target=DB, name="db-0")
_LOAD = fault()


def _left(*events: Event, known: Sequence[Result] = (), of: str = WEB, **of_web: object) -> str:
    """The verdicts on the symptoms of one workload that nothing explains."""
    history = history_of(*events, END, **of_web)
    results = judge_symptoms(history, running_in(history), known)
    return ", ".join(verdicts([result], result.rule.name) for result in results if result.subject == of)


_CASES = {
    "an OOM kill at the start": ([replace(OOM, t_s=10, was_ready=False)], "error"),
    "a slow probe kills at the start": ([replace(KILL, t_s=15, timeout_s=1)], ""),
    "a failing one": (at(KILL, 15), "error"),
    "a pod fails, and the workload starts": (at(_POD_FAILED, 10), ""),
    "it fails later": ([_POD_FAILED], "error"),
    "it is evicted at the start": (at(_EVICTED, 10), "error"),
    "a Job that it creates fails at the start": (at(FAILED, 10), "error"),
    "a request fails right after the start": (at(REQUEST, 22), "warning"),
    "an old pod's crash before the start": ([replace(CRASH, is_old=True, t_s=10)], ""),
    "after it": ([replace(CRASH, is_old=True)], "error"),
    "an old pod that stays down": ([replace(_DOWN, is_old=True, t_s=10)], "error"),
    "slow under load": ([_LOAD, SLOW], ""),
    "slow before the load": ([_LOAD, *at(SLOW, 50)], "warning"),
    "down for good since the load": ([_LOAD, replace(_DOWN, timeout_s=3)], "error"),
    "unready in its own rollout": ([fault(WEB, is_routine=True), UNREADY], ""),
    "unready since before the fault": ([fault(DB), *at(UNREADY, 98)], "warning"),
    "a request under way at the fault": ([fault(DB), replace(REQUEST, t_s=99.5, latency_s=1)], ""),
    "evicted during its server's fault": ([fault(DB), _EVICTED], "error"),
    "or during its own": ([fault(WEB), _EVICTED], "error"),
    "an OOM kill during its server's fault": ([fault(DB), OOM], "warning"),
    "long after it": ([fault(DB), *at(OOM, 200)], "error"),
    "from which it never recovers": ([fault(DB), OOM, replace(_LOOPING, lasts=True)], "error"),
    "a dead connection after its server's fault": ([replace(fault(DB), near=()), *at(CUT_OFF, 200)], ""),
    "after a neighbour's": ([fault(BLOG), *at(CUT_OFF, 200)], ""),
    "after a stranger's": ([replace(fault(BLOG), near=(BLOG,)), *at(CUT_OFF, 200)], "error"),
    "after its own": ([fault(WEB), *at(CUT_OFF, 200)], "error"),
    "a pod that it creates fails without its server": ([fault(DB), _RETRIED], ""),
    "or without itself": ([fault(WEB), _RETRIED], ""),
    "or without a stranger": ([fault(BLOG), _RETRIED], "warning"),
    "none of its like has succeeded": ([replace(_RETRIED, created="Pod shop/bill-*")], "error"),
    "it follows its server's crash": ([_DB_CRASHES, *at(UNREADY, 108), *at(REQUEST, 112)], ""),
    "long after that": ([_DB_CRASHES, *at(UNREADY, 200)], "warning"),
    "it outlasts that": ([_DB_CRASHES, _DOWN], "error"),
    "both stay down": ([replace(_DOWN, target=DB), _DOWN], ""),
    "an OOM kill follows from nothing": ([_DB_CRASHES, OOM], "error"),
    "unready while a stranger restarts": ([replace(CRASH, target=BLOG), UNREADY], "warning"),
    "unready for good after a restart": ([fault(WEB), CRASH, _DOWN], "error"),
    "it restarts for a while": ([_LOOPING], "warning"),
    "it restarts to the end": ([_LOOPING, replace(_LOOPING, lasts=True)], "error"),
    "its node evicts it": ([replace(_EVICTED, message="The node was low on memory")], "UNKNOWN"),
    "it fits on no node": ([replace(STUCK, reason="Unschedulable", message="0/3 nodes")], "UNKNOWN"),
    "its PVC is missing": ([replace(STUCK, reason="Unschedulable", message='0/3 nodes: "data" not found')], "error"),
    "requests fail to the end": (at(REQUEST, 270, 280, 290, 299), "error"),
    "only two": (at(REQUEST, 270, 299), "warning"),
    "only briefly": (at(REQUEST, 297, 298, 299), "warning"),
    "before a fault and after it": ([fault(DB), *at(REQUEST, 40, 60, 200)], "error"),
    "only before it": ([fault(DB), *at(REQUEST, 40, 60, 80)], "warning"),
    "once before and once after": ([fault(DB), *at(REQUEST, 40, 200)], "warning"),
}


@pytest.mark.parametrize("case", _CASES)
def test_what_is_left_of_an_applications_symptoms(case):
    events, expected = _CASES[case]
    assert _left(*events) == expected


@pytest.mark.parametrize(
    ("disturbance", "symptom", "expected"),
    [
        (fault(DB), OOM, ""),
        (fault(BLOG), OOM, "error"),
        (fault(DB), replace(OOM, t_s=200), "error"),
        (fault(DB, is_routine=True), CRASH, ""),
    ],
)
def test_a_server_may_crash_or_fill_its_memory_only_during_its_own_drill(disturbance, symptom, expected):
    assert _left(disturbance, replace(symptom, target=DB), of=DB) == expected


_NOT_BACK = NO_RETURN.failed(DB, "down")
_UNDECIDED = NO_RETURN.unknown(DB, "late", facts=Facts(reason="Unhealthy"))
_OVERLOADED = SLOW_SERVER.failed(DB, "restarted", severity=Severity.ERROR)
_AFTER = [fault(DB), *at(CRASH, 200)]


@pytest.mark.parametrize(
    ("finding", "events", "expected"),
    [
        (_NOT_BACK, _AFTER, ""),
        (_NOT_BACK, [fault(DB), *at(CRASH, 50)], "error"),
        (_NOT_BACK, [fault(DB), *at(OOM, 200)], "error"),
        (_NOT_BACK, [replace(fault(BLOG), near=(BLOG,)), *at(CRASH, 200)], "error"),
        (_NOT_BACK, [_DOWN], ""),
        (_UNDECIDED, _AFTER, ""),
        (replace(_UNDECIDED, not_checked=NotChecked.NO_ACCESS), _AFTER, "error"),
        (NO_RETURN.unknown(DB, "not disrupted"), _AFTER, "error"),
        (WRITES_LOST.failed(DB, "predicted", facts=Facts(predicted=True)), _AFTER, "error"),
        (DRAIN_BLOCKED.failed(DB, "never evicted"), [_LOAD, CRASH], "error"),
        (NO_RECONNECT.failed(WEB, "stuck"), at(REQUEST, 200), ""),
        (NO_RECONNECT.passed(WEB, "back"), at(REQUEST, 200), "warning"),
        (NO_RECONNECT.failed(WEB, "stuck"), _AFTER, "error"),
        (_OVERLOADED, [_LOAD, CRASH], ""),
        (_OVERLOADED, [_LOAD, *at(CRASH, 200)], "error"),
    ],
)
def test_a_finding_stands_only_for_the_symptoms_that_can_follow_from_it(finding, events, expected):
    assert _left(*events, known=[finding]) == expected


_NOT_MIGRATED = {"skipped_jobs": ("migrate",)}


@pytest.mark.parametrize(
    ("start", "symptom", "expected"),
    [
        (_NOT_MIGRATED, CRASH, "error"),
        (_NOT_MIGRATED, replace(CRASH, log=""), "error"),
        (_NOT_MIGRATED, replace(CRASH, log="Error: no such table: orders"), "UNKNOWN"),
        (_NOT_MIGRATED, KILL, "UNKNOWN"),
        (_NOT_MIGRATED, replace(KILL, log=CRASH.log), "error"),
        ({"may_miss_api_server": True}, CRASH, "UNKNOWN"),
        ({"has_made_up_values": True}, CRASH, "UNKNOWN"),
        ({"has_made_up_values": True}, UNREADY, "warning"),
        ({"has_made_up_values": True}, STUCK, "error"),
        ({"stand_ins": ("main",)}, CRASH, ""),
        ({"stand_ins": ("main",)}, STUCK, "error"),
    ],
)
def test_what_sim_has_supplied_casts_doubt_only_on_errors_that_it_could_cause(start, symptom, expected):
    assert _left(symptom, **start) == expected


_STALLED = STALLS.failed(WEB, "down", severity=Severity.ERROR)


@pytest.mark.parametrize(
    ("symptoms", "known", "expected"),
    [
        ([CRASH], [_STALLED], ""),
        ([CRASH], [replace(_STALLED, status=Status.PASS)], "error"),
        ([CRASH], [replace(_STALLED, severity=Severity.WARNING)], "error"),
        ([CRASH], [replace(_STALLED, status=Status.UNKNOWN, not_checked=NotChecked.NO_ACCESS)], "error"),
        ([replace(CRASH, is_old=True)], [], "error"),
        ([replace(STUCK, was_ready=False)], [], "error"),
        ([CRASH, replace(_DB_CRASHES, is_old=True, was_ready=False)], [], ""),
    ],
)
def test_after_an_upgrade_only_a_reported_error_or_an_old_outage_hides_a_symptom(symptoms, known, expected):
    history = history_of(*symptoms, END)
    assert verdicts(judge_after_upgrade(history, running_in(history), known), AFTER_UPGRADE.name) == expected


_WRITE = Write(t_s=200, target=WEB, outcome=Outcome.FAILED, id="1", latency_s=0.1, intended_s=0)


@pytest.mark.parametrize(
    ("events", "expected"),
    [
        ([_WRITE], "warning"),
        ([replace(_WRITE, outcome=Outcome.OK)], ""),
        ([fault(WEB), replace(_WRITE, t_s=140, latency_s=20)], ""),
        ([_LOAD, *at(REQUEST, 110)], "warning"),
        ([_LOAD, replace(REQUEST, t_s=110, latency_s=5)], ""),
        ([*JOURNEY, REFUSED], "warning"),
        ([replace(REFUSED, t_s=29), *JOURNEY], ""),
        ([replace(JOURNEY[0], outcome=Outcome.FAILED), JOURNEY[1], REFUSED], ""),
    ],
)
def test_a_failed_write_or_request_is_a_symptom_from_when_it_was_sent(events, expected):
    assert _left(*events) == expected
