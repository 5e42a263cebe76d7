"""The stack beside servers that are started from the document's manifests: what differs, and what damage they do."""

from __future__ import annotations

import json
import re
import secrets
import subprocess
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any

import pytest
from sim.scenarios.as_written import attachments, mysql, redis

from sim.documented.containers.stack import DocumentedStack
from sim.documented.servers.mysql.settings import MySqlSettings
from sim.documented.servers.rabbitmq.settings import RabbitSettings
from sim.documented.servers.redis.settings import RedisSettings
from sim.servers.endpoint import Exec
from sim.servers.mysql.admin import LocalAdmin
from sim.servers.object_store.policies import grantees
from sim.servers.rabbitmq.cluster_operator import ABSOLUTE_DISK_LIMIT, TOTAL_MEMORY, node_memory_bytes
from sim.stacks.control import ContainerManifest, StockServer
from sim.topology.load import load_topology
from sim.topology.names import cache_of
from sim.topology.plan.model import FileSpec
from tests.docker.kept import SIM, kept_stack
from tests.unit.samples.differences import undeclared

_SERVERS = "auth-service-mysql,orders-service-mysql,redis,minio,rabbitmq"
_PASSWORD_HASH = re.compile(r" AS (0x\w+|'\*\w+')| #[0-9a-f]{64}")


@pytest.fixture(scope="module")
def stack(tmp_path_factory: pytest.TempPathFactory) -> Iterator[DocumentedStack]:
    with kept_stack(
        tmp_path_factory.mktemp("state"), f"document-{secrets.token_hex(3)}", "--only", _SERVERS
    ) as started:
        yield started


def _comparable(settings: Mapping[str, str]) -> dict[str, str]:
    """Drops the passwords, which each server generates, and the words that only say what kind a setting is."""
    found = {
        re.sub(r"^(variable|directive) ", "", name): _PASSWORD_HASH.sub("", value) for name, value in settings.items()
    }
    assert len(found) > 50
    return found | {"requirepass": str(bool(found.get("requirepass")))}


def _in_force(stack: DocumentedStack, server: str) -> Mapping[str, str]:
    settings = stack.servers.settings(server)
    assert settings
    return settings.read()


def _inside(stock: StockServer) -> Exec:
    return lambda _server, argv, environment: stock.execute(argv, environment)


def _output(stock: StockServer, *argv: str) -> str:
    exit_code, output = stock.execute(argv)
    assert exit_code == 0, output
    return output


def test_mysql_differs_only_as_declared(stack: DocumentedStack) -> None:
    topology = load_topology()
    server = stack.plan.server("auth-service-mysql")
    # The default value. It makes a local build initialise with the arguments, as the official image always does.
    args = (*topology.database_server.args, "--innodb-data-file-path=ibdata1:12M:autoextend")
    manifest = mysql.documented_manifest(server, args, topology.databases["auth"])
    with stack.control.stock_server(server.name, manifest) as stock:
        assert stock.wait_until_ready(mysql.PING).ready_s, stock.logs()
        admin = LocalAdmin("stock", manifest.environment["MYSQL_ROOT_PASSWORD"], _inside(stock))
        documented = _comparable(MySqlSettings(admin).read())
    # The entrypoint grants the same database as the init script, with the underscore escaped.
    account = "account auth_user@%"
    documented[account] = ";\n".join(line for line in documented[account].split(";\n") if "auth\\_db" not in line)
    assert undeclared(stack.plan, server, _comparable(_in_force(stack, server.name)), documented) == []
    stack.servers.sql(server.name).set_global("max_connections", "150")
    assert undeclared(stack.plan, server, _comparable(_in_force(stack, server.name)), documented) == ["max_connections"]


def test_redis_differs_only_as_declared(stack: DocumentedStack) -> None:
    server = stack.plan.server("redis")
    with stack.control.stock_server(server.name, redis.documented_manifest(cache_of(load_topology()).args)) as stock:
        assert stock.wait_until_ready(redis.PING).ready_s, stock.logs()
        settings = RedisSettings(lambda *words: json.loads(_output(stock, "redis-cli", "--json", *words)))
        documented = _comparable(settings.read())
    assert documented["appendonly"] == "no"
    assert undeclared(stack.plan, server, _comparable(_in_force(stack, server.name)), documented) == []
    stack.servers.cache().configure("appendfsync", "always")
    assert undeclared(stack.plan, server, _comparable(_in_force(stack, server.name)), documented) == ["appendfsync"]


