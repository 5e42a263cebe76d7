"""The predictions on other ways to write the same thing: scripts, files, and flags in variables."""

from __future__ import annotations

from typing import Any

import pytest

from sim.manifests.discover.connections.dependencies import dependencies, is_program
from sim.verify.checks.predicted.table import PREDICTIONS
from tests.unit.samples.cluster_manifests import broker, client, stateful_set
from tests.unit.samples.cluster_manifests import service as selecting
from tests.unit.samples.verifications.verify_live_sample import (
    Object,
    deployment,
    env,
    inventory_of,
    known,
    made,
    service,
)

_STORE = (deployment("store", "redis:7"), service("store", 6379))
_LIMITED = {"limits": {"memory": "1Gi"}}


def statuses(rule: str, *objects: Object) -> str:
    inventory = inventory_of(*objects)
    return " ".join(each.status for predict in PREDICTIONS for each in predict(inventory) if each.rule.name == rule)


def with_files(name: str, files: dict[str, str], image: str = "shop/app:1", **own: Any) -> list[Object]:
    pod = {"volumes": [{"name": "files", "configMap": {"name": name}}]}
    mounts = [{"name": "files", "mountPath": "/app"}]
    return [made("ConfigMap", name, data=files), deployment(name, image, pod=pod, volumeMounts=mounts, **own)]


@pytest.mark.parametrize(
    "command",
    [["/app/run"], ["sh", "/app/run", "-c", "x"], ["bash", "-eo", "pipefail", "/app/run"], ["sh", "-c", "/app/run"]],
)
@pytest.mark.parametrize(("last", "expected"), [("serve", "FAIL"), ("exec serve", "")])
def test_a_mounted_script_without_exec_stays_pid_1(command: list[str], last: str, expected: str) -> None:
    files = {"run": f"#!/bin/sh\n# no exec here\nmigrate\n{last}\n"}
    web = with_files("web", files, command=command, ports=[{"containerPort": 80}])
    assert statuses("sigterm-ignored", *web) == expected


@pytest.mark.parametrize(
    ("script", "expected"),
    [
        ("redis-cli -h $REDIS_HOST ping", "FAIL"),
        ("# redis-cli -h $REDIS_HOST ping\ntrue", ""),
        ("curl -f http://localhost:8080/shop/actuator/health", "FAIL"),
        ("curl -f http://localhost:8080/actuator/health/readiness", ""),
    ],
)
def test_a_liveness_probe_may_be_a_mounted_script(script: str, expected: str) -> None:
    probe = {"exec": {"command": ["sh", "/app/alive.sh"]}}
    web = with_files("web", {"alive.sh": script}, env=env(REDIS_HOST="store"), livenessProbe=probe)
    assert statuses("liveness-cascades", *web, *_STORE) == expected


@pytest.mark.parametrize(("probe", "expected"), [({"tcpSocket": {"port": 80}}, "FAIL FAIL"), (None, "")])
def test_programs_may_wait_for_each_other_in_their_own_commands(probe: Object | None, expected: str) -> None:
    def waiting(name: str, other: str) -> list[Object]:
        command = ["sh", "-c", f"until nc -z {other} 80; do sleep 1; done; exec serve"]
        return [deployment(name, command=command, readinessProbe=probe), service(name, 80)]

    assert statuses("start-up-deadlock", *waiting("web", "api"), *waiting("api", "web")) == expected


@pytest.mark.parametrize(("line", "count"), [("host: store", 1), ("# host: store", 0)])
def test_a_comment_names_no_dependency(line: str, count: int) -> None:
    web = with_files("web", {"app.yaml": line})
    assert len(dependencies(inventory_of(*web, *_STORE))[known(web[1])]) == count


@pytest.mark.parametrize(("first", "expected"), [("oliver006/redis_exporter", False), ("shop/app", True)])
def test_an_exporter_that_is_listed_first_makes_no_program_of_a_server(first: str, expected: bool) -> None:
    store = deployment("store", "redis:7")
    store["spec"]["template"]["spec"]["containers"].insert(0, {"name": "first", "image": first})
    inventory = inventory_of(store)
    assert is_program(inventory.workloads[0], inventory) is expected


@pytest.mark.parametrize(
    ("image", "own", "expected"),
    [
        ("bitnami/redis:7", {"env": env(REDIS_EXTRA_FLAGS="--maxmemory 2gb")}, "FAIL"),
        ("redis/redis-stack-server", {"env": env(REDIS_ARGS="--maxmemory 1gb")}, "FAIL"),
        ("redis/redis-stack-server", {"env": env(REDIS_ARGS="--maxmemory 500mb")}, ""),
        ("redis:7", {"env": env(REDIS_MAXMEMORY="500mb")}, "FAIL"),
        ("redis:7", {"env": env(MORE="--maxmemory 500mb"), "command": ["sh", "-c", "redis-server $MORE"]}, ""),
        ("redis:7", {"args": ["/app/large.conf"]}, "FAIL"),
        ("redis:7", {"args": ["/app/small.conf"]}, ""),
    ],
)
def test_only_the_flags_and_files_that_reach_the_server_count(image: str, own: Object, expected: str) -> None:
    files = {"large.conf": "maxmemory 2gb", "small.conf": "maxmemory 500mb"} if "args" in own else {}
    assert statuses("cache-outgrows-limit", *with_files("cache", files, image, resources=_LIMITED, **own)) == expected


