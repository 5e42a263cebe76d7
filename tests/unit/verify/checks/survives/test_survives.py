"""Step 5 of ``sim verify``: lost writes and outages, from histories."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import pytest

from sim.checks import operations as ledger
from sim.errors import BadInput
from sim.history import Observation, Outcome
from sim.verdict import Status
from sim.verify.checks.predicted.liveness import CASCADE
from sim.verify.checks.survives.data.durability import lost_with_its_pod
from sim.verify.checks.survives.workloads import judge_survives
from sim.verify.events import operations as ops
from sim.verify.events.drill_names import DRAINED
from sim.verify.observers.http.http_load import target_of
from sim.verify.report.causes import causes_of
from sim.verify.saved.inventory import Places, reduced
from tests.unit.samples.verifications.verify_live_sample import (
    NOT_READY,
    Object,
    deployment,
    inventory_of,
    made,
    outcomes,
    seen,
    subject,
)
from tests.unit.verify.checks.survives.survives_helpers import (
    DATABASE,
    ON_EMPTY_DIR,
    SHOP,
    WEB,
    drill,
    unread,
    with_ledger,
)
from tests.unit.verify.report.formats.last_screen_helpers import report_of


def test_no_history_is_unknown() -> None:
    assert [each.status for each in judge_survives((), SHOP)] == [Status.UNKNOWN]


def test_lost_rows_are_critical_and_point_at_the_volume() -> None:
    history = with_ledger(loses=True)
    lost, _, single = judge_survives(history, SHOP)
    assert lost.message == "21 of 40 acknowledged rows were lost when a drain deleted its pod."
    assert (lost.severity, lost.place.file) == ("critical", "db/spec/template/spec/volumes/0")
    assert single.rule.name == "single-point-of-failure"
    assert single.numbers["outage_s"] == pytest.approx(10, abs=0.3)
    assert lost_with_its_pod(history, SHOP) == {subject(DATABASE)}


@pytest.mark.parametrize(
    ("history", "outcome"),
    [
        (with_ledger(loses=False), "PASS"),
        (with_ledger(loses=False, control=False), "UNKNOWN"),
        (with_ledger(loses=True)[:-1], "UNKNOWN"),
        (drill(DATABASE, gap_s=10), "UNKNOWN"),
        (unread(rig_error=True), "UNKNOWN"),
        (unread(rig_error=False), "critical"),
    ],
)
def test_writes_survive_only_with_a_ledger_its_control_and_its_inventory(
    history: list[Observation], outcome: str
) -> None:
    assert outcomes(judge_survives(history, SHOP), "writes-lost") == [(outcome, "db")]


def test_a_rollout_that_does_not_finish_has_lost_nothing() -> None:
    cause: Object = {"reason": "FailedAttachVolume", "message": "", "definite": True}
    history = [
        replace(each, outcome=Outcome.FAILED, detail={**each.detail, **NOT_READY, **cause})
        if each.detail.get("phase") == "heal"
        else each
        for each in with_ledger(loses=False)
    ]
    results = list(judge_survives(history, SHOP))
    assert (outcomes(results, "does-not-recover"), outcomes(results, "writes-lost")) == ([("error", "db")], [])


def test_pods_that_do_not_share_their_writes_fail() -> None:
    history = [*with_ledger(loses=False), seen(ops.SHARED, DATABASE, ok=False, part=ops.SURVIVES)]
    assert outcomes(judge_survives(history, SHOP), "replicas-diverge") == [("error", "db")]


@pytest.mark.parametrize(
    ("gap_s", "left", "outcome", "fix"),
    [(0, 1, "PASS", ""), (0.5, 0, "warning", "PodDisruptionBudget"), (5, 1, "warning", "readiness probe")],
)
def test_several_pods_must_keep_answering(gap_s: float, left: int, outcome: str, fix: str) -> None:
    results = list(judge_survives(drill(WEB, gap_s=gap_s, left=left), SHOP))
    assert (outcomes(results, "service-interrupted"), fix in results[-1].fix) == ([(outcome, "web")], True)


@pytest.mark.parametrize(("share", "left", "outcome"), [(0.9, 1, "UNKNOWN"), (0.3, 1, "warning"), (0.9, 0, "warning")])
def test_a_busy_machine_excuses_only_a_gap_while_a_pod_was_left(share: float, left: int, outcome: str) -> None:
    *history, healed = drill(WEB, gap_s=5, left=left)
    healed = replace(healed, detail={**healed.detail, "outside_share": share})
    assert outcomes(judge_survives([*history, healed], SHOP), "service-interrupted") == [(outcome, "web")]


@pytest.mark.parametrize(("definite", "outcome"), [(True, "error"), (False, "UNKNOWN")])
def test_on_a_busy_machine_only_a_definite_cause_fails(definite: bool, outcome: str) -> None:
    cause: Object = {"reason": "FailedAttachVolume", "message": "", "definite": definite, "outside_share": 0.9}
    history = drill(WEB, gap_s=0, left=2, name="rollout", **cause)
    assert outcomes(judge_survives(history, SHOP), "does-not-recover") == [(outcome, "web")]


def test_a_client_that_never_reconnects_fails() -> None:
    stuck = seen(ops.DROPPED_OUT, WEB, ok=False, part=ops.SURVIVES, reason="Unhealthy", message="503", definite=False)
    assert ("error", "web") in outcomes(judge_survives([*drill(WEB, gap_s=0, left=1), stuck], SHOP), "does-not-recover")


def test_a_budget_that_allows_no_eviction_fails() -> None:
    *history, injected, healed = drill(WEB, gap_s=0)
    refused = seen(ledger.FAULT, WEB, ok=False, part=DRAINED, **{**injected.detail, "by_budget": True})
    assert [each.rule.name for each in judge_survives([*history, refused, healed], SHOP)] == ["drain-blocked"]


@pytest.mark.parametrize(
    ("rule", "app", "refusal", "severity"),
    [
        ({"maxUnavailable": 0}, "web", "", "warning"),
        ({"maxUnavailable": 0}, "web", "This pod has more than one PodDisruptionBudget", "error"),
        ({"maxUnavailable": 0}, "other", "", "error"),
        ({"minAvailable": 2}, "web", "", "error"),
    ],
)
def test_a_pdb_that_blocks_on_purpose_is_a_warning(rule: Object, app: str, refusal: str, severity: str) -> None:
    pdb = made("PodDisruptionBudget", "it", "policy/v1", spec={"selector": {"matchLabels": {"app": app}}, **rule})
    *history, injected, healed = drill(WEB, gap_s=0)
    detail = {**injected.detail, "by_budget": True, "evidence": refusal}
    refused = seen(ledger.FAULT, WEB, ok=False, part=DRAINED, **detail)
    results = judge_survives([*history, refused, healed], reduced(inventory_of(WEB, pdb), Places()))
    assert outcomes(results, "drain-blocked") == [(severity, "web")]


@pytest.mark.parametrize("url", ["http://shop.invalid/", "https://web/", "web", "http://web:81/", "http://web:x/"])
def test_load_goes_only_to_a_service_of_the_manifests(url: str) -> None:
    assert target_of("http://web.shop/cart?full=1", SHOP).path == "/cart?full=1"
    with pytest.raises(BadInput):
        target_of(url, SHOP)


@pytest.mark.parametrize(
    ("no_drill", "runs", "is_excused"), [(True, True, True), (False, True, False), (True, False, False)]
)
def test_a_running_workload_that_no_chosen_drill_suits_is_not_checked(
    no_drill: bool, runs: bool, is_excused: bool
) -> None:
    (found,) = judge_survives([seen(ops.SUBJECT, WEB, ok=runs, no_drill=no_drill)], SHOP)
    assert (found.status, bool(found.not_checked)) == (Status.UNKNOWN, is_excused)


def _not_injected(**why: Any) -> list[Observation]:
    *before, injection, healing = drill(WEB, gap_s=0)
    return [*before, replace(injection, outcome=Outcome.FAILED, detail={**injection.detail, **why}), healing]


def _altered(history: list[Observation], op: str, outcome: Outcome | None = None, **detail: Any) -> list[Observation]:
    """With other details, and perhaps another outcome, in each observation of that operation."""
    return [
        replace(found, outcome=outcome or found.outcome, detail={**found.detail, **detail}) if found.op == op else found
        for found in history
    ]


@pytest.mark.parametrize(
    ("history", "words"),
    [
        (_altered(with_ledger(loses=False), ops.SUBJECT, real_server=False), "a stand-in ran for its image"),
        (
            _altered(
                [*with_ledger(loses=False), seen(ops.SHARED, DATABASE, part=ops.SURVIVES)],
                ops.SHARED,
                Outcome.INDETERMINATE,
                message="timed out",
            ),
            "One of its pods could not be read",
        ),
    ],
    ids=["stand-in", "unread pod"],
)
def test_writes_that_were_not_read_from_each_real_pod_are_unknown(history: list[Observation], words: str) -> None:
    on_pvc = {"volumes": [{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}]}
    shop = inventory_of(deployment("db", "mysql:8.0", 1, on_pvc, **ON_EMPTY_DIR))
    (result,) = (result for result in judge_survives(history, shop) if result.rule.name == "writes-lost")
    assert (result.status, words in result.message) == (Status.UNKNOWN, True)
    assert outcomes(judge_survives(with_ledger(loses=False), shop), "writes-lost") == [("PASS", "db")]


@pytest.mark.parametrize(
    ("reason", "message", "severity", "fix"),
    [
        ("Unschedulable", "didn't match pod anti-affinity rules", "warning", "Keep a spare node"),
        ("NoController", "", "error", "Make it a Deployment"),
    ],
)
def test_a_pod_that_does_not_return_gets_the_fix_of_its_cause(
    reason: str, message: str, severity: str, fix: str
) -> None:
    history = drill(WEB, gap_s=0, left=1, reason=reason, message=message, definite=True)
    (result,) = (result for result in judge_survives(history, SHOP) if result.rule.name == "does-not-recover")
    assert (result.status, result.severity, fix in result.fix) == (Status.FAIL, severity, True)


def test_overlapping_pdbs_are_named_as_what_blocks_the_drain() -> None:
    refusal = "This pod has more than one PodDisruptionBudget"
    history = _not_injected(by_budget=True, evidence=refusal)
    (result,) = judge_survives(history, SHOP)
    assert (result.status, "only one PodDisruptionBudget" in result.fix) == (Status.FAIL, True)


@pytest.mark.parametrize("left_out", [True, False])
def test_a_fault_that_was_not_injected_is_unknown_and_excused_only_if_it_was_left_out(left_out: bool) -> None:
    history = _not_injected(left_out=left_out)
    (result,) = (result for result in judge_survives(history, SHOP) if result.rule.name == "does-not-recover")
    assert (result.status, bool(result.not_checked)) == (Status.UNKNOWN, left_out)


def test_a_service_that_never_answered_shows_nothing_about_the_drill() -> None:
    history = _altered(drill(WEB, gap_s=0, left=1), ops.SAMPLE, Outcome.FAILED)
    assert outcomes(judge_survives(history, SHOP), "service-interrupted") == [("UNKNOWN", "web")]


def test_a_service_that_never_answers_again_fails() -> None:
    (result,) = (
        result
        for result in judge_survives(drill(WEB, gap_s=60, left=1), SHOP)
        if result.rule.name == "service-interrupted"
    )
    assert (result.status, "down from then on" in result.message) == (Status.FAIL, True)


@pytest.mark.parametrize(("killed_at_s", "causes"), [([5.1], 1), ([14], 2), ([], 2)])
def test_downtime_belongs_to_the_liveness_probe_only_after_its_kill(killed_at_s: list[float], causes: int) -> None:
    kill = {"part": DRAINED, "pod": "web-1", "change": "liveness-kill", "container": "main"}
    history = [*drill(WEB, gap_s=5, left=1), *(seen(ops.POD, WEB, at_s=at_s, **kill) for at_s in killed_at_s)]
    results = list(judge_survives(history, SHOP))
    cascade = CASCADE.failed(results[-1].subject, "It restarts without its database.")
    assert len(causes_of(report_of(*results, cascade))) == causes
