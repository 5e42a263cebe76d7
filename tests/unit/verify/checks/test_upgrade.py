"""The upgrade over data: what step 1 predicts from both sides, and what the drill's history shows."""

from __future__ import annotations

from dataclasses import replace

import pytest

from sim.history import Observation, Outcome
from sim.result import Result, Step, StepRun
from sim.verdict import Status
from sim.verify.checks.against import compare_results
from sim.verify.checks.outcome import no_evidence
from sim.verify.checks.predicted.confirmation import settled
from sim.verify.checks.predicted.upgrade import upgrade_results
from sim.verify.checks.survives.upgrade.judge import judge_upgrade
from sim.verify.events import operations as ops
from tests.unit.samples.verifications.verify_live_sample import (
    Object,
    deployment,
    inventory_of,
    made,
    outcomes,
    seen,
    service,
    subject,
)
from tests.unit.verify.checks.upgrade_helpers import DB, SERVICE, SHOP, WEB, database, judged, login, read


def predicted(old: Object, new: Object, *more: Object) -> list[Result]:
    return list(upgrade_results(inventory_of(old, service("db", 3306)), inventory_of(new, service("db", 3306), *more)))


@pytest.mark.parametrize(
    ("old", "new", "rules"),
    [
        (DB, database(image="mysql:8.4", size="1024Mi", TZ="UTC"), []),
        (DB, database(subPath="db"), ["loses-data"]),
        (DB, database(name="mysql"), ["loses-data"]),
        (DB, deployment("db", "mysql:8.0"), ["loses-data"]),
        (deployment("db", "mysql:8.0"), DB, []),
        (DB, database(claim="storage"), ["rejected", "loses-data"]),
        (DB, database(size="2Gi"), ["rejected"]),
        (DB, database(MYSQL_PASSWORD="two"), ["breaks-login"]),
        (DB, database(MYSQL_DATABASE="other"), ["breaks-login"]),
        (database(image="postgres:15"), database(image="postgres:16"), ["does-not-finish"]),
        (database(image="postgres:16.1"), database(image="postgres:16.4"), []),
    ],
)
def test_the_manifests_of_both_sides_predict(old: Object, new: Object, rules: list[str]) -> None:
    assert [each.rule.name.removeprefix("upgrade-") for each in predicted(old, new)] == rules


def test_a_job_that_changes_the_account_leaves_the_password_to_the_drill() -> None:
    job = made("Job", "rotate", "batch/v1", spec=deployment("rotate", args=["ALTER USER app"])["spec"])

    assert predicted(DB, database(MYSQL_PASSWORD="two"), job) == []


@pytest.mark.parametrize(
    ("found", "outcome"),
    [(read("abc"), "PASS"), (read("c"), "critical"), (seen(ops.DATA_READ, DB, ok=False, message="none"), "UNKNOWN")],
)
def test_acknowledged_writes_must_be_there_afterwards(found: Observation, outcome: str) -> None:
    assert outcomes(judged(found), "upgrade-loses-data") == [(outcome, "db")]


def test_no_evidence_passes_nothing() -> None:
    unwritten = judge_upgrade([seen(ops.UPGRADE_BEGAN, ""), read("")], SHOP)

    assert [each.status for each in (*unwritten, *judged(), *judge_upgrade((), SHOP))] == [Status.UNKNOWN]


@pytest.mark.parametrize(("whole", "outcome"), [("abc", "PASS"), ("c", "critical")])
def test_the_drill_settles_the_prediction(whole: str, outcome: str) -> None:
    steps = {Step.ACCEPTED: predicted(DB, database(subPath="db")), Step.SURVIVES: judged(read(whole))}

    runs = settled([StepRun(step, tuple(results)) for step, results in steps.items()])

    assert outcomes([each for run in runs for each in run.results], "upgrade-loses-data") == [(outcome, "db")]


@pytest.mark.parametrize(
    ("tries", "outcome"),
    [
        ([login(ops.BEFORE, ok=True), login(ops.AFTER, ok=True)], "PASS"),
        ([login(ops.BEFORE, ok=True), login(ops.AFTER, ok=False)], "error"),
        ([login(ops.ON_EMPTY_VOLUMES, ok=True), login(ops.AFTER, ok=False)], "error"),
        ([login(ops.AFTER, ok=True), login(ops.AFTER, ok=False, is_stale=True)], "error"),
        ([login(ops.BEFORE, ok=False), login(ops.AFTER, ok=False)], "UNKNOWN"),
    ],
)
def test_a_refused_account_counts_only_if_it_works_elsewhere(tries: list[Observation], outcome: str) -> None:
    assert outcomes(judged(*tries), "upgrade-breaks-login") == [(outcome, "db")]


@pytest.mark.parametrize(("code", "outcome"), [("422", "error"), ("403", "UNKNOWN")])
def test_only_an_invalid_update_is_the_manifests_fault(code: str, outcome: str) -> None:
    refusal = seen(ops.UPDATE, DB, ok=False, code=code, message="field is immutable", immutable=[])

    assert outcomes(judged(refusal), "upgrade-rejected") == [(outcome, "db")]


