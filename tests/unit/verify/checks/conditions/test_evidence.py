"""What counts as tested, and when a step has no evidence."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

import pytest

from sim.history import Observation, Outcome
from sim.result import LIVE_STEPS, Step
from sim.verdict import Status
from sim.verify.checks.coverage import coverage_of
from sim.verify.checks.judge import VerifyEvidence, judge_step
from sim.verify.checks.outcome import no_evidence
from sim.verify.checks.symptoms.rules import EXPLAINED
from sim.verify.events import operations as ops
from sim.verify.events.routes import RouteSource
from tests.unit.samples.verifications.verify_live_sample import Object, seen, subject
from tests.unit.verify.checks.conditions.histories import changed, in_drill, not_recovered, verdicts
from tests.unit.verify.checks.survives.survives_helpers import DATABASE, SHOP, WEB, drill, unread, with_ledger

_CLUSTER = seen(ops.CLUSTER, "", part=ops.STARTS, shared=False)


def _started(workload: Object, **detail: object) -> Observation:
    return seen(ops.START, workload, part=ops.STARTS, **{"own_program": True, "stand_ins": []} | detail)


def _lacks_evidence(step: Step, *history: Observation, steps: Sequence[Step] = LIVE_STEPS) -> bool:
    results = judge_step(step, steps, VerifyEvidence([_CLUSTER, *history], SHOP, None), finished=True)
    return verdicts(results, no_evidence(step).name) == "UNKNOWN"


@pytest.mark.parametrize(
    ("drilled", "lacks_evidence"),
    [
        pytest.param(drill(WEB, gap_s=0), False, id="the application"),
        pytest.param(drill(DATABASE, gap_s=0), True, id="only a stand-in"),
        pytest.param(changed(drill(WEB, gap_s=0), "inject", Outcome.FAILED), True, id="the fault was refused"),
    ],
)
def test_step_5_needs_an_application_that_was_disrupted(drilled, lacks_evidence):
    assert (
        _lacks_evidence(Step.SURVIVES, _started(WEB), _started(DATABASE, own_program=False), *drilled) == lacks_evidence
    )


@pytest.mark.parametrize(("history", "drilled"), [(with_ledger(loses=False), 1), (unread(rig_error=True), 0)])
def test_a_server_counts_as_drilled_only_if_its_data_was_read_afterwards(history, drilled):
    coverage = coverage_of([_CLUSTER, _started(DATABASE), *history], SHOP)
    assert (coverage.disrupted, coverage.drilled_servers) == (1, drilled)


def _failed(reason: str, **detail: object) -> Observation:
    return _started(WEB, ok=False, reason=reason, message="", is_application=True, **detail)


_ON_A_GUESS = _failed("CrashLoopBackOff", guesses=[{"holder": "settings"}])


@pytest.mark.parametrize(
    ("starts", "lacks_evidence"),
    [
        ([_started(WEB)], False),
        ([_started(WEB, own_program=False)], True),
        ([_failed("CrashLoopBackOff")], False),
        ([_failed("FailedMount")], True),
        ([_ON_A_GUESS, _started(DATABASE)], True),
        ([_ON_A_GUESS, _started(DATABASE, is_application=True)], False),
    ],
)
def test_step_3_needs_a_program_that_ran_and_another_step_only_if_it_runs_alone(starts, lacks_evidence):
    assert _lacks_evidence(Step.STARTS, *starts) == lacks_evidence
    assert _lacks_evidence(Step.ISOLATED, *starts, steps=[Step.ISOLATED]) == lacks_evidence
    assert not _lacks_evidence(Step.ISOLATED, *starts)


@pytest.mark.parametrize(("stand_ins", "lacks_evidence"), [([], False), (["sidecar"], True)])
def test_a_skipped_check_that_was_owed_matters_only_if_no_other_has_a_verdict(stand_ins, lacks_evidence):
    skipped = seen(ops.LEFT_OUT, "", part=ops.STARTS, what="the ports", why="no consent", owed=True)
    assert _lacks_evidence(Step.STARTS, _started(WEB, stand_ins=stand_ins), skipped) == lacks_evidence


@pytest.mark.parametrize("has_worked", [True, False])
def test_an_upgrade_covers_only_what_it_has_replaced_and_read(has_worked):
    rollout = seen(ops.UPGRADED, DATABASE, fidelity="documented", not_shown="", replaced=has_worked)
    read = seen(ops.DATA_READ, DATABASE, ok=has_worked, whole=[], moved="", fidelity="documented", recreated=False)
    coverage = coverage_of([_CLUSTER, _started(DATABASE), *in_drill([rollout, read], ops.UPGRADE)], SHOP)
    assert coverage.disrupted == coverage.drilled_servers == int(has_worked)


def test_a_client_is_not_disrupted_by_the_drill_of_a_server_in_the_manifests():
    needs = seen(ops.DEPENDS, WEB, part=ops.SURVIVES, on=[subject(DATABASE)])
    assert _lacks_evidence(Step.SURVIVES, _started(WEB), needs, *drill(DATABASE, gap_s=0))


_UPGRADE = in_drill([seen(ops.UPGRADE_BEGAN, ""), seen(ops.UPDATE, WEB, immutable=[])], ops.UPGRADE)
_ROUTE = replace(seen(ops.REQUEST, "Service shop/web", part=ops.SURVIVES), op=ops.ROUTE)


@pytest.mark.parametrize(
    ("history", "expected"),
    [
        ([], "UNKNOWN"),
        ([_ROUTE, *_UPGRADE], ""),
        ([_ROUTE, *_UPGRADE, *not_recovered(drill(WEB, gap_s=0))], "error"),
    ],
)
def test_the_upgrade_may_be_the_only_drill_and_hides_no_other(history, expected):
    results = judge_step(Step.SURVIVES, LIVE_STEPS, VerifyEvidence(history, SHOP, None), finished=True)
    assert verdicts(results, "does-not-recover") == expected


def test_a_step_that_broke_off_keeps_its_verdicts_and_gets_no_second_unknown():
    results = judge_step(Step.SURVIVES, LIVE_STEPS, VerifyEvidence([_CLUSTER, *_UPGRADE], SHOP, None), finished=False)
    assert [(result.rule.name, result.status) for result in results] == [("upgrade-rejected", Status.PASS)]


@pytest.mark.parametrize(
    ("loads", "expected"), [([], []), ([seen(ops.HTTP_LOAD, WEB, ok=False, part=ops.FAST)], ["service-too-slow"])]
)
def test_in_the_users_cluster_step_6_judges_the_http_load_alone(loads, expected):
    history = [*changed([_CLUSTER], ops.CLUSTER, shared=True), *loads]
    results = judge_step(Step.FAST, LIVE_STEPS, VerifyEvidence(history, SHOP, None), finished=True)
    assert [result.rule.name for result in results] == expected


@pytest.mark.parametrize(("stand_ins", "expected"), [([], "PASS"), (["main"], "")])
def test_the_absence_of_symptoms_passes_only_beside_a_verdict_of_the_step(stand_ins, expected):
    watched = seen(ops.WATCH_ENDED, "", part=ops.SYMPTOMS, step=3, pods=2)
    history = [_started(WEB, stand_ins=stand_ins), _started(DATABASE, stand_ins=["main"]), watched]
    results = judge_step(Step.STARTS, LIVE_STEPS, VerifyEvidence(history, SHOP, None), finished=True)
    assert verdicts(results, EXPLAINED.name) == expected


@pytest.mark.parametrize(("status", "expected"), [(200, "PASS"), (500, "error")])
def test_a_url_is_judged_by_the_step_that_asked_it_even_if_the_watch_never_ended(status, expected):
    reply = {**_ROUTE.detail, "status": status, "host": "web", "pod": ""}
    asked = seen(ops.ROUTE_CHECKED, WEB, part=ops.STARTS, name="web/", source=RouteSource.URL, replies=[reply])
    evidence = VerifyEvidence([_CLUSTER, _started(WEB), asked], SHOP, None)
    assert verdicts(judge_step(Step.STARTS, LIVE_STEPS, evidence, finished=True), "url-fails") == expected
    assert verdicts(judge_step(Step.FAST, LIVE_STEPS, evidence, finished=True), "url-fails") == ""
