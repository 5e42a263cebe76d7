"""Whom the plan hits in the user's cluster before any server is asked, and what is reported of those it spares."""

from __future__ import annotations

from dataclasses import asdict, replace

import pytest

from sim.cluster.resources import PODS
from sim.cluster.shared.cluster import Authorization
from sim.cluster.shared.limits import RunLimits
from sim.result import Result, Step
from sim.stacks.effects import Effect
from sim.verify.checks.survives.workloads import judge_survives
from sim.verify.drills.drill import Drill
from sim.verify.drills.plan import Planned, allowed_drills, plan, turns_of
from sim.verify.drills.survey import Pdb, Survey
from sim.verify.drills.table import chosen_drills
from sim.verify.dry_run import plan_lines
from sim.verify.events import operations as ops
from sim.verify.permissions import activities_of
from tests.unit.samples.verifications.verify_cluster_sample import NODE, Sample, consent
from tests.unit.samples.verifications.verify_live_sample import Object, deployment, made, seen
from tests.unit.verify.drills.plan_helpers import DELETE, DRAIN, DRILLS, KILL, ROLLOUT, hits, stored, with_spec

_PVC: Object = {"persistentVolumeClaim": {"claimName": "data"}}
_EMPTY: Object = {"emptyDir": {}}
_AOF = ["redis-server", "--appendonly", "yes"]


def pdb(allowed: int, desired: int) -> Object:
    status = {"expectedPods": 2, "desiredHealthy": desired, "disruptionsAllowed": allowed}
    return made("PodDisruptionBudget", "it", spec={"selector": {"matchLabels": {"app": "it"}}}, status=status)


def planned(
    workload: Object, *pdbs: Object, disposable: bool = False, sample: Sample | None = None
) -> tuple[list[Planned], Survey]:
    platform = (sample or Sample()).run(workload)
    allowed = consent(disposable=disposable)
    survey = Survey(platform.view, platform.inventory, platform.real_servers(), list(map(Pdb.of, pdbs)), allowed)
    return plan(DRILLS, survey, platform.workloads), survey


def reported(plans: list[Planned], survey: Survey) -> list[Result]:
    history = [seen(ops.CLUSTER, "", shared=True, command="sim verify k8s/")]
    for each in plans:
        for workload, reason in each.skipped:
            detail: Object = {"drill": each.drill.name, "facts": asdict(each.drill.facts), "wanted": workload.replicas}
            history.append(seen(ops.SPARED, str(workload.id), reason=asdict(reason), **detail))
    return [each for each in judge_survives(history, survey.inventory) if each.subject]


_ALL = [KILL, DRAIN, ROLLOUT]
"""The drain has deleted its only pod."""
_ROLLING = {"strategy": {"type": "RollingUpdate"}}


@pytest.mark.parametrize(
    ("workload", "hit", "outcomes"),
    [
        (stored("mysql:8.0", "/var/lib/mysql", _PVC), _ALL, []),
        (stored("mysql:8.0", "/var/lib/mysql", _EMPTY), [KILL], ["critical"]),
        (stored("mysql:8.0", "/var/lib/mysql", {"emptyDir": {"medium": "Memory"}}), [KILL], ["critical"]),
        (stored("mysql:8.0", "/var/lib/mysql", {"ephemeral": {}}), [KILL], ["critical"]),
        (stored("mysql:8.0", "/var/lib/mysql", {"hostPath": {"path": "/srv"}}), [KILL], ["UNKNOWN"]),
        (with_spec(stored("mysql:8.0", "/var/lib/mysql", _EMPTY), replicas=2), [KILL], ["warning"]),
        (with_spec(stored("mysql:8.0", "/var/lib/mysql", _PVC, kind="Deployment"), **_ROLLING), _ALL[:2], ["UNKNOWN"]),
        (deployment("it", "mysql:8.0"), [], ["critical"]),
        (deployment("it", "postgres:16"), [], ["critical"]),
        (stored("postgres:16", "/var/lib/postgresql", _PVC), [], ["critical"]),
        (stored("postgres:16", "/var/lib/postgresql/data", _PVC), _ALL, []),
        (stored("cassandra:5", "/var/lib/cassandra", _PVC), [], ["UNKNOWN"]),
        (stored("cassandra:5", "/var/lib/cassandra", _EMPTY), [], ["UNKNOWN", "critical"]),
        (stored("rabbitmq:3.12", "/var/lib/rabbitmq", _PVC), _ALL, []),
        (stored("rabbitmq:3.12", "/var/lib/rabbitmq", _PVC, kind="Deployment"), [KILL], ["critical"]),
        (stored("redis:7", "/data", _PVC, args=_AOF), _ALL, []),
        (stored("redis:7", "/data", _EMPTY, args=_AOF), [KILL], ["error"]),
        (stored("redis:7", "/data", _PVC), _ALL[1:], ["warning"]),
        (stored("redis:7", "/data", _PVC, args=["--save", ""]), [], ["warning", "warning"]),
        (deployment("it"), _ALL[1:], []),
        (stored("shop/app:1", "/files", _EMPTY), [], ["UNKNOWN"]),
        (stored("shop/app:1", "/files", _EMPTY, mount={"readOnly": True}), _ALL[1:], []),
        (stored("shop/app:1", "/files", {"emptyDir": {"medium": "Memory"}}), _ALL[1:], []),
    ],
)
def test_only_a_pod_whose_data_survives_is_hit(workload: Object, hit: list[str], outcomes: list[str]) -> None:
    plans, survey = planned(workload)
    assert hits(plans) == hit
    assert [each.severity if each.status == "FAIL" else each.status for each in reported(plans, survey)] == outcomes
    assert not any(each.skipped for each in planned(workload, disposable=True)[0])