@pytest.mark.parametrize(
    ("detail", "outcome"),
    [
        ({"ok": True}, "PASS"),
        ({"ok": True, "not_shown": "another build ran"}, "UNKNOWN"),
        ({"ok": False, "definite": True}, "error"),
        ({"ok": False, "definite": False}, "UNKNOWN"),
    ],
)
def test_a_rollout_that_only_times_out_on_a_busy_machine_is_unknown(detail: Object, outcome: str) -> None:
    usual: Object = {"fidelity": "documented", "not_shown": "", "replaced": True, "outside_share": 0.9}
    usual |= {"reason": "CrashLoopBackOff", "message": "", "doubt": ""}

    assert outcomes(judged(seen(ops.UPGRADED, DB, **usual | detail)), "upgrade-does-not-finish") == [(outcome, "db")]


@pytest.mark.parametrize(
    ("detail", "outcome"),
    [({"ok": True}, "PASS"), ({"status": 503}, "error"), ({"failure": "timeout", "outside_share": 0.9}, "UNKNOWN")],
)
def test_a_program_must_answer_again(detail: Object, outcome: str) -> None:
    usual: Object = {"ok": False, "path": "/", "after_s": 60, "pod": "web-1", "failure": "", "status": 0}

    assert outcomes(judged(seen(ops.ANSWERS, WEB, **usual | detail)), "upgrade-breaks-requests") == [(outcome, "web")]


@pytest.mark.parametrize(
    ("statuses", "gap", "outcome"),
    [
        ([200, 200, 503, 200, 503], {}, "PASS"),
        ([200, 404, 404, 404], {}, "PASS"),
        ([200, 503, 503, 503], {}, "warning"),
        ([503, 503, 503, 503], {}, "UNKNOWN"),
        ([200, 503, 503, 503], {"expected": "it needs db"}, "UNKNOWN"),
        ([], {"without_endpoint_s": 3}, "warning"),
        ([], {"without_endpoint_s": 3, "has_lost_readiness": True}, "warning"),
        ([], {"without_endpoint_s": 3, "outside_share": 0.9}, "warning"),
        ([], {"without_endpoint_s": 3, "has_lost_readiness": True, "outside_share": 0.9}, "UNKNOWN"),
        ([], {"without_endpoint_s": 15, "ok": False}, "error"),
    ],
)
def test_downtime_is_a_time_without_endpoints_or_answers(statuses: list[int], gap: Object, outcome: str) -> None:
    route: Object = {"port": 80, "path": "/", "failure": "", "latency_s": 0.01}
    requests = [
        seen(ops.REQUEST, SERVICE, ok=status == 200, at_s=4.5 + number, status=status, **route)
        for number, status in enumerate(statuses)
    ]
    usual: Object = {"without_endpoint_s": 0, "ports": [80], "expected": ""}

    results = judged(*requests, seen(ops.SERVICE_GAP, SERVICE, **usual | gap))

    assert outcomes(results, "upgrade-downtime") == [(outcome, "web")]


def test_a_finding_is_worse_whatever_the_old_side_shows() -> None:
    lost, blind = judged(read("c")), no_evidence(Step.SURVIVES).unknown("", "nothing ran")

    assert [compare_results(old, lost).status for old in ([], [blind], lost)] == [Status.FAIL] * 3


def test_an_earlier_report_as_the_old_side_is_not_checked_and_changes_no_verdict() -> None:
    results = list(judge_upgrade([seen(ops.UPGRADE_LEFT_OUT, "", why="the old side is a report")], SHOP))

    assert [bool(each.not_checked) for each in results] == [True]
    assert compare_results(judged(read("c")), results).status is Status.PASS


def test_a_write_that_is_lost_during_the_upgrade_is_critical_too() -> None:
    (result,) = judged(read("ab"))
    assert (result.severity, "acknowledged during the upgrade" in result.message) == ("critical", True)


def test_data_that_sim_did_not_read_is_not_checked() -> None:
    (result,) = judged(replace(seen(ops.DATA_READ, DB, message="no account"), outcome=Outcome.INDETERMINATE))
    assert (result.status, bool(result.not_checked)) == (Status.UNKNOWN, True)


def test_a_login_without_an_answer_is_unknown() -> None:
    silent = replace(login(ops.AFTER, ok=False), outcome=Outcome.INDETERMINATE)
    assert outcomes(judged(login(ops.BEFORE, ok=True), silent), "upgrade-breaks-login") == [("UNKNOWN", "db")]


@pytest.mark.parametrize(("in_use", "severity"), [(True, "error"), (False, "warning")])
def test_a_server_that_was_not_restarted_for_its_new_password_fails(in_use: bool, severity: str) -> None:
    cache = deployment("db", "redis:7")
    tries = [login(ops.BEFORE, ok=True), login(ops.AFTER, ok=False, replaced=False, in_use=in_use)]
    history = [seen(ops.UPGRADE_BEGAN, ""), *(replace(tried, target=subject(cache)) for tried in tries)]
    (result,) = judge_upgrade(history, inventory_of(cache))
    assert (result.status, result.severity, "not restarted" in result.message) == (Status.FAIL, severity, True)
