"""Which connections, host names and buckets fail step 4, and what it takes to pass."""

from __future__ import annotations

from dataclasses import replace

import pytest

from sim.history import Outcome
from sim.stacks.probing.model import Reach
from sim.verify.checks.isolated.buckets import judge_buckets
from sim.verify.checks.isolated.connections import judge_isolated
from sim.verify.checks.isolated.host_names import judge_needs
from sim.verify.events import operations as ops
from tests.unit.samples.verifications.verify_live_sample import (
    deployment,
    env,
    inventory_of,
    made,
    seen,
    service,
    subject,
)
from tests.unit.verify.checks.conditions.histories import verdicts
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
    bucket,
    host_name,
    probe,
)
from tests.unit.verify.checks.starts_helpers import start

_KEPT_OUT = probe(ops.STRANGER, DATABASE, "dropped")


@pytest.mark.parametrize(
    ("further", "without_topology", "with_topology"),
    [
        (probe(ORDERS, DATABASE, "connected"), "PASS", "PASS"),
        (probe(AUTH, DATABASE, "connected"), "PASS", "critical"),
        (probe("Deployment shop/backup", DATABASE, "connected"), "PASS", "PASS"),
        (probe(ops.STRANGER, DATABASE, "connected"), "warning", "critical"),
        (probe(ops.STRANGER, DATABASE, "connected", port=9104), "PASS", "PASS"),
        (probe(ops.STRANGER, DATABASE, Reach.PROBER_FAILED), "UNKNOWN", "UNKNOWN"),
    ],
)
def test_a_database_is_closed_if_every_forbidden_connection_to_its_port_was_dropped(
    further, without_topology, with_topology
):
    history = [CANARY, _KEPT_OUT, further]
    assert verdicts(judge_isolated(history, SHOP, None, {}), "server-open-to-cluster") == without_topology
    assert verdicts(judge_isolated(history, SHOP, TOPOLOGY, PARTS), "foreign-database-reached") == with_topology


@pytest.mark.parametrize(("shared", "replicas", "expected"), [(False, 1, "UNKNOWN"), (True, 1, ""), (False, 0, "")])
def test_a_server_that_sim_has_deployed_must_have_been_probed(shared, replicas, expected):
    history = [seen(ops.CLUSTER, "", shared=shared), CANARY, probe(GATEWAY, ORDERS, "connected")]
    inventory = inventory_of(GATEWAY, ORDERS, deployment("cache", "redis:7", replicas))
    results = judge_isolated(history, inventory, TOPOLOGY, {subject(ORDERS): "orders-service"})
    assert verdicts(results, "server-open-to-cluster") == expected


@pytest.mark.parametrize(
    ("shared", "has_foreign_policy", "expected"),
    [(True, True, "not checked"), (True, False, "UNKNOWN"), (False, True, "UNKNOWN")],
)
def test_only_a_foreign_policy_in_force_explains_a_probe_that_contradicts_the_policies(
    shared, has_foreign_policy, expected
):
    foreign = (
        [made("CiliumNetworkPolicy", "deny", "cilium.io/v2", spec={"endpointSelector": {}})]
        if has_foreign_policy
        else []
    )
    history = [seen(ops.CLUSTER, "", shared=shared), CANARY, probe(AUTH, ORDERS, "dropped", allowed=True)]
    assert (
        verdicts(judge_isolated(history, inventory_of(AUTH, ORDERS, *foreign), None, {}), "policies-in-force")
        == expected
    )


