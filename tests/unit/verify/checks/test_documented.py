"""Step 2 finds no difference in what sim renders, and names each thing that is weakened, and nothing else."""

from __future__ import annotations

import json
from collections.abc import Callable
from typing import Any

import pytest

from sim.cli.documented_manifests import kustomize_files
from sim.manifests.discover.inventory import discover
from sim.manifests.policies.manifests import read_policy
from sim.result import Result, Severity
from sim.support.object_id import ObjectId
from sim.topology.load import load_topology
from sim.verdict import Status
from sim.verify.checks.against import compare_results
from sim.verify.checks.documented.differences import differences
from sim.verify.checks.documented.rules import Sides
from sim.verify.scratch import read_rendered

Objects = dict[ObjectId, Any]
Compare = Callable[..., list[Result]]


@pytest.fixture(scope="module")
def compare() -> Compare:
    """The results for the rendered production overlay after ``change``."""
    rendered = read_rendered(kustomize_files(None)[0], "k8s/overlays/production")
    documented, topology = discover(rendered.objects), load_topology()
    policies = {
        known: read_policy(each.top) for known, each in rendered.manifests.items() if known.kind == "NetworkPolicy"
    }

    texts = {known: json.dumps(data) for known, data in rendered.objects.items()}

    def compared(change: Callable[[Objects], object] = len, *, whole: bool = True) -> list[Result]:
        objects = {known: json.loads(text) for known, text in texts.items()}
        change(objects)
        left = [each for known, each in policies.items() if known in objects]
        sides = Sides(documented, discover(objects), topology)
        return list(differences(sides, (list(policies.values()), left), whole=whole))

    return compared


def _id(objects: Objects, kind: str, name: str) -> ObjectId:
    return next(known for known in objects if (known.kind, known.name) == (kind, name))


def _spec(objects: Objects, kind: str, name: str) -> Any:
    return objects[_id(objects, kind, name)]["spec"]


def _pod(objects: Objects, name: str) -> Any:
    return _spec(objects, "Deployment", name)["template"]["spec"]


def _without(kind: str, name: str) -> Callable[[Objects], object]:
    return lambda objects: objects.pop(_id(objects, kind, name))


def _set_in_container(name: str, **fields: object) -> Callable[[Objects], object]:
    return lambda objects: _pod(objects, name)["containers"][0].update(fields)


def _failed(results: list[Result]) -> list[tuple[str, str]]:
    failed = (each for each in results if each.status is Status.FAIL)
    return sorted(
        (each.rule.name.removeprefix("documented-"), each.subject.split()[-1].split("/")[-1]) for each in failed
    )


def test_what_sim_renders_is_as_documented(compare: Compare) -> None:
    results = compare()
    assert {each.status for each in results} == {Status.PASS}
    assert {"documented-open", "documented-blocked", "documented-budget"} <= {each.rule.name for each in results}


@pytest.mark.parametrize(
    ("change", "expected"),
    [
        (
            lambda each: _pod(each, "sav-service-mysql").update(volumes=[{"name": "data", "emptyDir": {}}]),
            [("storage", "sav-service-mysql")],
        ),
        (
            lambda each: _spec(each, "RabbitmqCluster", "rabbitmq-cluster").update(replicas=1),
            [("replicas", "rabbitmq-cluster")],
        ),
        (_without("PodDisruptionBudget", "auth-service-pdb"), [("budget", "auth-service")]),
        (_without("HorizontalPodAutoscaler", "orders-service-hpa"), [("autoscaler", "orders-service")]),
        (_without("Deployment", "redis"), [("missing", "redis")]),
        (_without("Deployment", "payments-service"), []),
        (
            _without("NetworkPolicy", "allow-own-database-sav-ingress"),
            [("blocked", "sav-service-mysql"), ("policy", "allow-own-database-sav-ingress")],
        ),
        (_without("NetworkPolicy", "allow-tracing-egress"), [("policy", "allow-tracing-egress")]),
        (_set_in_container("redis", image="redis:6"), [("image", "redis")]),
        (_set_in_container("redis", image="mirror.example/redis:7.2.4"), []),
        (_set_in_container("redis", resources={}), [("limits", "redis")]),
        (_set_in_container("redis", args=["redis-server", "--requirepass", "written-out"]), [("credentials", "redis")]),
        (_set_in_container("sav-service-mysql", args=["--skip-log-bin"]), [("binary-log", "sav-service-mysql")]),
        (_set_in_container("minio", livenessProbe=None), [("probes", "minio")]),
        (
            lambda each: _spec(each, "Job", "minio-setup")["template"]["spec"]["containers"][0].update(
                command=[
                    "sh",
                    "-c",
                    "mc anonymous set download s/products && mc anonymous set public s/sav",
                    "\n# mc policy set upload s/sav",
                ]
            ),
            [("bucket", "minio-setup")],
        ),
    ],
)
def test_one_thing_weakened(
    compare: Compare, change: Callable[[Objects], object], expected: list[tuple[str, str]]
) -> None:
    assert _failed(compare(change)) == expected


def test_without_policies_the_databases_are_open(compare: Compare) -> None:
    results = compare(lambda objects: [objects.pop(known) for known in list(objects) if known.kind == "NetworkPolicy"])
    assert {("open", "orders-service-mysql"), ("policy", "e-commerce-prod")} <= set(_failed(results))
    assert "blocked" not in dict(_failed(results))


def test_a_renamed_server_is_one_difference_and_not_two_objects(compare: Compare) -> None:
    def rename(objects: Objects) -> None:
        known = _id(objects, "Deployment", "deliveries-service-mysql")
        text = json.dumps(objects.pop(known)).replace("deliveries_db", "delivery_service_db")
        objects[ObjectId(known.namespace, known.kind, "shop-delivery-db", known.group)] = json.loads(text)

    assert _failed(compare(rename)) == [("database", "shop-delivery-db"), ("name", "shop-delivery-db")]


def test_a_difference_that_grows_is_worse_and_one_that_shrinks_is_better(compare: Compare) -> None:
    two, one = (
        compare(lambda each, count=count: _spec(each, "RabbitmqCluster", "rabbitmq-cluster").update(replicas=count))
        for count in (2, 1)
    )
    assert [(each.severity, each.evidence) for each in compare_results(two, one).worse] == [
        (Severity.ERROR, ("before: 2",))
    ]
    changes = compare_results(one, two)
    assert (len(changes.worse), len(changes.better)) == (0, 1)


def test_nothing_read_is_not_called_missing(compare: Compare) -> None:
    results = compare(dict.clear, whole=False)
    assert Status.UNKNOWN in {each.status for each in results}
    assert not [each for each in results if each.status is not Status.UNKNOWN]


@pytest.mark.parametrize(("generated", "is_error"), [("NetworkPolicy", False), ("Secret", True)])
def test_missing_policies_may_be_generated(compare: Compare, generated: str, *, is_error: bool) -> None:
    def change(objects: Objects) -> None:
        for known in [known for known in objects if known.kind == "NetworkPolicy"]:
            del objects[known]
        objects[ObjectId("", "ClusterPolicy", "a", "kyverno.io")] = {
            "spec": {"rules": [{"generate": {"kind": generated}}]}
        }

    failures = [each for each in compare(change) if each.status is Status.FAIL]
    assert failures
    assert any(each.severity.is_error for each in failures) is is_error
