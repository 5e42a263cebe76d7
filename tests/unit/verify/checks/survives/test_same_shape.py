"""What is reported of a workload that another stood for, and of one whose readiness delay was shortened."""

from __future__ import annotations

from dataclasses import replace

import pytest

from sim.history import Observation
from sim.result import Result, Step
from sim.verify.checks.coverage import coverage_of
from sim.verify.checks.judge import VerifyEvidence, judge_step
from sim.verify.checks.survives.data.durability import WRITES_LOST
from sim.verify.checks.survives.same_shape import judge_with_same_shapes
from sim.verify.checks.survives.workloads import judge_survives
from sim.verify.events import operations as ops
from sim.verify.events.drill_names import DRAINED
from tests.unit.samples.verifications.verify_live_sample import inventory_of, outcomes, seen, subject
from tests.unit.verify.checks.survives.survives_helpers import DATABASE, SHOP, with_ledger

TWIN = DATABASE | {"metadata": DATABASE["metadata"] | {"name": "twin"}}
BOTH = inventory_of(DATABASE, TWIN)


def stood_for(*own_drills: str) -> Observation:
    detail = {"wanted": 1, "fidelity": "documented", "service": "", "real_server": True, "own_drills": own_drills}
    return seen(ops.SUBJECT, TWIN, part=ops.SURVIVES, same_as=subject(DATABASE), **detail)


def judged(history: list[Observation]) -> list[Result]:
    return judge_with_same_shapes(lambda inventory: judge_survives(history, inventory), history, BOTH)


def test_a_twin_has_the_finding_at_its_own_place_and_without_numbers() -> None:
    measured, same = (
        each for each in judged([*with_ledger(loses=True), stood_for()]) if each.rule.name == "writes-lost"
    )
    assert same.key == ("writes-lost", subject(TWIN), DRAINED)
    assert (same.severity, same.place.file) == ("critical", "twin/spec/template/spec/volumes/0")
    assert (same.message, same.same_as, same.numbers) == (f"Same as db: {measured.message}", subject(DATABASE), {})
    assert (measured.same_as, measured.numbers["lost"]) == ("", 21)


def test_a_twin_of_a_healthy_server_passes_and_does_not_count_as_drilled() -> None:
    history = [seen(ops.CLUSTER, "", shared=False, command=""), *with_ledger(loses=False), stood_for()]
    assert outcomes(judged(history), "writes-lost") == [("PASS", "db"), ("PASS", "twin")]
    assert "1 of 2 stateful servers were drilled, representing 1 more" in str(coverage_of(history, BOTH))


def test_a_twin_of_a_server_without_evidence_is_unknown() -> None:
    history = [with_ledger(loses=False)[0], stood_for()]
    assert not coverage_of([seen(ops.CLUSTER, "", shared=False, command=""), *history], BOTH).same_servers
    results = judged(history)
    assert [(each.status, each.subject) for each in results] == [
        ("UNKNOWN", subject(each)) for each in (DATABASE, TWIN)
    ]


def test_a_twin_gets_no_result_about_the_logins_or_the_journeys_of_the_other() -> None:
    rejected = seen(ops.LOGIN_REJECTED, DATABASE, ok=False, part=ops.SURVIVES, server=subject(TWIN), count=9)
    journey = seen(ops.JOURNEY, "Journey order", ok=False, part=ops.SURVIVES, entries=[subject(DATABASE)])
    evidence = VerifyEvidence([*with_ledger(loses=False), stood_for(), rejected, journey], BOTH, None)
    results = judge_step(Step.SURVIVES, [Step.SURVIVES], evidence, finished=False)
    assert outcomes(results, "writes-lost") == [("PASS", "db"), ("PASS", "twin")]
    assert outcomes(results, "login-rejected") == [("error", "db")]
    assert outcomes(results, "journey-not-tested") == [("UNKNOWN", "db")]


def test_a_drill_that_the_twin_had_itself_is_not_copied() -> None:
    own = [replace(each, target=subject(TWIN)) for each in with_ledger(loses=False)[1:]]
    results = judged([*with_ledger(loses=True), stood_for(DRAINED), *own])
    assert outcomes(results, "writes-lost") == [("critical", "db"), ("PASS", "twin")]


@pytest.mark.parametrize("failing", [DATABASE, TWIN])
def test_a_twin_keeps_the_worse_of_its_own_result_and_the_others(failing) -> None:
    own = [
        (WRITES_LOST.failed if body is failing else WRITES_LOST.passed)(subject(body), "") for body in (DATABASE, TWIN)
    ]
    results = judge_with_same_shapes(lambda _inventory: own, [stood_for()], BOTH)
    assert outcomes(results, "writes-lost")[1] == ("critical", "twin")


@pytest.mark.parametrize(("unready_s", "downtime_s"), [(47.0, 47.0), (8.0, 10.0)])
def test_the_downtime_includes_the_real_delay(unready_s: float, downtime_s: float) -> None:
    real = {"delay_s": 45, "unready_s": unready_s}
    history = [
        replace(each, detail={**each.detail, **real}) if each.detail.get("phase") == "heal" else each
        for each in with_ledger(loses=False)
    ]
    *_, single = judge_survives(history, SHOP)
    assert single.numbers["outage_s"] == pytest.approx(downtime_s, abs=0.3)
    assert "initial delay of 45 s" in single.evidence[-1]
