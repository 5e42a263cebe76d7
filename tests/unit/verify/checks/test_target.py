"""The rules about a target: each on what must fail, on its healthy twin, and without evidence."""

from __future__ import annotations

import json
from collections.abc import Iterable
from dataclasses import replace
from pathlib import Path

import pytest

from sim.cluster.manifests import identity
from sim.manifests.discover.inventory import discover
from sim.manifests.target.model import Placement, SchedulerAnswer, SchedulerQuestion, Shortfall, Target
from sim.manifests.target.reading import read_target
from sim.result import NOWHERE, Result
from sim.support.object_id import ObjectId
from sim.support.settings.target_settings import TargetSettings
from sim.verdict import Status
from sim.verify.checks.accepted.target.applied import Applied
from sim.verify.checks.accepted.target.changes import change_results, rejection_results
from sim.verify.checks.accepted.target.fit import fit_results
from tests.unit.samples import targets
from tests.unit.samples.targets import Object, hpa, ingress, node, pvc, resource, running, workload

_WEB = ObjectId("shop", "Deployment", "web", "apps")
_FULL = "0/3 nodes are available: 3 Insufficient cpu. preemption: 0/3 nodes are available."
_RULES = dict(
    zip(SchedulerQuestion, ("no-room", "rollout-stalls", "hpa-maximum", "node-loss", "zone-loss"), strict=True)
)
_NGINX, _FAST = resource("IngressClass", "nginx"), resource("StorageClass", "fast")
_MONITOR = resource("ServiceMonitor", "shop/web") | {"apiVersion": "monitoring.coreos.com/v1"}


def _annotated(data: Object, key: str, value: str) -> Object:
    return data | {"metadata": data["metadata"] | {"annotations": {key: value}}}


def _applied_with(replicas: int) -> Object:
    last = json.dumps(workload("shop/web", replicas))
    return _annotated(workload("shop/web", 3), "kubectl.kubernetes.io/last-applied-configuration", last)


def _of_helm(*owners: Object) -> Object:
    released = _annotated(workload("shop/web", 3), "meta.helm.sh/release-name", "web")
    replicas = {"operation": "Update", "fieldsV1": {"f:spec": {"f:replicas": {}}}}
    released["metadata"]["managedFields"] = [replicas | owner for owner in owners]
    return released


def _target(folder: Path, objects: Iterable[Object]) -> Target:
    file = targets.save(folder / "target.json", [node("a"), *objects, *targets.in_every_cluster()])
    return read_target(TargetSettings(file))


def _applied(*deployments: Iterable[Object]) -> Applied:
    return Applied([discover({identity(each): each for each in own}, lambda *_: NOWHERE) for own in deployments])


def _outcomes(results: Iterable[Result], rule: str) -> list[str]:
    own = (result for result in results if result.rule.name == f"target-{rule}")
    return [result.severity.value if result.status is Status.FAIL else result.status.value for result in own]


