"""What each kind of server makes of its answers about its data, and of answers that it does not expect."""

from __future__ import annotations

from dataclasses import replace

import pytest

from sim.errors import Refused, Unreachable
from sim.servers.discovered.container import Container, Value
from sim.servers.discovered.persistence import RunningPod, expecting_known_answers
from sim.servers.endpoint import Endpoint
from sim.servers.mysql.discovered import persistence as mysql
from sim.servers.object_store.discovered import persistence as minio
from sim.servers.postgresql import persistence as postgresql
from sim.servers.rabbitmq.discovered import persistence as rabbitmq
from sim.servers.redis.discovered import persistence as redis

SAFE, DOUBT, LOSS = "safe", "doubt", "loss"
_POD = RunningPod(
    hostname="db-0",
    address="10.0.0.7",
    keeps_hostname=True,
    shutdown_s=30.0,
    container=Container("main", "redis:7", words=(Value("sh"), Value("/start.sh"))),
    endpoint_at=lambda port: Endpoint("127.0.0.1", port),
)


def _verdicts(persistence):
    """In a crash, and with its pod."""

    def verdict(risk):
        if risk is None:
            return SAFE
        return LOSS if risk.fix else DOUBT

    return verdict(persistence.in_crash), verdict(persistence.with_pod)


_INFO = {
    "redis_version": "7.4.7",
    "process_id": 1,
    "role": "master",
    "used_memory": 2**20,
    "aof_enabled": 1,
    "aof_last_write_status": "ok",
    "aof_last_bgrewrite_status": "ok",
    "aof_last_rewrite_time_sec": 0,
    "aof_rewrite_in_progress": 0,
    "aof_rewrite_scheduled": 0,
    "rdb_last_bgsave_status": "ok",
    "rdb_last_bgsave_time_sec": -1,
    "cmdstat_config|get": {"calls": 5},
}
_CONFIG = {"dir": "/data", "dbfilename": "dump.rdb", "save": "3600 1", "shutdown-on-sigterm": "default"}
_NO_LOG = {"aof_enabled": 0}
_SET = {"cmdstat_config|set": {"calls": 1}}


@pytest.mark.parametrize(
    ("info", "config", "verdicts"),
    [
        ({}, {}, (SAFE, SAFE)),
        ({}, {"save": "", "shutdown-on-sigterm": "nosave"}, (SAFE, SAFE)),
        ({"aof_last_write_status": "err"}, {}, (DOUBT, DOUBT)),
        ({"aof_last_bgrewrite_status": "err"}, {}, (DOUBT, DOUBT)),
        (_NO_LOG, {}, (LOSS, SAFE)),
        (_NO_LOG, {"save": ""}, (LOSS, LOSS)),
        (_NO_LOG, {"save": "", "shutdown-on-sigterm": "save now"}, (LOSS, SAFE)),
        (_NO_LOG, {"shutdown-on-sigterm": "nosave"}, (LOSS, LOSS)),
        (_NO_LOG | {"rdb_last_bgsave_status": "err"}, {}, (LOSS, DOUBT)),
        (_NO_LOG | {"process_id": 7}, {}, (LOSS, DOUBT)),
        (_NO_LOG | {"used_memory": 4 * 2**30}, {}, (LOSS, DOUBT)),
        (_NO_LOG | {"rdb_last_bgsave_time_sec": 20}, {}, (LOSS, DOUBT)),
        (_NO_LOG | _SET, {}, (LOSS, DOUBT)),
        (_SET, {}, (DOUBT, DOUBT)),
        (_SET | {"aof_last_rewrite_time_sec": -1}, {}, (SAFE, SAFE)),
        (_SET | {"aof_last_rewrite_time_sec": -1, "aof_rewrite_in_progress": 1}, {}, (DOUBT, DOUBT)),
        ({"cmdstat_config|resetstat": {"calls": 1}}, {}, (DOUBT, DOUBT)),
        ({"redis_version": "6.2.14"}, {}, (DOUBT, DOUBT)),
    ],
)
def test_redis(info, config, verdicts):
    assert _verdicts(redis.persistence_of(_INFO | info, _CONFIG | config, _POD)) == verdicts


