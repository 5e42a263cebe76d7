"""When a journey's writes count as survived, and when a journey that does not work is an error."""

from __future__ import annotations

import pytest

from sim.history import Observation, Outcome
from sim.verify.checks.survives.journeys.judge import judge_journeys
from sim.verify.checks.survives.journeys.rules import IN_DRILLS
from sim.verify.checks.survives.written import writes_by_entry
from sim.verify.events import operations as ops
from tests.unit.samples.verifications.verify_live_sample import Object, seen
from tests.unit.verify.checks.conditions.histories import changed, verdicts
from tests.unit.verify.checks.starts_helpers import start
from tests.unit.verify.journeys.shop import INVENTORY, STORE, WEB, WORKER

_NAME = "Journey order"
_TRIED = seen(ops.JOURNEY, _NAME, at_s=1, part=ops.SURVIVES, entries=[WEB], path=[WEB, STORE])


def _write(name: str, at_s: float = 2, *, ok: bool = True) -> Observation:
    return seen(ops.JOURNEY_WRITE, _NAME, ok=ok, at_s=at_s, part="kill", id=name, latency_s=0, intended_s=0)


def _count(*stores: dict[str, int], at_s: float = 5, **detail: object) -> Observation:
    tallies = [
        {
            "store": {"workload": STORE, "location": {"kind": "list", "name": str(number), "role": "stored"}},
            "usual": 1,
            "found": found,
        }
        for number, found in enumerate(stores)
    ]
    return seen(ops.JOURNEY_COUNT, _NAME, at_s=at_s, part="kill", when="", tallies=tallies, **{"hit": [WEB]} | detail)


def _refused_fault(at_s: float, part: str = "kill") -> Observation:
    return seen(ops.TURN, "", at_s=at_s, part=part, hit=[])


_KEPT = [_write("a"), _count({"a": 1})]
_LOST = [_write("a"), _count({"a": 0})]
_VANISHED = [_write("a", 0), _count({"a": 0})]
_JOB = seen(
    ops.JOB, "Job shop/migrate", part="kill", run="early", state="", backoff_limit=0, in_place=False, helm_hook=False
)
_CASES = {
    "kept": (_KEPT, "PASS", (1, 1)),
    "lost": (_LOST, "critical", (0, 1)),
    "never acknowledged": ([_write("a"), _write("b", ok=False), _count({"a": 1, "b": 0})], "PASS", (1, 1)),
    "not looked for": ([_write("a"), _count({})], "", (0, 0)),
    "not counted": ([_write("a"), _count({"a": 1}, ok=False)], "", (0, 0)),
    "the fault hit something else": ([_write("a"), _count({"a": 1}, hit=[WORKER])], "", (0, 0)),
    "and lost it all the same": ([_write("a"), _count({"a": 0}, hit=[WORKER])], "critical", (0, 1)),
    "the fault was refused": ([*_KEPT, _refused_fault(6)], "", (0, 0)),
    "other faults were": ([_refused_fault(1.5), *_KEPT, _refused_fault(6, "drain")], "PASS", (1, 1)),
    "only late": ([*_LOST, _count({"a": 1}, at_s=9)], "PASS", (1, 1)),
    "later in one store of two": ([*_LOST, _count({"a": 1}, {"a": 0}, at_s=9)], "critical", (0, 1)),
    "it had been there": (_VANISHED, "critical", (0, 1)),
    "until sim ran a Job": ([*_VANISHED, _JOB], "", (0, 0)),
    "which explains none that never arrived": ([*_LOST, _JOB], "critical", (0, 1)),
}


@pytest.mark.parametrize("case", _CASES)
def test_a_write_has_survived_if_it_was_acknowledged_met_a_fault_and_was_found(case):
    history, expected, survived_of_counted = _CASES[case]
    assert verdicts(judge_journeys([_TRIED, *history], INVENTORY), IN_DRILLS.lost.name) == expected
    (writes,) = writes_by_entry([_TRIED, *history], INVENTORY)[WEB]
    assert (writes.survived, writes.counted) == survived_of_counted


@pytest.mark.parametrize(
    ("history", "expected"),
    [
        (_KEPT, ""),
        ([], "not checked"),
        ([_write("a", ok=False), _count({})], "UNKNOWN"),
        (changed(_KEPT, ops.JOURNEY_COUNT, Outcome.FAILED), "UNKNOWN"),
        (changed(_KEPT, ops.JOURNEY_COUNT, Outcome.INDETERMINATE), "not checked"),
        (changed(_KEPT, ops.JOURNEY_COUNT, refusal="POST / answered 500"), "UNKNOWN"),
    ],
)
def test_a_journey_that_should_have_been_counted_leaves_the_verdict_open(history, expected):
    assert verdicts(judge_journeys([_TRIED, *history], INVENTORY), "journey-not-tested") == expected


@pytest.mark.parametrize(("workers", "expected"), [([WORKER], "PASS"), ([WORKER, WEB], "")])
def test_one_of_several_workers_may_have_been_idle(workers, expected):
    tried = changed([_TRIED], ops.JOURNEY, workers=workers, path=[WEB, WORKER])
    results = list(judge_journeys([*tried, _write("a"), _count({"a": 1}, hit=[WORKER])], INVENTORY))
    assert verdicts(results, IN_DRILLS.lost.name) == expected
    assert verdicts(results, "journey-not-tested") == ("" if expected else "not checked")


@pytest.mark.parametrize(
    ("started", "status", "part", "expected"),
    [
        ({}, 500, ops.SURVIVES, "error"),
        ({}, 500, ops.UPGRADE, "not checked"),
        ({"ok": False}, 500, ops.SURVIVES, "UNKNOWN"),
        ({"skipped_jobs": ["migrate"]}, 500, ops.SURVIVES, "UNKNOWN"),
        ({"skipped_jobs": ["migrate"]}, 413, ops.SURVIVES, "error"),
    ],
)
def test_a_journey_that_fails_before_any_fault_is_an_error_unless_sim_may_be_why(started, status, part, expected):
    tried = seen(ops.JOURNEY, _NAME, ok=False, part=part, entries=[WEB], culprit=WEB, status=status)
    (result,) = judge_journeys([start(WEB, **started), tried], INVENTORY)
    assert verdicts([result], result.rule.name) == expected


def _queued(*ids: str, **detail: object) -> Object:
    queue = {"workload": STORE, "location": {"kind": "list", "name": "jobs", "role": "queued"}}
    return {"unfinished": [{"queue": queue, "count": 1, "ids": ids}], **detail}


@pytest.mark.parametrize(
    ("history", "expected"),
    [
        pytest.param([_write("a"), _count({"a": 0}, **_queued("a"))], "PASS", id="in the queue"),
        pytest.param([_write("a"), _count({"a": 0}, **_queued("b"))], "critical", id="another is"),
        pytest.param(
            [_write("a"), _count({"a": 0}, **_queued("b", is_flowing=False))], "critical", id="and all stands still"
        ),
        pytest.param([_write("a", 0), _count({"a": 0}, **_queued())], "critical", id="it had left the queue before"),
        pytest.param(
            [_write("a"), _count({"a": 0}, **_queued("a")), _count({"a": 1}, at_s=7), _count({"a": 0}, at_s=9)],
            "critical",
            id="it arrives, and then vanishes",
        ),
        pytest.param([_write("a", 0), _count({"a": 1})], "", id="none was sent in the drill"),
    ],
)
def test_a_queue_explains_only_the_missing_writes_that_it_may_hold(history, expected):
    assert verdicts(judge_journeys([_TRIED, *history], INVENTORY), IN_DRILLS.lost.name) == expected
