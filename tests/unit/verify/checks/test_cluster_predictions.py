"""What step 1 says of replicated servers. Each defect has a healthy twin."""

from __future__ import annotations

from typing import Any

import pytest

from sim.manifests.discover.clusters import clusters_of
from sim.manifests.discover.inventory import Inventory
from sim.verify.checks.predicted.failover import predict_failover
from sim.verify.checks.predicted.ordered_start import predict_ordered_start
from sim.verify.checks.predicted.partitions import predict_partitions
from sim.verify.checks.predicted.queues import predict_queues
from sim.verify.checks.predicted.replica_writes import predict_replica_writes
from sim.verify.observers.http.request_paths import routes_of
from sim.verify.options import LiveOptions
from sim.verify.saved.inventory import Places, from_document, to_document
from tests.unit.samples.cluster_manifests import broker, client, redis, sentinels, service, stateful_set
from tests.unit.samples.verifications.verify_live_sample import env, inventory_of, made


@pytest.mark.parametrize(
    ("variables", "is_found"),
    [
        ({"REDIS_HOST": "both"}, True),
        ({"CACHE_URL": "redis://both.shop.svc:6379/0"}, True),
        ({"REDIS_HOST": "main"}, False),
        ({"REDIS_HOST": "copy"}, False),
        ({}, False),
        ({"REDIS_READ_HOST": "both"}, False),
        ({"A_HOST": "main", "B_HOST": "both"}, False),
        ({"A_HOST": "main-0.main-pods", "B_HOST": "both"}, False),
        ({"REDIS_HOST": "both", "REDIS_SENTINEL_MASTER": "shop"}, False),
        ({"REDIS_HOST": "both", "REDIS_PORT": "9121"}, False),
    ],
)
def test_only_a_service_that_is_named_for_writing_must_not_select_replicas(
    variables: dict[str, str], is_found: bool
) -> None:
    found = predict_replica_writes(inventory_of(*redis(), client("shop", **variables)))
    assert [each.subject for each in found] == ["Service shop/both"] * is_found


@pytest.mark.parametrize(
    ("image", "port", "script"),
    [
        ("postgres:16", 5432, "[ $HOSTNAME = db-0 ] || pg_basebackup -R \\\n -h db-0.db-pods; exec postgres"),
        ("mysql:8.0", 3306, "echo \"CHANGE MASTER TO MASTER_HOST='db-0.db-pods'\" > /init.sql; exec mysqld"),
    ],
)
def test_replicas_of_databases_are_found_too_but_not_in_a_comment(image: str, port: int, script: str) -> None:
    def found(text: str, name: str = "db") -> int:
        server = stateful_set("shop", "db", 3, port, "Parallel", image=image, command=["sh", "-c", f"set -e\n{text}"])
        objects = (*server, service("shop", name, port, {"app": "db"}), client("shop", DB_HOST=name))
        return len(list(predict_replica_writes(inventory_of(*objects))))

    assert (found(script), found(f"# {script}"), found(script, "db-ro")) == (1, 0, 0)


@pytest.mark.parametrize(("quorum", "replicas", "is_found"), [(4, 3, True), (2, 1, True), (3, 3, False), (2, 3, False)])
def test_a_quorum_needs_as_many_sentinels(quorum: int, replicas: int, is_found: bool) -> None:
    found = predict_failover(inventory_of(*redis(), *sentinels(quorum=quorum, replicas=replicas)))
    assert [each.subject for each in found] == ["StatefulSet shop/main"] * is_found


@pytest.mark.parametrize(("pods", "quorum", "is_found"), [(2, 1, True), (3, 3, True), (3, 2, False)])
def test_a_sentinel_beside_the_primary_is_lost_with_it(pods: int, quorum: int, is_found: bool) -> None:
    script = 'exec redis-server --replicaof "$primary" 6379'
    objects = stateful_set("shop", "store", pods, 6379, "Parallel", image="redis:7", command=["sh", "-c", script])
    watch = 'echo "sentinel monitor shop $primary 6379 $QUORUM" > /s.conf; exec redis-sentinel /s.conf'
    beside = {"name": "watch", "image": "redis:7", "command": ["sh", "-c", watch], "env": env(QUORUM=str(quorum))}
    objects[1]["spec"]["template"]["spec"]["containers"].append(beside)
    assert len(list(predict_failover(inventory_of(*objects)))) == is_found


def test_sentinels_of_another_namespace_watch_their_own_server() -> None:
    clusters = clusters_of(inventory_of(*redis(), *redis("other"), *sentinels("other")))
    assert {each.server.workload.namespace: len(each.watchers) for each in clusters} == {"shop": 0, "other": 1}


