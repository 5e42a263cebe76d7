"""The table of server kinds: each folder exports its objects, and scenarios need only kinds that it has."""

from __future__ import annotations

import subprocess
import sys
from unittest.mock import create_autospec

import pytest

from sim.cli.stack.shell import client_command
from sim.documented.servers.clients import LiveServers
from sim.documented.servers.kind import Kind
from sim.documented.servers.kinds import KINDS
from sim.documented.servers.live import Live, live_of
from sim.documented.servers.planner import planner_of
from sim.documented.servers.readiness import protocol_probe_of
from sim.documented.servers.stack_data import parts_of
from sim.errors import RigError
from sim.scenarios import SCENARIOS
from sim.servers.data_parts import RecordedContents
from sim.servers.endpoint import Endpoint
from sim.topology.plan.model import ServerSpec
from tests.memory.servers.model import Model, model_of
from tests.unit.samples.topologies.plan_sample import plan

_DRIVERS = ("docker", "pika", "pymysql", "minio", "redis", "requests")


@pytest.mark.parametrize("kind", KINDS.values(), ids=KINDS)
def test_every_kind_has_its_objects_in_its_folder_and_one_readiness_probe(kind: Kind) -> None:
    assert isinstance(live_of(kind), Live)
    assert isinstance(model_of(kind), Model)
    assert (kind.readiness is None) is (protocol_probe_of(kind) is not None)
    assert callable(planner_of(kind))
    assert bool(kind.cluster_name) is (live_of(kind).wait_for_cluster is not None)


def test_scenarios_need_only_kinds_in_the_table() -> None:
    """A misspelt kind would leave the scenario out of every run."""
    assert {kind for scenario in SCENARIOS.values() for kind in scenario.needs} <= KINDS.keys()


def test_every_planned_server_has_the_clients_that_its_kind_names() -> None:
    """Creating a client opens no connection. RabbitMQ's and the gateway's are kept for the whole stack."""
    planned = plan(kinds=frozenset(KINDS))
    secrets = dict.fromkeys(planned.secret_names, "secret")
    servers = LiveServers(planned, _no_address, secrets, lambda *_: (0, ""), lambda *_: iter(()))
    for server in planned.servers:
        assert (servers.client(server.name) is servers.client(server.name)) is live_of(KINDS[server.kind]).keeps_client
        assert (servers.settings(server.name) is None) is (live_of(KINDS[server.kind]).settings is None)
    assert servers.broker() is servers.broker()
    assert servers.gateway() is servers.gateway()
    assert [
        servers.broker_access(),
        servers.store_access(),
        servers.cache_access(),
        servers.object_store(),
        servers.cache(),
    ]
    assert servers.sql_access("auth-service-mysql").name == servers.sql("auth-service-mysql").name
    with pytest.raises(KeyError, match="not a prometheus"):
        servers.prometheus("redis")


def test_each_part_with_data_is_restored_to_what_it_recorded_and_the_broker_comes_first() -> None:
    planned = plan(only=("auth", "redis", "minio"))
    secrets = dict.fromkeys(planned.secret_names, "secret")
    servers = LiveServers(planned, _no_address, secrets, lambda *_: (0, ""), lambda *_: iter(()))
    fresh, set_up = RecordedContents({}, None, None), list[ServerSpec]()
    parts = parts_of(servers, fresh, set_up.append)
    broker, *databases, objects, cache = parts
    assert (broker.name, broker.kind, objects.kind, cache.kind) == ("the broker", "broker", "objects", "cache")
    assert [part.name for part in databases] == [server.name for server in planned.of_kind("mysql")] != []
    for part in parts:
        part.client = create_autospec(type(part.client), instance=True)
    with pytest.raises(RigError, match="the broker were not recorded"):
        broker.restore()

    for part in parts:
        part.record()
        part.restore()
    broker.client.restore.assert_called_once_with(broker.client.definitions.return_value)
    objects.client.restore.assert_called_once_with(objects.client.contents.return_value)
    for part in databases:
        recorded = part.client.contents.return_value, part.client.stored_objects.return_value
        part.client.restore.assert_called_once_with(part.server.facts["schema"], *recorded)
    assert set_up == [objects.server]


def _no_address(server: str, port: str) -> Endpoint:
    raise AssertionError(f"{server}:{port} was looked up")


def test_planning_imports_no_driver() -> None:
    """The parts that need one are imported when they are first used."""
    loaded = f"import sys, sim.documented.servers.planning.pods; print(*(m for m in {_DRIVERS!r} if m in sys.modules))"
    assert subprocess.run([sys.executable, "-c", loaded], capture_output=True, text=True, check=True).stdout == "\n"


def test_sim_shell_runs_mysql_or_redis_cli_with_the_password_in_the_environment() -> None:
    """Arguments would show it in the process list. Other servers get a plain shell."""
    planned = plan()
    secrets = dict.fromkeys(planned.secret_names, "s3cret")
    for name, program, variable in (
        ("auth-service-mysql", "mysql", "MYSQL_PWD"),
        ("redis", "redis-cli", "REDISCLI_AUTH"),
    ):
        command, environment = client_command(planned.server(name), secrets, administrator=True)
        assert command[0] == program
        assert environment == {variable: "s3cret"}
        assert not any("s3cret" in word for word in command)
    assert client_command(planned.server("orders-service"), secrets, administrator=False) == (("sh",), {})
