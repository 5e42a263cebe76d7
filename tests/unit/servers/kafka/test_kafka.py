"""What sim reads from the manifests of a Kafka, and which setting it blames."""

from __future__ import annotations

from dataclasses import replace

import pytest

from sim.manifests.discover.connections.hosts import hosts_in
from sim.servers.discovered.inspection import Process
from sim.servers.discovered.login import Client
from sim.servers.discovered.store import ONLY_TLS
from sim.servers.kafka.store import STORE
from sim.servers.kafka.tuning import acks_of, reported_acks
from sim.verify.checks.survives.workloads import judge_survives
from sim.verify.events import operations as ops
from tests.unit.samples.stores_sample import server_of
from tests.unit.samples.verifications.verify_live_sample import deployment, env, inventory_of, outcomes, seen
from tests.unit.verify.checks.survives.survives_helpers import drill

_APACHE, _CONFLUENT, _BITNAMI = "apache/kafka:4.1.0", "confluentinc/cp-kafka:7.7.0", "bitnami/kafka:3.7"
_SAFE = {"acks": "all", "default.replication.factor": "3", "min.insync.replicas": "2"}


def _broker(image=_APACHE, **variables):
    return server_of(deployment("kafka", image, env=env(**variables)))


@pytest.mark.parametrize(
    ("listeners", "advertised", "port", "obstacle"),
    [
        ("CONTROLLER://:9092,PLAINTEXT://:9094", "", 9094, ""),
        ("HOST://:9092,PLAINTEXT://:29092", "HOST://localhost:9092,PLAINTEXT://kafka:29092", 29092, ""),
        ("", "PLAINTEXT://kafka:19092", 19092, ""),
        ("SSL://:9092,PLAINTEXT://:9094", "", 9094, ""),
        ("SSL://:9092", "", 9092, ONLY_TLS),
        ("SASL_PLAINTEXT://:9092", "", 9092, "it asks for a SASL account, and its manifests show none"),
    ],
)
def test_the_clients_listener_is_chosen(listeners, advertised, port, obstacle):
    server = _broker(KAFKA_LISTENERS=listeners, KAFKA_ADVERTISED_LISTENERS=advertised)
    assert (server.port, server.obstacle) == (port, obstacle)


@pytest.mark.parametrize(("mechanism", "is_usable"), [("SCRAM-SHA-512", True), ("GSSAPI", False)])
def test_bitnamis_first_client_is_used_with_a_mechanism_that_sim_has(mechanism, is_usable):
    server = _broker(
        _BITNAMI,
        KAFKA_CFG_LISTENERS="CLIENT://:9092",
        KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP="CLIENT:SASL_PLAINTEXT",
        KAFKA_CFG_SASL_ENABLED_MECHANISMS=mechanism,
        KAFKA_CLIENT_USERS="shop,audit",
        KAFKA_CLIENT_PASSWORDS="first,second",
    )
    assert (server.credentials.user.text, server.credentials.password.text) == ("shop", "first")
    assert server.obstacle == ("" if is_usable else "sim cannot log in with the SASL mechanism GSSAPI")


@pytest.mark.parametrize(
    ("image", "variables", "path"),
    [
        (_APACHE, {}, "tmp/kraft-combined-logs"),
        (_APACHE, {"KAFKA_NODE_ID": "1"}, "tmp/kafka-logs"),
        (_APACHE, {"KAFKA_LOG_DIRS": "/one,/two"}, "one"),
        (_CONFLUENT, {"KAFKA_LOG_DIR": "/ignored"}, "var/lib/kafka/data"),
        (_BITNAMI, {}, "bitnami/kafka/data"),
    ],
)
def test_each_image_has_its_own_log_directory(image, variables, path):
    assert _broker(image, **variables).data_path == f"/{path}"


@pytest.mark.parametrize(("roles", "is_broker"), [("broker,controller", True), ("broker", True), ("controller", False)])
def test_a_controller_alone_is_no_broker(roles, is_broker):
    process = Process(name="java", words=("java", "kafka.Kafka"), variables={"KAFKA_PROCESS_ROLES": roles})
    assert bool(inventory_of(deployment("kafka", _APACHE, env=env(KAFKA_PROCESS_ROLES=roles))).servers) is is_broker
    assert STORE.inspection.is_server(process) is is_broker
    assert not STORE.inspection.is_server(replace(process, words=("java", "-jar", "kafka-consumer.jar")))