@pytest.mark.parametrize(
    ("answers", "detail", "expected"),
    [
        (("connected", ""), {"udp": True}, "not checked"),
        (("dropped", ""), {"udp": True}, "error"),
        (("connected", "connected"), {"mesh": "Istio"}, "not checked"),
        (("connected", "dropped"), {"mesh": "Istio"}, "error"),
        (("connected", "refused"), {"by_operator": True}, "not checked"),
        (("connected", "connected"), {"by_operator": True}, "PASS"),
        (("connected", "refused"), {"target_runs": False}, "UNKNOWN"),
        (("connected", "refused"), {}, "error"),
    ],
)
def test_what_sim_cannot_test_of_a_host_hides_nothing_that_it_has_seen(answers, detail, expected):
    web = deployment("web", env=env(DB_HOST="db:3306"))
    inventory = inventory_of(web, deployment("db"), service("db", 3306))
    assert (
        verdicts(judge_needs([CANARY, host_name(web, *answers, **detail)], inventory), "host-unreachable") == expected
    )


@pytest.mark.parametrize(
    ("variables", "expected"),
    [
        ({"MAIL_HOST": "log"}, "warning"),
        ({"MAIL_URL": "http://log"}, "error"),
        ({"MAIL_HOST": "log.shop.svc"}, "error"),
        ({"MAIL_HOST": "mailr"}, "error"),
    ],
)
def test_a_name_that_does_not_resolve_is_an_error_if_it_is_meant_as_a_host(variables, expected):
    web = deployment("web", env=env(**variables))
    results = judge_needs([CANARY, host_name(web, "name not found", "")], inventory_of(web, service("mailer", 25)))
    assert verdicts(results, "host-unreachable") == expected


_NOT_STORED = replace(bucket("orders"), outcome=Outcome.FAILED)


@pytest.mark.parametrize(
    ("history", "expected"),
    [
        ([bucket("control"), bucket("orders")], "PASS"),
        ([bucket("control", read=500), bucket("orders")], "UNKNOWN"),
        ([bucket("control"), _NOT_STORED], "UNKNOWN"),
        ([replace(bucket("control"), target=subject(AUTH)), bucket("orders")], "UNKNOWN"),
    ],
)
def test_a_bucket_is_private_only_with_an_object_in_it_and_a_control_on_its_server(history, expected):
    assert verdicts(judge_buckets(history, inventory_of(STORE, AUTH), None), "bucket-open") == expected


@pytest.mark.parametrize(
    ("tests", "of_job", "expected"),
    [
        ([bucket("control")], {}, "error"),
        ([bucket("control"), bucket("images")], {}, ""),
        ([], {}, ""),
        ([bucket("control"), _NOT_STORED], {}, ""),
        ([bucket("control")], {"ok": False}, ""),
        ([bucket("control")], {"stand_ins": ["main"]}, ""),
    ],
)
def test_a_bucket_is_missing_only_if_its_real_job_has_completed_and_all_were_listed(tests, of_job, expected):
    job = deployment("setup") | {"kind": "Job", "apiVersion": "batch/v1"}
    history = [start(job, **of_job), seen(ops.BUCKETS_MADE, job, buckets=["images"], path=[]), *tests]
    assert verdicts(judge_buckets(history, inventory_of(STORE, job), None), "bucket-missing") == expected


@pytest.mark.parametrize(
    ("spec", "expected"),
    [
        ({"endpointSelector": {}}, "not checked"),
        ({"endpointSelector": {"matchLabels": {"k8s:app": DATABASE["metadata"]["name"]}}}, "not checked"),
        ({"endpointSelector": {"matchLabels": {"io.cilium.k8s.policy.serviceaccount": "cache"}}}, "not checked"),
        ({"selector": "app == 'blog'"}, "not checked"),
        ({"endpointSelector": {"matchLabels": {"app": "blog"}}}, "warning"),
        ({"selector": {"matchLabels": {"app": "blog"}}}, "warning"),
    ],
)
def test_a_foreign_policy_excuses_an_open_connection_only_of_pods_that_it_may_select(spec, expected):
    foreign = made("CiliumNetworkPolicy", "deny", "cilium.io/v2", spec=spec)
    history = [CANARY, probe(ops.STRANGER, DATABASE, "connected")]
    results = judge_isolated(history, inventory_of(DATABASE, foreign), None, {})
    assert verdicts(results, "server-open-to-cluster") == expected
