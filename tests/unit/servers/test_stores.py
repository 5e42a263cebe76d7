"""What the servers' records read from manifests, and what is said of a server that no ledger was written to."""

from __future__ import annotations

from dataclasses import replace

import pytest

from sim.errors import Refused
from sim.history import Outcome
from sim.servers.discovered.store import ONLY_TLS
from sim.servers.stores import STORES
from sim.verdict import Status
from sim.verify.checks.accepted.accounts import account_results
from sim.verify.checks.fast import judge_fast
from sim.verify.checks.subjects import Subjects
from sim.verify.checks.survives.data.durability import judge_ledger
from sim.verify.events import operations as ops
from sim.verify.events.drills import DrillSubject
from tests.unit.samples.stores_sample import audited, on_pvc, server_of
from tests.unit.samples.verifications.verify_live_sample import (
    deployment,
    env,
    inventory_of,
    made,
    outcomes,
    seen,
    subject,
)


def _ports(*numbers):
    return [{"containerPort": number} for number in numbers]


def _configured(image, path, text, **own):
    """A server with one configuration file."""
    folder, _, name = path.rpartition("/")
    pod = {"volumes": [{"name": "settings", "configMap": {"name": "settings"}}]}
    server = deployment("db", image, 1, pod, volumeMounts=[{"name": "settings", "mountPath": folder}], **own)
    return server, made("ConfigMap", "settings", data={name: text})


@pytest.mark.parametrize(
    ("objects", "port", "obstacle", "is_guess"),
    [
        ([deployment("db", "redis:7", args=["--port", "0", "--tls-port", "6380"])], 6380, ONLY_TLS, False),
        ([deployment("db", "redis:7", args=["--tls-port", "6380"])], 6379, "", False),
        ([deployment("db", "rabbitmq:4", ports=_ports(5671, 15671))], 5671, ONLY_TLS, False),
        (_configured("rabbitmq:4", "/etc/rabbitmq/rabbitmq.conf", "listeners.tcp = none"), 5671, ONLY_TLS, False),
        ([deployment("db", "rabbitmq:4", ports=_ports(15672))], 5672, "", False),
        ([deployment("db", "mysql:8.0", env=env(MYSQL_TCP_PORT="3307"))], 3307, "", False),
        ([deployment("db", "redis:7", args=["/made/by/init.conf"], ports=_ports(7000))], 7000, "", True),
        ([deployment("db", "redis:7", args=["/made/by/init.conf"], ports=_ports(6379))], 6379, "", False),
    ],
)
def test_the_port_is_read_or_marked_as_a_guess(objects, port, obstacle, is_guess):
    server = server_of(*objects)
    assert (server.port, server.obstacle, server.port_is_guess) == (port, obstacle, is_guess)


@pytest.mark.parametrize(
    ("image", "right", "wrong"),
    [
        ("mysql:8.4", "/var/lib/mysql", "/var/lib"),
        ("mariadb:11", "/var/lib/mysql/", "/bitnami/mysql"),
        ("bitnami/mysql:8.0", "/bitnami/mysql", "/var/lib/mysql"),
        ("bitnamilegacy/mariadb:11", "/bitnami/mariadb", "/var/lib/mysql"),
        ("rabbitmq:4", "/var/lib/rabbitmq", "/var/log/rabbitmq"),
        ("bitnami/rabbitmq:4", "/opt/bitnami/rabbitmq/.rabbitmq/mnesia", "/var/lib/rabbitmq"),
        ("bitnami/minio", "/bitnami/minio/data", "/export"),
        ("mongo:7", "/data/db", "/data"),
        ("bitnami/mongodb:7", "/bitnami/mongodb", "/data/db"),
        ("kafka:3.8", "/var/lib/kafka", "/backup"),
        ("elasticsearch:8.15.0", "/usr/share/elasticsearch/data", "/backup"),
    ],
)
def test_a_volume_counts_only_at_the_data_directory(image, right, wrong):
    assert (audited(on_pvc(image, right)), audited(on_pvc(image, wrong))) == ([], ["data-not-persistent"])


def test_somebody_elses_image_may_keep_its_data_on_the_volume_that_it_has():
    assert audited(on_pvc("samples/cassandra:v14", "/cassandra_data")) == []
    assert audited(deployment("db", "samples/cassandra:v14")) == ["data-not-persistent"]


@pytest.mark.parametrize(("arguments", "found"), [(["-js"], ["data-not-persistent"]), ([], [])])
def test_nats_keeps_data_only_with_jetstream(arguments, found):
    assert audited(deployment("bus", "nats:2", args=arguments)) == found