@pytest.mark.parametrize(
    ("variables", "acks"),
    [
        ({"SPRING_KAFKA_PRODUCER_ACKS": "1"}, 1),
        ({"Kafka__Acks": "Leader"}, 1),
        ({"JAVA_OPTS": "-Dproducer.acks=0"}, 1),
        ({"KAFKA_REQUIRED_ACKS": "WaitForLocal"}, 1),
        ({"SARAMA_CLIENT_ID": "web"}, 1),
        ({"SARAMA_REQUIRED_ACKS": "WaitForAll"}, -1),
        ({"KAFKA_ACKS": "-1"}, -1),
        ({"KAFKA_ACKS": "all", "MAX_CALLBACKS": "1", "PENDING_ACKS": "10"}, -1),
    ],
)
def test_test_writes_wait_for_no_more_than_an_application_does(variables, acks):
    (workload,) = inventory_of(deployment("shop", env=env(**variables))).workloads
    assert acks_of([Client(workload.containers[0], "")]) == acks


@pytest.mark.parametrize(("variables", "reported"), [({"ACKS": "all"}, "all"), ({}, "all (assumed of its clients)")])
def test_acks_that_no_client_shows_are_reported_as_assumed(variables, reported):
    (workload,) = inventory_of(deployment("shop", env=env(**variables))).workloads
    assert reported_acks([Client(workload.containers[0], "")]) == reported


@pytest.mark.parametrize(
    ("storage", "is_persistent"),
    [
        ({"type": "ephemeral"}, False),
        ({"type": "jbod", "volumes": [{"type": "persistent-claim"}, {"type": "ephemeral"}]}, False),
        ({"type": "jbod", "volumes": [{"type": "persistent-claim"}]}, True),
        ({"type": "persistent-claim"}, True),
    ],
)
def test_strimzis_storage_is_ephemeral_if_any_volume_is(storage, is_persistent):
    for kind, spec in (("KafkaNodePool", {"storage": storage}), ("Kafka", {"kafka": {"storage": storage}})):
        resource = {
            "apiVersion": "kafka.strimzi.io/v1",
            "kind": kind,
            "metadata": {"name": "a", "namespace": "shop"},
            "spec": spec,
        }
        (server,) = inventory_of(resource).operated
        assert server.data.persistent is is_persistent


@pytest.mark.parametrize(
    ("name", "value"), [("acks", "1"), ("min.insync.replicas", "1"), ("unclean.leader.election.enable", "true")]
)
def test_a_loss_names_the_setting_at_fault(name, value):
    why, fix = STORE.clustering.lost_in_failover(_SAFE | {name: value})
    assert (why, name in fix) == (f"it was written with {name}={value}", True)
    assert STORE.clustering.lost_in_failover(_SAFE) is None


@pytest.mark.parametrize(
    ("is_killed", "gap_s", "outcome"), [(True, 10, "PASS"), (True, 60, "warning"), (False, 10, "warning")]
)
def test_only_a_crash_may_take_the_time_of_an_election(is_killed, gap_s, outcome):
    brokers = deployment("kafka", _APACHE, 3)
    *history, injected, healed = drill(brokers, gap_s=gap_s, left=2)
    facts = injected.detail["facts"] | {"kills_process": is_killed}
    injected = replace(injected, detail={**injected.detail, "facts": facts})
    settings = seen(ops.SETTINGS, brokers, part=ops.SURVIVES, settings=_SAFE | {"min.insync.replicas": "3"})

    results = list(judge_survives([*history, settings, injected, healed], inventory_of(brokers)))

    assert outcomes(results, "service-interrupted") == [(outcome, "kafka")]
    if outcome != "PASS" and gap_s == 10:
        assert "min.insync.replicas=3" in results[-1].fix


@pytest.mark.parametrize(
    ("own", "why"),
    [
        ({"env": env(KAFKA_ZOOKEEPER_CONNECT="zookeeper:2181")}, "does not run with ZooKeeper"),
        ({"command": ["sh", "-c", "cub kafka-ready -b kafka:9092 1 20"]}, "has no cub"),
        ({"command": ["kafka-topics", "--create", "--topic", "pub-sub"]}, ""),
    ],
)
def test_the_build_says_what_it_cannot_run(own, why):
    (workload,) = inventory_of(deployment("kafka", _CONFLUENT, **own)).workloads
    assert STORE.image.cannot_run(workload.containers[0]).removeprefix("sim's build of Kafka ") == why


@pytest.mark.parametrize(
    ("variable", "text", "hosts"),
    [
        ("KAFKA_BROKERS", "a:9092,b:9093", [("a", 9092), ("b", 9093)]),
        ("Kafka__BootstrapServers", "events:9092", [("events", 9092)]),
        ("KAFKA_BROKER", "localhost:9092", []),
        ("MESSAGE_BROKER", "kafka", []),
    ],
)
def test_a_list_of_brokers_names_hosts_and_the_choice_of_a_driver_does_not(variable, text, hosts):
    assert hosts_in(variable, text) == hosts
