"""Step 4 of ``sim verify``: probes, host names and buckets are judged only with evidence."""

from __future__ import annotations

from dataclasses import replace

import pytest

from sim.clock import SystemClock
from sim.history import History, Observation, Outcome
from sim.verdict import Status
from sim.verify.checks.isolated.buckets import judge_buckets
from sim.verify.checks.isolated.connections import judge_isolated
from sim.verify.checks.isolated.host_names import judge_needs
from sim.verify.cluster.recorder import Recorder
from sim.verify.events import operations as ops
from sim.verify.observers.servers.buckets import record_buckets_made
from tests.unit.samples.verifications.verify_live_sample import (
    Object,
    deployment,
    env,
    inventory_of,
    made,
    outcomes,
    seen,
    service,
    subject,
)
from tests.unit.verify.checks.isolated_helpers import (
    AUTH,
    CANARY,
    DATABASE,
    GATEWAY,
    ORDERS,
    PARTS,
    SHOP,
    STORE,
    TOPOLOGY,
    WIDE,
    bucket,
    host_name,
    probe,
)


@pytest.mark.parametrize(
    "history",
    [
        [],
        [CANARY],
        [probe(AUTH, DATABASE, "dropped")],
        [seen(ops.CANARY, "canary", before="dropped", after="dropped"), probe(AUTH, DATABASE, "dropped")],
    ],
)
def test_without_probes_and_a_canary_nothing_passes(history: list[Observation]) -> None:
    assert [each.status for each in judge_isolated(history, SHOP, TOPOLOGY, PARTS)] == [Status.UNKNOWN]


def test_a_database_passes_when_only_its_owner_gets_through() -> None:
    history = [CANARY, probe(ORDERS, DATABASE, "connected"), probe(AUTH, DATABASE, "dropped")]
    results = list(judge_isolated(history, SHOP, TOPOLOGY, PARTS))
    assert outcomes(results, "foreign-database-reached") == [("PASS", "orders-service-mysql")]
    assert outcomes(results, "gateway-reached-from-inside") == [("UNKNOWN", "api-gateway")]


def test_the_policy_that_admits_too_much_is_the_subject() -> None:
    edges = ((AUTH, DATABASE), (AUTH, ORDERS), (ORDERS, AUTH), (ORDERS, GATEWAY))
    history = [CANARY, *(probe(*edge, "connected", admitted_by=["shop/same-namespace"]) for edge in edges)]
    failures = [each for each in judge_isolated(history, SHOP, TOPOLOGY, PARTS) if each.status is Status.FAIL]
    assert {each.subject for each in failures} == {subject(WIDE)}
    rules = ["foreign-database-reached", "service-reaches-service", "gateway-reached-from-inside"]
    assert [each.rule.name for each in failures] == rules


def test_without_a_topology_only_servers_open_to_strangers_are_named() -> None:
    history = [CANARY, probe(AUTH, ORDERS, "connected"), probe(ops.STRANGER, DATABASE, "connected")]
    failures = [each for each in judge_isolated(history, SHOP, None, {}) if each.status is Status.FAIL]
    assert [(each.rule.name, each.subject) for each in failures] == [("server-open-to-cluster", subject(DATABASE))]


@pytest.mark.parametrize("reach", ["dropped", "prober failed"])
def test_a_probe_that_contradicts_the_policies_is_the_clusters_fault(reach: str) -> None:
    results = judge_isolated([CANARY, probe(ORDERS, DATABASE, reach, allowed=True)], SHOP, None, {})
    assert outcomes(results, "policies-in-force") == [("UNKNOWN", "")]


@pytest.mark.parametrize(
    ("host", "resolved", "reach", "detail", "outcome", "words"),
    [
        ("db", "connected", "connected", {}, "PASS", "DB_HOST"),
        ("db", "connected", "dropped", {}, "error", "policies drop"),
        ("db", "dropped", "", {}, "error", "DNS does not answer"),
        ("db:3307", "connected", "refused", {}, "error", "no such port"),
        ("db", "connected", "refused", {"target_runs": False}, "UNKNOWN", "did not start"),
        ("db", "prober failed", "", {}, "UNKNOWN", "could not be tried"),
        ("mysql:3306", "name not found", "", {}, "error", "does not resolve"),
        ("orders-db", "name not found", "", {}, "error", "does not resolve"),
        ("swoole", "name not found", "", {}, "warning", "does not resolve"),
        ("jaeger.tracing.svc", "name not found", "", {}, "warning", "does not resolve"),
    ],
)
def test_host_names(*, host: str, resolved: str, reach: str, detail: Object, outcome: str, words: str) -> None:
    web = deployment("web", env=env(DB_HOST=host))
    inventory = inventory_of(web, deployment("db"), service("db", 3306))
    results = list(judge_needs([CANARY, host_name(web, resolved, reach, **detail)], inventory))
    assert (outcomes(results, "host-unreachable"), words in results[0].message) == ([(outcome, "web")], True)
    assert not list(judge_needs([host_name(web, resolved, reach)], inventory))