@pytest.mark.parametrize(
    ("version", "kind", "spec", "software", "lost"),
    [
        ("k8s.mariadb.com/v1alpha1", "MariaDB", {"storage": {"ephemeral": True}}, "mariadb", True),
        ("k8s.mariadb.com/v1alpha1", "MariaDB", {"storage": {"ephemeral": False, "size": "1Gi"}}, "mariadb", False),
        ("postgresql.cnpg.io/v1", "Cluster", {"instances": 3}, "postgresql", False),
        ("kafka.strimzi.io/v1beta2", "KafkaNodePool", {"storage": {"type": "ephemeral"}}, "kafka", True),
        ("kafka.strimzi.io/v1beta2", "KafkaNodePool", {"storage": {"type": "jbod"}}, "kafka", False),
        (
            "psmdb.percona.com/v1",
            "PerconaServerMongoDB",
            {"replsets": [{"volumeSpec": {"emptyDir": {}}}]},
            "mongodb",
            True,
        ),
        ("psmdb.percona.com/v1", "PerconaServerMongoDB", "no mapping", "mongodb", False),
    ],
)
def test_an_operators_resource_is_a_server(version, kind, spec, software, lost):
    resource = made(kind, "db", version, spec=spec)
    assert (server_of(resource).software, audited(resource)) == (software, ["data-not-persistent"] * lost)


@pytest.mark.parametrize(
    ("found", "software"),
    [
        (deployment("db", "acme/orders:1", ports=_ports(3306, 8080), env=env(MARIADB_ROOT_PASSWORD="x")), "mariadb"),
        (on_pvc("acme/orders:1", "/var/lib/mysql", env=env(MYSQL_ROOT_PASSWORD="x")), "mysql"),
        (deployment("web", "acme/orders:1", env=env(MYSQL_ROOT_PASSWORD="x")), None),
        (deployment("kafka-consumer", "acme/kafka-consumer:1", ports=_ports(9092)), None),
        (deployment("db", "acme/users-db:1", ports=_ports(27017)), "mongodb"),
        (deployment("db", "acme/our-elasticsearch:1", ports=_ports(9200, 9300)), "elasticsearch"),
        (on_pvc("acme/ledger:1", "/var/lib/postgresql/data", ports=_ports(5432)), "postgresql"),
        (on_pvc("acme/php:1", "/data", ports=_ports(9000)), None),
        (made("Cluster", "db", "cluster.x-k8s.io/v1beta1"), None),
        (deployment("watch", "redis:7", command=["sh", "-c", "cp /a /b\nexec redis-sentinel /b"]), None),
        (deployment("watch", "redis:7", args=["/etc/own.conf"], ports=_ports(26379)), None),
        (deployment("db", "redis:7", command=["sh", "-c", "redis-cli -h redis-sentinel ping; redis-server"]), "redis"),
    ],
)
def test_derived_images_are_servers_and_their_companions_are_not(found, software):
    assert [each.software for each in inventory_of(found).stateful] == [software] * bool(software)


def test_a_known_image_wins_over_a_sidecar_with_its_variables():
    database = on_pvc("acme/snapshots:1", "/var/lib/mysql", env=env(MYSQL_ROOT_PASSWORD="x"))
    database["spec"]["template"]["spec"]["containers"].append({"name": "server", "image": "mysql:8.0"})
    assert server_of(database).container.name == "server"


@pytest.mark.parametrize(("text", "found"), [("maxmemory 64mb", [("warning", "db")]), ("aclfile /users.acl", [])])
def test_a_configuration_without_a_password_leaves_redis_open(text, found):
    objects = _configured("redis:7", "/etc/redis/redis.conf", text, args=["/etc/redis/redis.conf"])
    assert outcomes(account_results(inventory_of(*objects)), "server-password-weak") == found


@pytest.mark.parametrize(("value", "loses"), [("0", True), ("1", False), ("2", False)])
def test_mysql_that_acknowledges_before_it_writes_loses_in_a_crash(value, loses):
    server = server_of(deployment("db", "mariadb:11", args=[f"--innodb-flush-log-at-trx-commit={value}"]))
    assert bool(server.durability.lost_in_crash) is loses


@pytest.mark.parametrize(
    ("software", "about_the_session", "about_the_data"),
    [("mysql", "1040 1045 3159", "1712 1812"), ("postgresql", "53300 28P01", "XX001"), ("rabbitmq", "403", "541")],
)
def test_a_limit_or_a_refused_login_shows_no_damage(software, about_the_session, about_the_data):
    shows_damage = STORES[software].ledger.access.shows_damage
    assert not any(shows_damage(Refused("", code)) for code in about_the_session.split())
    assert all(shows_damage(Refused("", code)) for code in about_the_data.split())