def test_rabbitmq_differs_only_as_declared(stack: DocumentedStack) -> None:
    """The stock node has the documented settings and those that the operator adds, but no peer discovery."""
    broker = load_topology().broker
    nodes = stack.plan.of_kind("rabbitmq")
    settings = {
        TOTAL_MEMORY: node_memory_bytes(broker.resources.limits.memory_bytes or 0),
        ABSOLUTE_DISK_LIMIT: "2GB",
        "cluster_partition_handling": broker.partition_handling,
        **broker.config,
    }
    files = (
        FileSpec("/etc/rabbitmq/rabbitmq.conf", "".join(f"{key} = {value}\n" for key, value in settings.items())),
        FileSpec("/etc/rabbitmq/enabled_plugins", f"[{','.join(broker.plugins)}].\n"),
    )
    with stack.control.stock_server(nodes[0].name, ContainerManifest(("rabbitmq-server",), files=files)) as stock:
        assert stock.wait_until_ready(("bash", "-c", "exec 3<>/dev/tcp/127.0.0.1/5672")).ready_s, stock.logs()
        _output(stock, "rabbitmqctl", "await_startup")
        of_stock = RabbitSettings(["stock"], _inside(stock), lambda _: None).read()
    documented = _comparable({name.partition(" ")[2]: value for name, value in of_stock.items()})
    cluster = stack.servers.broker()
    definitions = [f"user {name}" for name in cluster.users()] + [f"vhost {name}" for name in cluster.vhosts()]
    definitions += [f"policy {name}" for name in cluster.policies(broker.vhost)]
    in_force = _in_force(stack, nodes[0].name)
    for node in nodes:
        own = {name.partition(" ")[2]: value for name, value in in_force.items() if name.startswith(f"{node.name} ")}
        assert undeclared(stack.plan, node, _comparable(own) | dict.fromkeys(definitions, ""), documented) == []


def _anonymous_actions(policy: Mapping[str, Any]) -> str:
    return ",".join(sorted(grantees(policy).get("*", ())))


def test_minio_differs_only_as_declared(stack: DocumentedStack) -> None:
    """The stock server gets its buckets from the commands of the documented setup Job."""
    server = stack.plan.server("minio")
    password = secrets.token_hex(16)
    variables = {"MINIO_ROOT_USER": "admin", "MINIO_ROOT_PASSWORD": password}
    variables["MC_HOST_stock"] = f"http://admin:{password}@127.0.0.1:9000"
    documented = {}
    with stack.control.stock_server(server.name, ContainerManifest(("server", "/data"), variables)) as stock:
        assert stock.wait_until_ready(("mc", "ls", "stock")).ready_s, stock.logs()
        for bucket in ("products", "sav", "newsletters"):
            _output(stock, "mc", "mb", f"stock/{bucket}")
            _output(stock, "mc", "anonymous", "set", "download", f"stock/{bucket}")
            policy = json.loads(_output(stock, "mc", "anonymous", "get-json", f"stock/{bucket}"))
            documented[f"anonymous {bucket}"] = _anonymous_actions(policy)
    assert documented["anonymous sav"] == ",".join(sorted(attachments.DOWNLOAD_ACTIONS))
    store = stack.servers.object_store()
    actual = {f"user {name}": "" for name in json.loads(store.administration().user_list())}
    for bucket in store.buckets():
        actual[f"anonymous {bucket}"] = _anonymous_actions(stack.servers.store_access().policy(bucket))
        actual[f"versioning {bucket}"] = str(store.versioning(bucket))
        actual[f"lifecycle {bucket}"] = str(store.lifecycle(bucket))
    assert undeclared(stack.plan, server, actual, documented) == []


def _contradictions_shown(reports: Path, *words: str) -> set[str]:
    command = [*SIM, "run", *words, "--report", str(reports)]
    done = subprocess.run(command, check=False, capture_output=True, text=True, timeout=1800)
    assert done.returncode == 0, done.stdout + done.stderr
    return {result["contradiction"] for result in json.loads((reports / "latest/record.json").read_text())["scenarios"]}


def test_the_damage_is_shown_and_a_kept_stack_keeps_its_data(stack: DocumentedStack, tmp_path: Path) -> None:
    stack.servers.cache().set("session", "mine")
    started = {server.name: stack.control.state(server.name).started_at for server in stack.plan.servers}
    buckets = stack.servers.object_store().buckets()
    shown = _contradictions_shown(tmp_path, "as-written", "--reuse")
    assert shown >= {"C1", "C3", "C6", "C15", "C36"}
    assert "" not in shown
    assert not (tmp_path / "latest/logs").exists(), "no server of the stack has failed"
    assert stack.servers.cache().get("session") == "mine"
    assert stack.servers.object_store().buckets() == buckets
    assert {name: stack.control.state(name).started_at for name in started} == started


def test_the_damage_is_shown_on_a_network_and_a_cluster(tmp_path: Path) -> None:
    names = ("cache-and-store-access", "policy-namespace", "disruption-budget", "pod-security")
    assert _contradictions_shown(tmp_path, *(f"as-written/{name}" for name in names)) == {"C4", "C21", "C18", "C22"}