@pytest.mark.parametrize(
    ("info", "args", "with_pod"),
    [
        ({}, ["--appendonly", "yes"], SAFE),
        ({}, ["/unread.conf", "--appendonly", "yes"], SAFE),
        ({}, ["--appendonly", "yes", "--dir", "/before"], DOUBT),
        ({}, ["/unread.conf"], DOUBT),
        ({}, [], DOUBT),
        (_NO_LOG, [], SAFE),
        (_NO_LOG, ["--appendonly", "yes"], DOUBT),
        (_NO_LOG, ["--save", ""], DOUBT),
        (_NO_LOG, ["--dbfilename", "before.rdb"], DOUBT),
    ],
)
def test_after_config_set_redis_is_safe_only_if_its_pod_starts_it_alike(info, args, with_pod):
    pod = replace(_POD, container=Container("main", "redis:7", words=tuple(map(Value, args))))
    assert _verdicts(redis.persistence_of(_INFO | _SET | info, _CONFIG, pod))[1] == with_pod


@pytest.mark.parametrize(
    ("role", "command", "verdict"),
    [("master", "redis-server", DOUBT), ("master", "/start.sh", SAFE), ("slave", "redis-server", SAFE)],
)
def test_a_promoted_redis_may_start_as_a_replica_again(role, command, verdict):
    pod = replace(_POD, container=Container("main", "redis:7", words=(Value(command),)))
    info = _INFO | {"role": role, "cmdstat_replicaof": {"calls": 1}}
    assert _verdicts(redis.persistence_of(info, _CONFIG, pod)) == (verdict, verdict)


@pytest.mark.parametrize(("file", "directories"), [("nodes.conf", ("/data",)), ("/conf/n.conf", ("/data", "/conf"))])
def test_a_cluster_node_also_needs_its_nodes_file(file, directories):
    config = _CONFIG | {"cluster-config-file": file}
    assert redis.persistence_of(_INFO | {"cluster_enabled": 1}, config, _POD).directories == directories


def test_a_sentinel_is_refused():
    redis.require_data_server({"redis_mode": "standalone"})
    with pytest.raises(Refused, match="Sentinel"):
        redis.require_data_server({"redis_mode": "sentinel"})


def _mysql(variables=(), tables=(), rows=()):
    usual = {"datadir": "/var/lib/mysql/", "innodb_flush_log_at_trx_commit": "1", "innodb_log_group_home_dir": "./"}
    answers = {mysql.VARIABLES: list((usual | dict(variables)).items()), mysql.UNUSUAL_TABLES: tables}
    return mysql.read_persistence(lambda statement: answers.get(statement, rows))


@pytest.mark.parametrize(
    ("answers", "verdicts"),
    [
        ({}, (SAFE, SAFE)),
        ({"variables": {"innodb_flush_log_at_trx_commit": "2"}}, (SAFE, SAFE)),
        ({"variables": {"innodb_flush_log_at_trx_commit": "0"}}, (LOSS, SAFE)),
        ({"tables": [("shop", "carts", "MEMORY", "")]}, (SAFE, SAFE)),
        ({"tables": [("shop", "carts", "MEMORY", "")], "rows": [(1,)]}, (LOSS, LOSS)),
        ({"tables": [("shop", "old", "MyISAM", None)]}, (DOUBT, SAFE)),
    ],
)
def test_mysql(answers, verdicts):
    assert _verdicts(_mysql(**answers)) == verdicts


def test_mysql_names_every_directory_of_its_files():
    variables = {"innodb_log_group_home_dir": "/redo", "innodb_directories": "/a;/b", "log_bin_basename": "/log/bin"}
    tables = [("shop", "big", "InnoDB", "DATA DIRECTORY='/big/'")]
    assert _mysql().directories == ("/var/lib/mysql",)
    assert _mysql(variables, tables).directories == ("/var/lib/mysql", "/redo", "/a", "/b", "/log", "/big")


def _postgresql(commit="on", tablespaces=("", ""), overrides=(), unlogged_in=""):
    def query(statement, database):
        if statement == postgresql.SETTINGS:
            return [["/pg", commit, tablespaces, overrides, ["postgres", "shop"]]]
        return [["carts"]] if database == unlogged_in else []

    return postgresql.read_persistence(query, _POD)