def _unwritten(server, *, real=True):
    before = seen(ops.SUBJECT, server, fidelity="documented", real_server=real)
    skipped = replace(seen(ops.LEDGER, server, message="sim has no client"), outcome=Outcome.INDETERMINATE)
    (result,) = judge_ledger(
        DrillSubject.from_observation(before), [skipped] * real, [], Subjects(inventory_of(server))
    )
    return result


@pytest.mark.parametrize("real", [True, False])
def test_a_database_without_a_volume_is_critical_even_undrilled(real):
    result = _unwritten(deployment("db", "mongo:7"), real=real)
    assert (result.status, result.severity) == (Status.FAIL, "critical")
    assert result.message.startswith("Predicted, not drilled: MongoDB loses")


@pytest.mark.parametrize(
    "server", [on_pvc("mongo:7", "/data/db"), deployment("db", "elasticsearch:8", 3), deployment("db", "redis:7")]
)
def test_another_undrilled_server_is_not_checked(server):
    result = _unwritten(server)
    assert (result.status, bool(result.not_checked)) == (Status.UNKNOWN, True)
    assert result.message == "Its writes were not checked: sim has no client."


def test_a_rate_is_listed_only_for_the_server_that_was_measured():
    one, twin = deployment("one", "mysql:8.0"), deployment("twin", "mysql:8.0")
    figures = {"connections": 4, "duration_s": 3, "acknowledged": 300, "failed": 0, "p99_s": 0.01, "restarts": 0}
    history = [
        seen(ops.RATE, one, fidelity="documented", message="", **figures),
        seen(ops.RATE, twin, same_as=subject(one)),
    ]
    (result,) = judge_fast(history, inventory_of(one, twin))
    assert result.subject == subject(one)
    assert "not measured, with the same image, settings and limits: twin" in result.evidence


def test_the_port_in_a_sentinels_file_is_not_that_of_the_redis_beside_it():
    objects = _configured("bitnami/redis:8", "/etc/sentinel.conf", "port 26379\nsentinel monitor main db 6379 2")
    assert server_of(*objects).port == 6379


@pytest.mark.parametrize(
    ("image", "variables", "password"),
    [
        ("valkey/valkey:8", {"VALKEY_PASSWORD": "ignored"}, None),
        ("public.ecr.aws/docker/library/redis:7", {"REDIS_PASSWORD": "ignored"}, None),
        ("bitnami/valkey:8", {"VALKEY_PASSWORD": "read"}, "read"),
        ("valkey/valkey:8", {"VALKEY_EXTRA_FLAGS": "--requirepass read"}, "read"),
        ("redis/redis-stack:7", {"REDIS_ARGS": "--requirepass read"}, "read"),
    ],
)
def test_a_password_counts_only_in_a_variable_that_the_image_reads(image, variables, password):
    credentials = server_of(deployment("db", image, env=env(**variables))).credentials
    assert (credentials.password and credentials.password.text) == password
    assert credentials.asks_no_password is (password is None)


def test_a_replica_of_mysql_has_the_root_password_of_its_primary():
    server = server_of(deployment("db", "bitnami/mysql:9", env=env(MYSQL_MASTER_ROOT_PASSWORD="of-the-primary")))
    assert server.credentials.root_password.text == "of-the-primary"


@pytest.mark.parametrize(
    ("command", "port", "serves_s3"),
    [
        ("server -dir=/data -s3", 8333, True),
        ("exec /usr/bin/weed \\\n -v=1 \\\n server \\\n -s3 \\\n -s3.port=9100", 9100, True),
        ("s3 -port=9100 -filer=filer:8888", 9100, True),
        ("exec weed -logtostderr=true volume -port=8081", 8081, False),
        ("master", 9333, False),
    ],
)
def test_seaweedfs_has_the_port_of_its_role(command, port, serves_s3):
    server = server_of(deployment("db", "chrislusf/seaweedfs:4", args=[command]))
    assert (server.port, not server.obstacle) == (port, serves_s3)


def test_seaweedfs_is_used_with_the_keys_of_an_administrator():
    identities = """{"identities": [{"name": "anonymous", "actions": ["Read"]},
        {"name": "admin", "actions": ["Admin"], "credentials": [{"accessKey": "key", "secretKey": "its-secret"}]}]}"""
    credentials = server_of(*_configured("chrislusf/seaweedfs:4", "/etc/sw/s3_config", identities)).credentials
    assert (credentials.user.text, credentials.password.text) == ("key", "its-secret")


def test_postgresql_under_an_own_name_is_known_by_its_variables_and_the_volume_over_pgdata():
    variables = env(POSTGRES_PASSWORD="a-password", PGDATA="/srv/db/pgdata")
    assert server_of(on_pvc("shop/store:1", "/srv/db", env=variables)).software == "postgresql"
    assert inventory_of(on_pvc("shop/store:1", "/uploads", env=variables)).servers == ()