@pytest.mark.parametrize(("value", "expected"), [(2, "FAIL"), (1, "")])
def test_bitnamis_extra_flags_set_the_flush(value: int, expected: str) -> None:
    own = {"env": env(MYSQL_EXTRA_FLAGS=f"--innodb-flush-log-at-trx-commit={value}"), "data": "/bitnami/mysql"}
    server = stateful_set("shop", "db", 1, 3306, "Parallel", image="bitnami/mysql:8.0", **own)
    assert statuses("unsafe-flush", *server) == expected


@pytest.mark.parametrize(
    ("files", "own", "expected"),
    [
        ({"a.yaml": "spring:\n  datasource:\n    hikari:\n      maximum-pool-size: 200"}, {}, "FAIL"),
        ({"a.properties": "spring.datasource.hikari.maximumPoolSize=20"}, {}, "PASS"),
        ({"a.properties": "db.pool.size=200"}, {"DB_POOL_SIZE": "20"}, "PASS"),
        ({"a.yaml": "threads:\n  pool-size: 200"}, {}, ""),
        ({}, {"JAVA_OPTS": "-Xmx1g -Ddb.pool.size=200"}, "FAIL"),
        ({}, {"DB_MAX_OPEN_CONNS": "0"}, ""),
    ],
)
def test_pools_are_read_from_flags_and_files(files: dict[str, str], own: dict[str, str], expected: str) -> None:
    web = with_files("web", files, env=env(DB_HOST="db", **own))
    assert statuses("pools-exceed-connections", *web, deployment("db", "postgres:16"), service("db", 5432)) == expected


def test_a_default_limit_is_assumed_only_where_nothing_may_have_raised_it() -> None:
    def of(*server: Object, kind: str = "Deployment", size: str = "200") -> str:
        web = deployment("web", env=env(DB_HOST="db", DB_POOL=size)) | {"kind": kind}
        return statuses("pools-exceed-connections", web, service("db", 3306), *server)

    mounts = [{"name": "conf", "mountPath": "/etc/mysql/conf.d"}]
    pod = {"volumes": [{"name": "conf", "emptyDir": {}}], "initContainers": [{"name": "i", "volumeMounts": mounts}]}
    assert of(deployment("db", "mysql:8")) == "FAIL"
    assert of(deployment("db", "bitnami/mysql:8", env=env(MYSQL_EXTRA_FLAGS="--max-connections=500"))) == "PASS"
    assert of(deployment("db", "mysql:8", pod=pod, volumeMounts=mounts)) == "UNKNOWN"
    assert of(*with_files("db", {"init.sql": "SET PERSIST max_connections = 500;"}, "mysql:8")) == "UNKNOWN"
    assert of(deployment("db", "mysql:8"), kind="DaemonSet", size="20") == "UNKNOWN"


@pytest.mark.parametrize(
    ("line", "expected"),
    [
        ('ARGS+=("--replicaof" "${PRIMARY}" "6379")', "FAIL"),
        ('echo rename-command SLAVEOF ""', ""),
        ("echo rename-command REPLICAOF hidden", ""),
        ("DISABLED=FLUSHALL,SLAVEOF\nredis-server", ""),
    ],
)
def test_a_disabled_command_makes_no_replica(line: str, expected: str) -> None:
    server = stateful_set("shop", "store", 3, 6379, "Parallel", image="redis:7", command=["bash", "-c", line])
    objects = (*server, selecting("shop", "store", 6379, {"app": "store"}), client("shop", REDIS_HOST="store"))
    assert statuses("writes-reach-replicas", *objects) == expected


@pytest.mark.parametrize(
    ("command", "expected"),
    [
        ("rabbitmq-diagnostics -q ping --timeout 5 > /dev/null || exit 1", ""),
        ("rabbitmqctl -n rabbit@$HOSTNAME status", ""),
        ("test -f /var/lib/rabbitmq/started", ""),
        ("rabbitmq-diagnostics -q check_running && rabbitmq-diagnostics -q ping", "FAIL"),
        ("rabbitmqctl cluster_status", "FAIL"),
    ],
)
def test_a_probe_that_needs_no_booted_node_may_have_options(command: str, expected: str) -> None:
    objects = broker(policy="OrderedReady", readinessProbe={"exec": {"command": ["sh", "-c", command]}})
    assert statuses("restart-deadlock", *objects) == expected


@pytest.mark.parametrize(
    ("own", "expected"),
    [
        ({"env": env(RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS="-rabbit cluster_partition_handling autoheal")}, ""),
        ({"handling": "$(HANDLING)"}, ""),
        ({"image": "mirror.example:5000/rabbitmq:3.13"}, "FAIL"),
    ],
)
def test_partition_handling_is_unset_only_if_nothing_names_it(own: Object, expected: str) -> None:
    given: Object = {"handling": "", **own}
    assert statuses("split-brain", *broker(**given)) == expected
