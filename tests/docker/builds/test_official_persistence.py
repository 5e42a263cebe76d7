"""What real servers say about their data, and the ledger on a real Redis Cluster."""

from __future__ import annotations

from contextlib import closing
from dataclasses import replace

import pytest

from sim.clock import SystemClock
from sim.errors import Refused, Unreachable
from sim.history import Outcome
from sim.servers.discovered.container import Container, Value
from sim.servers.discovered.login import Credentials, Login
from sim.servers.discovered.persistence import RunningPod
from sim.servers.stores import STORES
from sim.servers.web import http_request
from tests.docker.builds.official_ledgers_helpers import ledger_on
from tests.docker.builds.official_persistence_helpers import login_to, on_loopback, published, soon
from tests.docker.builds.single_server import output_of, started
from tests.docker.deadlines import DEADLINE_S
from tests.docker.users_data import UsersData

_PASSWORD = "opens-nothing-6d20"
_REDIS = STORES["redis"].ledger.access


def _asked(software, container, login, *, keeps_hostname=True):
    pod = RunningPod(
        hostname="localhost",
        address="10.0.0.7",
        keeps_hostname=keeps_hostname,
        shutdown_s=30.0,
        container=Container("server", software, words=(Value("/start.sh"),)),
        endpoint_at=lambda port: published(container, port),
    )
    return soon(lambda: STORES[software].ledger.access.persistence(login, pod), retry=Unreachable)


def test_redis_tells_a_log_that_it_started_with_from_one_that_was_switched_on():
    with ledger_on("redis", "redis:7-alpine", {}, command=["--appendonly", "yes"]) as (server, login, _):
        output_of(server, "redis-cli", "bgrewriteaof")
        durable = _asked("redis", server, login)
        assert (durable.directories, durable.in_crash, durable.with_pod) == (("/data",), None, None)

    with ledger_on("redis", "redis:7-alpine", {}) as (server, login, _):
        snapshots = _asked("redis", server, login)
        assert (bool(snapshots.in_crash.fix), snapshots.with_pod) == (True, None)
        output_of(server, "redis-cli", "config", "set", "appendonly", "yes")
        assert "CONFIG SET" in _asked("redis", server, login).in_crash.why
        output_of(server, "redis-cli", "config", "resetstat")
        assert "CONFIG SET" in _asked("redis", server, login).with_pod.why
        output_of(server, "redis-cli", "acl", "setuser", "default", "-config")
        with pytest.raises(Refused, match="NOPERM"):
            _asked("redis", server, login)


def test_a_sentinel_has_neither_data_nor_a_role():
    command = ["sh", "-c", "touch /tmp/sentinel.conf; exec redis-server /tmp/sentinel.conf --sentinel"]
    with started("redis:7-alpine", command=command, **on_loopback(26379)) as sentinel:
        with pytest.raises(Refused, match="Sentinel"):
            _asked("redis", sentinel, login_to(sentinel, 26379))
        with pytest.raises(Refused, match="Sentinel"):
            _REDIS.is_replica(login_to(sentinel, 26379))


def test_the_ledger_follows_its_slot_in_a_redis_cluster_and_leaves_no_key():
    ports = primary, *_, replica = (7000, 7001, 7002, 7003)
    start = "redis-server --port $p --cluster-enabled yes --cluster-config-file $p.conf --repl-diskless-sync-delay 0"
    command = ["sh", "-c", f"for p in {' '.join(map(str, ports))}; do {start} --dbfilename $p.rdb & done; wait"]
    with started("redis:7-alpine", command=command, **on_loopback(*ports)) as nodes:

        def cli(port, *words):
            return output_of(nodes, "redis-cli", "-c", "-p", str(port), *words)

        for port in ports:
            cli(port, "ping")
        create = ("--cluster", "create", *(f"127.0.0.1:{port}" for port in ports[:3]), "--cluster-yes")
        assert nodes.exec_run(["redis-cli", *create]).exit_code == 0
        cli(replica, "cluster", "meet", "127.0.0.1", str(primary))
        assert soon(lambda: cli(replica, "cluster", "replicate", cli(primary, "cluster", "myid")) == "OK")
        assert soon(lambda: all("cluster_state:ok" in cli(port, "cluster", "info") for port in ports))
        assert cli(primary, "set", "invoice", "7") == "OK"
        login = replace(login_to(nodes, primary), peers=lambda _: [published(nodes, port) for port in ports])
        entries = [f"before-{number}" for number in range(30)]

        with closing(_REDIS.open(login, "test")) as ledger:
            assert {ledger.write(entry).outcome for entry in entries} == {Outcome.OK}
            assert soon(lambda: cli(replica, "dbsize") == cli(primary, "dbsize"))
            assert soon(
                lambda: "slave" in cli(ports[1], "cluster", "nodes") and "slave" in cli(ports[2], "cluster", "nodes")
            )
            cli(replica, "cluster", "failover")
            assert soon(lambda: cli(primary, "role").startswith("slave"))
            assert soon(lambda: ledger.write("after").outcome is Outcome.OK)
            assert soon(ledger.inventory) == dict.fromkeys([*entries, "after"], True)

        with pytest.raises(Unreachable, match="Not every primary"):
            _REDIS.open(login_to(nodes, ports[1]), "test").clear()
        _REDIS.open(replace(login, route=login_to(nodes, ports[2]).route), "test").clear()
        assert soon(lambda: {key for port in ports for key in cli(port, "keys", "*").split()} == {"invoice"})