@pytest.mark.parametrize(
    ("own", "is_found"),
    [
        ({}, True),
        ({"readinessProbe": {"exec": {"command": ["rabbitmq-diagnostics", "-q", "check_running"]}}}, True),
        ({"readinessProbe": {"exec": {"command": ["rabbitmq-diagnostics", "-q", "ping"]}}}, False),
        ({"readinessProbe": None}, False),
        ({"env": env(RABBITMQ_FORCE_BOOT="yes")}, False),
        ({"policy": "Parallel"}, False),
    ],
)
def test_an_ordered_start_deadlocks_if_readiness_needs_the_peers(own: dict[str, Any], is_found: bool) -> None:
    given: dict[str, Any] = {"policy": "OrderedReady", **own}
    assert len(list(predict_ordered_start(inventory_of(*broker(**given))))) == is_found


@pytest.mark.parametrize(
    ("handling", "image", "is_found"),
    [
        ("ignore", "rabbitmq:3.13", True),
        ("", "rabbitmq:4.1-management", True),
        ("ignore", "rabbitmq:4", False),
        ("", "bitnami/rabbitmq:3.13", False),
        ("autoheal", "rabbitmq:3.13", False),
        ("pause_minority", "rabbitmq:3.13", False),
    ],
)
def test_mnesia_stays_split_if_partitions_are_ignored(handling: str, image: str, is_found: bool) -> None:
    assert len(list(predict_partitions(inventory_of(*broker(handling=handling, image=image))))) == is_found


@pytest.mark.parametrize(("config", "is_found"), [("cluster_partition_handling = ignore", True), ("", False)])
def test_the_operator_pauses_a_minority_unless_it_is_told_otherwise(config: str, is_found: bool) -> None:
    spec = {"replicas": 3, "image": "rabbitmq:3.13", "rabbitmq": {"additionalConfig": config}}
    cluster = made("RabbitmqCluster", "bus", "rabbitmq.com/v1beta1", spec=spec)
    assert len(list(predict_partitions(inventory_of(cluster)))) == is_found


def test_defined_queues_are_named_unless_they_are_replicated_or_temporary() -> None:
    queues = (
        {"name": "alone"},
        {"name": "transient", "durable": False},
        {"name": "mirrored"},
        {"name": "quorum", "arguments": {"x-queue-type": "quorum"}},
        {"name": "of-one", "arguments": {"x-queue-type": "quorum", "x-quorum-initial-group-size": 1}},
        {"name": "replies", "auto_delete": True},
    )
    mirroring = {"name": "ha", "pattern": "^mirror", "definition": {"ha-mode": "all"}}
    found = predict_queues(inventory_of(*broker(queues=queues, policies=(mirroring,))))
    assert {each.aspect: each.rule.name for each in found} == {
        "alone": "queue-on-one-node",
        "of-one": "queue-on-one-node",
        "transient": "queue-not-durable",
    }


def test_definitions_that_cannot_be_understood_predict_nothing() -> None:
    broken = {"name": "ha", "pattern": "(", "definition": 7}
    assert not list(predict_queues(inventory_of(*broker(queues=({"name": "alone"},), policies=(broken,)))))


_POD_NAME, _POD_INDEX = "statefulset.kubernetes.io/pod-name", "apps.kubernetes.io/pod-index"


def _replicated(selector: dict[str, str], *args: str) -> Inventory:
    words = args or ("--replicaof", "store-0.store-pods", "6379")
    server = stateful_set("shop", "store", 3, 6379, "Parallel", image="redis:7", args=list(words))
    return inventory_of(*server, service("shop", "store", 6379, selector), client("shop", REDIS_HOST="store"))


@pytest.mark.parametrize(
    ("selector", "is_selected"),
    [
        ({_POD_NAME: "store-0"}, True),
        ({"app": "store", _POD_INDEX: "2"}, True),
        ({_POD_NAME: "store-3"}, False),
        ({_POD_NAME: "other-0"}, False),
        ({_POD_NAME: "store-0", _POD_INDEX: "1"}, False),
        ({_POD_NAME: "store-0", "app": "other"}, False),
        ({_POD_NAME: "web-0"}, False),
    ],
)
def test_a_service_of_one_pod_leads_to_its_stateful_set_and_to_no_replica(
    selector: dict[str, str], is_selected: bool
) -> None:
    inventory = _replicated(selector)
    assert [each.name for each in inventory.hosts[0].targets] == ["store"] * is_selected
    assert not list(predict_replica_writes(inventory))
    assert [each.id.name for each in inventory.servers[0].services] == ["store-pods"]


@pytest.mark.parametrize(("selector", "is_requested"), [({_POD_NAME: "store-0"}, False), ({"app": "store"}, True)])
def test_drills_do_not_expect_a_service_of_one_pod_to_stay_up(selector: dict[str, str], is_requested: bool) -> None:
    inventory = _replicated(selector)
    assert bool(routes_of(inventory, inventory.workloads, LiveOptions())) is is_requested


def test_an_inventory_that_was_stored_without_a_newer_field_opens() -> None:
    document = to_document(_replicated({_POD_NAME: "store-0"}), Places())
    assert from_document(document).services[-1].selects_one_pod
    del document["services"][-1]["selects_one_pod"]
    assert not from_document(document).services[-1].selects_one_pod