def test_a_predicted_loss_has_its_cause_and_the_command_that_proves_it() -> None:
    (result,) = reported(*planned(stored("mysql:8.0", "/var/lib/mysql", _EMPTY)))
    assert (result.rule.name, result.aspect) == ("writes-lost", DRAIN)
    assert "/var/lib/mysql, is on the emptyDir volume data" in result.message
    assert "to see it on a local cluster: sim verify k8s/ --steps survives" in result.evidence
    assert "--disposable shop" in result.evidence[-1]


def test_the_volume_that_counts_is_that_of_the_running_pod() -> None:
    sample = Sample()
    plans, survey = planned(stored("mysql:8.0", "/var/lib/mysql", _PVC), sample=sample)
    pod = sample.pod("it-0")
    sample.put(PODS, pod | {"spec": pod["spec"] | {"volumes": [{"name": "data", **_EMPTY}]}})
    assert (hits(plans), hits(plan(DRILLS, survey, survey.inventory.workloads))) == (_ALL, [KILL])


@pytest.mark.parametrize(("updated", "hit"), [(2, [DRAIN, DELETE]), (1, [])])
def test_no_drill_applies_an_update_that_is_held_back(updated: int, hit: list[str]) -> None:
    held = with_spec(stored("shop/app:1", "/files", _PVC), replicas=2, updateStrategy={"type": "OnDelete"})
    assert hits(planned(held | {"status": {"updatedReplicas": updated}})[0]) == hit


@pytest.mark.parametrize("disposable", [False, True])
@pytest.mark.parametrize(
    ("budget", "hit", "rules"),
    [
        (pdb(1, 1), [DRAIN, DELETE, ROLLOUT], []),
        (pdb(0, 2), [], ["drain-blocked"]),
        (pdb(0, 1), [], ["survives-left-out"]),
    ],
)
def test_no_drill_bypasses_a_pdb(*, budget: Object, hit: list[str], rules: list[str], disposable: bool) -> None:
    plans, survey = planned(deployment("it", replicas=2), budget, disposable=disposable)
    assert (hits(plans), [each.rule.name for each in reported(plans, survey)]) == (hit, rules)


def test_the_label_spares_a_workload_even_in_a_disposable_namespace() -> None:
    labelled = deployment("it")
    labelled["metadata"]["labels"] = {"sim.local/drills": "never"}
    assert hits(planned(labelled, disposable=True)[0]) == []


def test_a_drill_that_declares_no_effect_needs_a_disposable_namespace() -> None:
    (usual,) = chosen_drills(["delete"])
    new = Drill(
        name="new",
        option="new",
        permissions=usual.permissions,
        facts=usual.facts,
        does="",
        undo="",
        inject=usual.inject,
    )
    assert new.effect is Effect.CHANGES_USER_DATA
    for disposable in (False, True):
        _, survey = planned(deployment("it"), disposable=disposable)
        assert hits(plan([new], survey, survey.inventory.workloads)) == ["new"] * disposable


def test_sims_own_cluster_spares_nothing() -> None:
    _, survey = planned(deployment("it", "mysql:8.0"), pdb(0, 2))
    assert hits(plan(DRILLS, replace(survey, consent=None), survey.inventory.workloads)) == [
        each.name for each in DRILLS
    ]


@pytest.mark.parametrize(
    ("disposable", "line"),
    [
        (False, "(unless --disposable shop)"),
        (True, f"  hits StatefulSet shop/it: it-0 on {NODE}; ITS DATA MAY BE LOST"),
    ],
)
def test_the_dry_run_says_what_is_at_stake(*, disposable: bool, line: str) -> None:
    plans, survey = planned(stored("mysql:8.0", "/var/lib/mysql", _EMPTY), disposable=disposable)
    authorization = Authorization(consent(disposable=disposable), activities_of([Step.SURVIVES]), RunLimits())
    printed = "\n".join(plan_lines(plans, survey, authorization))
    assert line in printed
    assert "  hits StatefulSet shop/it: it-0\n" in printed


def test_a_drill_without_permissions_runs_only_on_sims_own_cluster() -> None:
    own = replace(DRILLS[0], permissions=None)
    _, survey = planned(deployment("it"), disposable=True)
    assert (allowed_drills([own], survey.consent), allowed_drills([own], None)) == ([], [own])


@pytest.mark.parametrize(("path", "is_drained"), [("/var/lib/mysql/binlog", False), ("/run/mysqld", True)])
def test_an_emptydir_inside_the_data_directory_spares_the_pod(path: str, is_drained: bool) -> None:
    database = stored("mysql:8.0", "/var/lib/mysql", _PVC)
    pod = database["spec"]["template"]["spec"]
    pod["volumes"].append({"name": "more", **_EMPTY})
    pod["containers"][0]["volumeMounts"].append({"name": "more", "mountPath": path})
    assert (DRAIN in hits(planned(database)[0])) is is_drained


def test_a_journeys_worker_is_deleted_while_the_other_pods_still_bring_it_jobs():
    platform = Sample().run(deployment("api"), deployment("web"), deployment("worker"))
    ids = {workload.name: workload.id for workload in platform.workloads}
    survey = Survey(platform.view, platform.inventory, [], [], None, job_processors={ids["worker"]})

    turns = turns_of(plan(chosen_drills(["delete"]), survey, platform.workloads), apart={ids["web"]})

    assert [[target.workload.name for target in targets] for _, targets in turns] == [["worker"], ["web"], ["api"]]