def test_a_shared_variable_is_one_warning_and_a_secrets_host_is_not_shown() -> None:
    shared = made("Secret", "shared", stringData={"DB_HOST": "hidden-name"})
    pods = [deployment(name, envFrom=[{"secretRef": {"name": "shared"}}]) for name in ("a", "b")]
    history = [CANARY, *(host_name(each, "name not found", "", number=n) for n, each in enumerate(pods))]
    results = list(judge_needs(history, inventory_of(shared, *pods)))
    assert outcomes(results, "host-unreachable") == [("warning", "shared")]
    assert "hidden-name" not in repr(results)


@pytest.mark.parametrize(
    ("tried", "outcome"),
    [
        (bucket("sav"), "PASS"),
        (bucket("sav", read=200), "critical"),
        (bucket("products", read=200), "PASS"),
        (bucket("products", read=200, write=200), "critical"),
        (bucket("undocumented", read=200), "warning"),
        (bucket("sav", read=503), "UNKNOWN"),
    ],
)
def test_buckets(tried: Observation, outcome: str) -> None:
    inventory = inventory_of(STORE)
    assert outcomes(judge_buckets([bucket("control"), tried], inventory, TOPOLOGY), "bucket-open") == [
        (outcome, "minio")
    ]
    assert outcomes(judge_buckets([tried], inventory, TOPOLOGY), "bucket-open") == [("UNKNOWN", "minio")]


def test_a_job_that_succeeds_without_its_buckets_fails() -> None:
    script = "mc mb -p s3/products\nmc mb s3/sav --ignore-existing; mc mb s3/of-$NAME; echo done"
    job = deployment("set-up", "minio/mc", pod={"restartPolicy": "Never"}, command=["sh", "-c", script])
    completed, inventory = seen(ops.START, job, stand_ins=[], log="i/o timeout"), inventory_of(STORE, job)
    recorder = Recorder(History(), SystemClock(), 0.0)
    record_buckets_made(recorder, inventory)
    *_, result = judge_buckets([completed, *recorder.history, bucket("control"), bucket("products")], inventory, None)
    assert (result.message.endswith("do not exist: sav."), result.evidence) == (True, ("log: i/o timeout",))
    assert not list(judge_buckets([completed], inventory, None))


@pytest.mark.parametrize(
    ("host", "resolved", "detail", "outcome", "words"),
    [
        ("db", "connected", {}, "error", "the connection is refused"),
        ("db", "connected", {"target_is_stand_in": True}, "warning", "the connection is refused"),
        ("orphan", "connected", {}, "warning", "selects none of these pods"),
        ("db", "name not found", {}, "error", "has no pod of that name"),
        ("db", "name not found", {"target_runs": False}, "UNKNOWN", "has no ready pod"),
        ("cache", "name not found", {}, "error", "Add the namespace to the host name: cache.data."),
    ],
)
def test_an_unreachable_host_is_an_error_only_if_the_manifests_are_surely_at_fault(
    host: str, resolved: str, detail: Object, outcome: str, words: str
) -> None:
    web, cache = deployment("web", env=env(DB_HOST=host)), deployment("cache")
    cache["metadata"]["namespace"] = "data"
    services = service("db", 3306), service("orphan", 3306), service("cache", 6379, namespace="data")
    inventory = inventory_of(web, deployment("db"), cache, *services)
    (result,) = judge_needs([CANARY, host_name(web, resolved, "refused", **detail)], inventory)
    assert outcomes([result], "host-unreachable") == [(outcome, "web")]
    assert words in f"{result.message} {result.fix}"


def test_a_host_outside_the_cluster_is_not_checked() -> None:
    (result,) = judge_needs([CANARY], inventory_of(deployment("web", env=env(DB_HOST="db.example.org"))))
    assert (result.status, bool(result.not_checked), "DB_HOST" in result.message) == (Status.UNKNOWN, True, True)


def test_no_bucket_passes_if_the_test_of_one_broke_off() -> None:
    broken = replace(seen(ops.BUCKET, STORE, message="timed out"), outcome=Outcome.INDETERMINATE)
    results = judge_buckets([bucket("control"), bucket("sav"), broken], inventory_of(STORE), TOPOLOGY)
    assert [result.status for result in results] == [Status.UNKNOWN]