_DEFAULT_CLASS = _annotated(_FAST, "storageclass.kubernetes.io/is-default-class", "true")
_CANARY = _annotated(ingress("other/web", "a.test"), "nginx.ingress.kubernetes.io/canary", "true")
_BOUND_VOLUME = resource("PersistentVolume", "old", spec={"storageClassName": "gone", "claimRef": {"name": "other"}})
_CHANGES = [
    ("replicas-lowered", [workload("shop/web", 1)], [workload("shop/web", 3)], "error"),
    ("replicas-lowered", [workload("shop/web", 1)], [_applied_with(1)], "error"),
    ("replicas-lowered", [workload("shop/web", 1)], [_applied_with(3)], "note"),
    ("replicas-lowered", [workload("shop/web", 1)], [workload("shop/web", 3), hpa("shop/web", 1, 5)], "warning"),
    ("replicas-lowered", [workload("shop/web", None)], [workload("shop/web", 3), hpa("shop/web", 1, 5)], "PASS"),
    ("replicas-lowered", [workload("shop/web", 3)], [workload("shop/web", 3), workload("other/web", 9)], "PASS"),
    ("replicas-lowered", [workload("shop/web", 1)], [_of_helm()], "warning"),
    ("replicas-lowered", [workload("shop/web", 3)], [_of_helm()], "PASS"),
    ("replicas-lowered", [workload("shop/web", 1)], [_of_helm({"manager": "helm"})], "note"),
    ("replicas-lowered", [workload("shop/web", 1)], [_of_helm({"manager": "ci", "operation": "Apply"})], "note"),
    ("replicas-lowered", [workload("shop/web", 1)], [_of_helm({"subresource": "scale"})], "error"),
    ("replicas-lowered", [workload("shop/web", 1)], [_of_helm({"manager": "kubectl-edit"})], "error"),
    ("replicas-lowered", [workload("web", 1)], [workload("default/web", 3)], "error"),
    ("host-taken", [ingress("shop/web", "a.test")], [ingress("other/web", "a.test")], "error"),
    ("host-taken", [ingress("shop/web", "a.test")], [ingress("other/web", "a.test", "/api")], "warning"),
    ("host-taken", [ingress("shop/web", "a.test")], [ingress("shop/renamed", "a.test")], "warning"),
    ("host-taken", [ingress("shop/web", "a.test")], [ingress("shop/api", "a.test", "/api")], "PASS"),
    ("host-taken", [ingress("shop/web", "a.test")], [ingress("shop/web", "a.test")], "PASS"),
    ("host-taken", [ingress("shop/web", "a.test")], [ingress("other/web", "b.test")], "PASS"),
    ("host-taken", [ingress("shop/web", "a.test")], [ingress("other/web", "a.test", controller="internal")], "PASS"),
    ("host-taken", [ingress("shop/web", "a.test")], [_CANARY], "PASS"),
    ("class-missing", [ingress("shop/web", "a.test", controller="traefik")], [_NGINX], "error"),
    ("class-missing", [ingress("shop/web", "a.test")], [], "warning"),
    ("class-missing", [ingress("shop/web", "a.test")], [_NGINX], "PASS"),
    ("class-missing", [pvc("shop/data", storageClassName="slow")], [_FAST], "error"),
    ("class-missing", [pvc("shop/data", storageClassName="fast")], [_FAST], "PASS"),
    ("class-missing", [pvc("shop/data", storageClassName="fast"), _FAST], [], "PASS"),
    ("class-missing", [pvc("shop/data")], [_FAST], "error"),
    ("class-missing", [pvc("shop/data")], [_DEFAULT_CLASS], "PASS"),
    ("class-missing", [pvc("shop/data")], [pvc("shop/data")], "PASS"),
    ("class-missing", [pvc("shop/data")], [resource("PersistentVolume", "by-hand", spec={})], "PASS"),
    ("class-missing", [pvc("shop/data", storageClassName="gone")], [_BOUND_VOLUME], "error"),
    ("class-missing", [workload("shop/web", priorityClassName="high")], [], "error"),
    ("class-missing", [workload("shop/web", priorityClassName="system-cluster-critical")], [], "PASS"),
    ("api-missing", [hpa("shop/web", 1, 2) | {"apiVersion": "autoscaling/v3"}], [], "error"),
    ("api-missing", [_MONITOR], [], "error"),
    ("api-missing", [_MONITOR], [resource("APIService", "v1.monitoring.coreos.com")], "PASS"),
    ("api-missing", [hpa("shop/web", 1, 2), pvc("shop/data")], [], "PASS"),
]


@pytest.mark.parametrize(("rule", "manifests", "saved", "expected"), _CHANGES)
def test_what_applying_changes(rule: str, manifests: list, saved: list, expected: str, tmp_path: Path) -> None:
    assert _outcomes(change_results(_target(tmp_path, saved), _applied(manifests)), rule) == [expected]


def test_two_deployments_with_one_host() -> None:
    first, second = ingress("live/web", "a.test"), ingress("next/web", "a.test")
    assert _outcomes(change_results(Target(), _applied([first], [second])), "host-taken") == ["error", "error"]