@pytest.mark.parametrize(
    ("answers", "verdicts"),
    [
        ({}, (SAFE, SAFE)),
        ({"commit": "local", "overrides": ["jit=off"]}, (SAFE, SAFE)),
        ({"commit": "off"}, (LOSS, SAFE)),
        ({"overrides": ["synchronous_commit=off"]}, (LOSS, SAFE)),
        ({"unlogged_in": "shop"}, (LOSS, DOUBT)),
    ],
)
def test_postgresql(answers, verdicts):
    assert _verdicts(_postgresql(**answers)) == verdicts


def test_postgresql_names_its_log_and_its_tablespaces():
    assert _postgresql(tablespaces=["", "/fast"]).directories == ("/pg", "/pg/pg_wal", "/fast")


_QUEUE = {"name": "orders", "vhost": "/", "type": "classic", "durable": True, "messages": 3, "messages_persistent": 3}


def _rabbitmq(node="rabbit@db-0.db", queue=_QUEUE, pod=_POD, details=(("db_dir", "/mnesia/rabbit"),)):
    answers = {"/api/overview": {"node": node}, "/api/queues": [queue]}
    return rabbitmq.read_persistence(lambda path: answers.get(path, dict(details)), pod)


@pytest.mark.parametrize(
    ("answers", "verdicts"),
    [
        ({}, (SAFE, SAFE)),
        ({"pod": replace(_POD, keeps_hostname=False)}, (SAFE, LOSS)),
        ({"pod": replace(_POD, keeps_hostname=False), "node": "rabbit@localhost"}, (SAFE, SAFE)),
        ({"node": "rabbit@10.0.0.7"}, (SAFE, LOSS)),
        ({"node": "rabbit@10-0-0-7.shop.pod"}, (SAFE, LOSS)),
        ({"queue": _QUEUE | {"messages_persistent": 2}}, (LOSS, LOSS)),
        ({"queue": _QUEUE | {"durable": False}}, (LOSS, LOSS)),
        ({"queue": _QUEUE | {"durable": False, "messages": 0}}, (DOUBT, DOUBT)),
        ({"queue": _QUEUE | {"durable": False, "exclusive": True}}, (SAFE, SAFE)),
        ({"queue": _QUEUE | {"type": "quorum", "messages_persistent": 0}}, (SAFE, SAFE)),
        ({"queue": {"name": "sim_verify_control"}}, (SAFE, SAFE)),
    ],
)
def test_rabbitmq(answers, verdicts):
    assert _verdicts(_rabbitmq(**answers)) == verdicts


@pytest.mark.parametrize("answers", [{"details": ()}, {"queue": {"name": "orders", "durable": True}}])
def test_rabbitmq_without_statistics_has_not_answered(answers):
    with pytest.raises(Unreachable, match="no statistics"):
        _rabbitmq(**answers)


@pytest.mark.parametrize(("first", "drives"), [("db-0.db:9000", ("/a", "/b")), ("127.0.0.1:9000", ("/a", "/b", "/c"))])
def test_minio_names_the_drives_of_its_pod(first, drives):
    servers = [
        {"endpoint": first, "drives": [{"path": "/a"}, {"path": "/b"}]},
        {"endpoint": "more-0.more:9000", "drives": [{"path": "/c"}]},
    ]
    assert minio.persistence_of({"servers": servers}, _POD).directories == drives


@pytest.mark.parametrize(
    "read",
    [
        lambda: redis.persistence_of({}, _CONFIG, _POD),
        lambda: redis.persistence_of(_INFO, {}, _POD),
        lambda: redis.persistence_of(_INFO | {"aof_enabled": "maybe"}, _CONFIG, _POD),
        lambda: redis.persistence_of(_INFO, _CONFIG | {"dir": ""}, _POD),
        lambda: mysql.read_persistence(lambda _: []),
        lambda: _mysql({"innodb_flush_log_at_trx_commit": "often"}),
        lambda: postgresql.read_persistence(lambda _statement, _database: [], _POD),
        lambda: rabbitmq.read_persistence(lambda _: [], _POD),
        lambda: _rabbitmq(details={"db_dir": 7}),
        lambda: minio.persistence_of({"servers": []}, _POD),
        lambda: minio.persistence_of({"mode": "initializing"}, _POD),
    ],
)
def test_an_unexpected_answer_is_a_refusal(read):
    with pytest.raises(Refused, match="db gave an unexpected answer"), expecting_known_answers("db"):
        read()