@pytest.mark.parametrize(("software", "reference"), [("mysql", "mysql:8.0"), ("mariadb", "mariadb:11.4")])
def test_mysql_tells_its_flush_setting_and_its_memory_tables(software, reference):
    variables = {f"MYSQL_{name}": "till" for name in ("USER", "DATABASE")}
    variables |= {"MYSQL_PASSWORD": _PASSWORD, "MYSQL_ROOT_PASSWORD": _PASSWORD}
    with ledger_on(software, reference, variables) as (server, login, _):

        def sql(statement):
            output_of(server, software, "-uroot", "-e", statement, MYSQL_PWD=_PASSWORD)

        sql("CREATE DATABASE IF NOT EXISTS other; CREATE TABLE IF NOT EXISTS other.carts (id INT) ENGINE=MEMORY")
        durable = _asked(software, server, login)
        assert (durable.directories, durable.in_crash, durable.with_pod) == (("/var/lib/mysql",), None, None)
        without_root = replace(login, account=replace(login.account, root_password=Value("wrong")))
        assert _asked(software, server, without_root) == durable

        sql("INSERT INTO other.carts VALUES (1); SET GLOBAL innodb_flush_log_at_trx_commit = 0")
        forgetful = _asked(software, server, login)
        assert "innodb_flush_log_at_trx_commit=0" in forgetful.in_crash.why
        assert "other.carts" in forgetful.with_pod.why


def test_postgresql_tells_its_tablespaces_and_the_unlogged_tables_of_every_database():
    with ledger_on("postgresql", "postgres:16-alpine", {"POSTGRES_PASSWORD": _PASSWORD}) as (server, login, _):

        def sql(database, statement):
            done = server.exec_run(["psql", "-U", "postgres", "-d", database, "-c", statement])
            assert done.exit_code == 0, done.output

        sql("postgres", "CREATE DATABASE shop")
        sql("shop", "CREATE UNLOGGED TABLE carts (id int)")
        durable = _asked("postgresql", server, login)
        assert (durable.directories[0], durable.in_crash, durable.with_pod) == ("/var/lib/postgresql/data", None, None)

        output_of(server, "install", "-d", "-o", "postgres", "/srv/fast")
        sql("shop", "CREATE TABLESPACE fast LOCATION '/srv/fast'")
        sql("shop", "INSERT INTO carts VALUES (1)")
        sql("shop", "ALTER DATABASE shop SET synchronous_commit = off")
        forgetful = _asked("postgresql", server, login)
        assert forgetful.directories[-1] == "/srv/fast"
        assert "synchronous_commit=off" in forgetful.in_crash.why
        assert "carts in shop" in forgetful.with_pod.why


@pytest.mark.parametrize("reference", ["rabbitmq:3.12-management", "rabbitmq:4.0-management"])
def test_rabbitmq_tells_its_node_name_and_its_transient_messages(reference):
    variables = {"RABBITMQ_DEFAULT_USER": "till", "RABBITMQ_DEFAULT_PASS": _PASSWORD}
    account = Credentials(Value("till"), Value(_PASSWORD))
    with started(reference, environment=variables, **on_loopback(5672, 15672)) as server:
        login = Login("broker", lambda: published(server, 5672), account, SystemClock())

        def api(method, path, body):
            url = f"http://{published(server, 15672)}/api/{path}"
            answer = http_request(method, url, auth=("till", _PASSWORD), json_body=body, timeout_s=DEADLINE_S)
            assert answer.status < 300, answer.text
            return answer.json() if answer.body else None

        _asked("rabbitmq", server, login)
        UsersData.add_queue(api, "/", "orders", messages=3)
        assert soon(lambda: api("GET", "queues", None)[0].get("messages") == 3)
        durable = _asked("rabbitmq", server, login)
        assert durable.directories == ("/var/lib/rabbitmq/mnesia/rabbit@localhost",)
        assert (durable.in_crash, durable.with_pod) == (None, None)
        assert "node's name" in _asked("rabbitmq", server, login, keeps_hostname=False).with_pod.why

        transient = {"routing_key": "orders", "payload": "", "payload_encoding": "string", "properties": {}}
        api("POST", "exchanges/%2F/amq.default/publish", transient)
        assert "orders holds transient messages" in soon(lambda: _asked("rabbitmq", server, login).in_crash).why


def test_minio_tells_its_drives():
    variables = {"MINIO_ROOT_USER": "till", "MINIO_ROOT_PASSWORD": _PASSWORD}
    with ledger_on("object-store", "minio/minio", variables, command=["server", "/data/one"]) as (server, login, _):
        durable = _asked("object-store", server, login)
        assert (durable.directories, durable.in_crash, durable.with_pod) == (("/data/one",), None, None)
        with pytest.raises(Refused):
            _asked("object-store", server, replace(login, account=replace(login.account, password=Value("wrong"))))