def test_node_pools_say_nothing_about_what_is_there() -> None:
    applied = _applied([workload("shop/web"), ingress("shop/web", "a.test"), pvc("shop/data"), _MONITOR])
    results = [*change_results(Target(), applied), *rejection_results(Target(), applied, Placement())]
    assert [(result.status, bool(result.not_checked)) for result in results] == [(Status.UNKNOWN, True)] * 5


def test_a_rejection_has_its_field_and_not_the_value(tmp_path: Path) -> None:
    target, applied = _target(tmp_path, []), _applied([workload("shop/web")])
    words = 'Deployment.apps "web" is invalid: spec.selector: Invalid value: {"a":"b"}: field is immutable'
    (result,) = rejection_results(target, applied, Placement(rejected={_WEB: words}))
    assert (result.status, result.message) == (Status.FAIL, "spec.selector: Invalid value: field is immutable")
    assert _outcomes(rejection_results(target, applied, Placement()), "rejects") == ["PASS"]


def _fit(target: Target, *changed: SchedulerAnswer, **fields: object) -> list[Result]:
    answers = {question: SchedulerAnswer(question=question) for question in SchedulerQuestion}
    answers |= {answer.question: answer for answer in changed}
    placement = Placement(answers=list(answers.values()), pods=running(workload("shop/web"), "a")[1:])
    return list(fit_results(target, _applied([workload("shop/web")]), replace(placement, **fields)))


@pytest.mark.parametrize("question", SchedulerQuestion)
def test_a_shortfall_fails_its_question_alone(question: SchedulerQuestion, tmp_path: Path) -> None:
    results = _fit(_target(tmp_path, []), SchedulerAnswer(question=question, shortfalls=[Shortfall(_WEB, 1, 3, _FULL)]))
    (failure,) = (result for result in results if result.status is not Status.PASS)
    assert failure.rule.name == f"target-{_RULES[question]}"
    assert failure.severity.is_error == (question in {SchedulerQuestion.AT_REST, SchedulerQuestion.ROLLOUT})
    assert failure.message.endswith("3 Insufficient cpu.")


def test_without_a_shortfall_every_question_passes(tmp_path: Path) -> None:
    assert [result.status for result in _fit(_target(tmp_path, []))] == [Status.PASS] * 6


@pytest.mark.parametrize(
    "lack", [{"answers": [], "pods": []}, {"pods": []}, {"unloaded": {ObjectId("", "Node", "a"): ""}}]
)
def test_without_evidence_no_question_passes(lack: dict, tmp_path: Path) -> None:
    assert [result.status for result in _fit(_target(tmp_path, []), **lack)] == [Status.UNKNOWN] * 6


def test_a_file_with_nodes_alone_does_not_show_their_room() -> None:
    assert {result.status for result in _fit(Target(objects={ObjectId("", "Node", "a"): node("a")}))} == {
        Status.UNKNOWN
    }


def test_a_node_autoscaler_that_is_not_described_may_make_room(tmp_path: Path) -> None:
    target = _target(tmp_path, [workload("kube-system/cluster-autoscaler")])
    full = SchedulerAnswer(question=SchedulerQuestion.AT_REST, shortfalls=[Shortfall(_WEB, 1, 3, _FULL)])
    assert _outcomes(_fit(target, full), "no-room") == ["warning"]
    quota = replace(full, shortfalls=[Shortfall(_WEB, 1, 3, "exceeded quota: cpu", is_rejected=True)])
    assert _outcomes(_fit(target, quota), "no-room") == ["error"]


def test_each_preempted_workload_is_reported_once(tmp_path: Path) -> None:
    victim = ObjectId("other", "Deployment", "batch", "apps")
    answers = (SchedulerAnswer(question=question, preempted=[victim, victim]) for question in SchedulerQuestion)
    (failure,) = (result for result in _fit(_target(tmp_path, []), *answers) if result.status is Status.FAIL)
    assert (failure.subject, failure.message) == (str(victim), "at rest, it loses 2 pods to preemption")
