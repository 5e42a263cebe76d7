"""An environment whose services use the planned clusters: its plan, its policies, and what is refused there."""

from __future__ import annotations

import functools
from pathlib import Path

import pytest
from click.testing import CliRunner

from sim.cli.render import render
from sim.documented.run.selection import applicable
from sim.documented.servers.kinds import KINDS
from sim.documented.servers.planning.connections import service_variables
from sim.errors import BadInput
from sim.policies.objects import Protocol
from sim.policies.verdict import oracle_of
from sim.scenarios import SCENARIOS
from sim.topology.load import parse_topology, topology_text
from sim.topology.model import Topology
from sim.topology.plan.cluster import cluster_of
from sim.topology.plan.model import Plan
from tests.unit.samples.topologies.plan_sample import plan

_ALL = "mysql-cluster, redis-cluster, object-store-cluster"


def _text(clusters: str) -> str:
    return topology_text(None).replace("  development:\n", f"  development:\n    clusters: [{clusters}]\n", 1)


@functools.cache
def _topology(clusters: str = _ALL) -> Topology:
    return parse_topology(_text(clusters), "shop.yaml")


@functools.cache
def _whole() -> Plan:
    return plan(_topology())


def test_service_is_led_to_the_clusters_and_needs_no_single_server() -> None:
    planned = plan(_topology(), only=("products",))
    variables = planned.server("products-service").environment
    router, store = planned.server("mysql-cluster-router"), planned.server("minio-cluster-0")
    assert (variables["DB_HOST"], int(variables["DB_PORT"])) == (router.aliases[-1], router.port("mysql").number)
    assert variables["REDIS_CLUSTER_NODES"].split(",") == [s.aliases[-1] for s in planned.of_kind("redis-cluster")]
    assert variables["AWS_ENDPOINT_URL"] == f"http://{store.aliases[-1]}:9000"
    assert variables["AWS_URL"] == f"http://{store.address}:9000"
    assert not {"mysql", "redis", "object-store"} & {server.kind for server in planned.servers}


def test_only_the_named_clusters_of_that_environment_are_started() -> None:
    def on_request(planned: Plan) -> set[str]:
        return {server.kind for server in planned.servers if KINDS[server.kind].on_request}

    assert on_request(plan(_topology("redis-cluster"))) == {"redis-cluster"}
    assert on_request(plan(_topology(), "staging")) == set()
    assert len({server.address for server in _whole().pods}) == len(_whole().pods)


def test_only_services_with_a_database_reach_the_router_and_none_a_member() -> None:
    oracle, namespace = oracle_of(cluster_of(_whole())), _whole().namespace
    allowed = {
        (source, target, port)
        for source in ("orders-service", "api-gateway", "messages-broker-service")
        for target, port in (("router", 6446), ("router", 6447), ("0", 3306))
        if oracle.decide(f"{namespace}/{source}", f"mysql-cluster/mysql-cluster-{target}", Protocol.TCP, port).allowed
    }
    assert allowed == {("orders-service", "router", 6446)}


def test_sim_env_gives_a_service_the_published_ports_of_the_clusters() -> None:
    secrets = dict.fromkeys(_whole().secret_names, "pw")
    found = service_variables(_whole(), _whole().server("products-service"), lambda _, port: port + 1, secrets)
    assert "@127.0.0.1:6447/" in found["DATABASE_URL"]
    assert set(found["REDIS_CLUSTER_NODES"].split(",")) == {"127.0.0.1:6380"}
    assert len(found["REDIS_CLUSTER_ADDRESS_MAP"].split(",")) == 6


def test_scenarios_about_a_replaced_server_and_the_services_are_left_out() -> None:
    chosen = [SCENARIOS[name] for name in ("failover/shop-cache", "platform/orders")]
    kept, (left_out,) = applicable(chosen, _topology("redis-cluster"), "development", KINDS)
    assert [scenario.name for scenario in kept] == ["platform/orders"]
    assert "development runs them on redis-cluster" in left_out.reason


def test_cluster_that_is_unknown_or_not_planned_is_bad_input() -> None:
    with pytest.raises(BadInput, match=r"shop\.yaml:\d+"):
        _topology("mysql")
    shape = _topology().database_server.model_copy(update={"cluster": None})
    with pytest.raises(BadInput, match="names mysql-cluster, which the topology does not plan"):
        plan(_topology().model_copy(update={"database_server": shape}))


def test_compose_is_refused_for_such_an_environment(tmp_path: Path) -> None:
    (tmp_path / "shop.yaml").write_text(_text(_ALL))
    with pytest.raises(BadInput, match="Compose cannot set up"):
        CliRunner().invoke(
            render, ["compose", str(tmp_path), "--topology", str(tmp_path / "shop.yaml")], catch_exceptions=False
        )
