"""Every command takes the same names for servers."""

from __future__ import annotations

from collections.abc import Callable, Iterable

import pytest

from sim.cli.data.backup_places import database_names
from sim.documented.backends.preparing import StackOptions, check_names, complete_plan
from sim.errors import BadInput
from sim.faults.table import servers_hit
from sim.topology.load import load_topology, read_topology_file
from sim.topology.plan.model import Plan
from sim.topology.plan.resolver import by_deployment, fault_targets, pods_called, server_called, servers_to_start
from sim.topology.plan.zones import zones
from tests.unit.samples.topologies.plan_sample import plan

_USES: dict[str, Callable[[str, Plan], Iterable[str]]] = {
    "logs": lambda name, stack: [server.name for server in pods_called([name], stack)],
    "only": lambda name, stack: [server.name for server in servers_to_start(name, stack.servers)],
    "inject": lambda name, stack: fault_targets([name], stack),
    "pytest": lambda name, stack: fault_targets([name], stack, kind_first=True),
    "heal": lambda name, stack: servers_hit([name], stack, load_topology()),
}
_BROKER = [f"rabbitmq-cluster-server-{number}" for number in range(3)]


@pytest.mark.parametrize(
    ("name", "pods"),
    [
        ("orders", ["orders-service"]),
        (" Orders-Service", ["orders-service"]),
        ("orders_db", ["orders-service-mysql"]),
        ("gateway", ["api-gateway"]),
        ("rabbitmq", _BROKER),
        ("rabbitmq-cluster", _BROKER),
        ("PROMETHEUS-1", ["prometheus-1"]),
    ],
)
def test_name_means_the_same_pods_everywhere(name: str, pods: list[str]) -> None:
    stack = plan()
    assert {use: sorted(resolve(name, stack)) for use, resolve in _USES.items()} == dict.fromkeys(_USES, pods)
    assert server_called(name, stack).name == pods[0]


@pytest.mark.parametrize("use", _USES)
@pytest.mark.parametrize(("name", "hint"), [("ordrs", "mean orders"), ("rabbit", "mean rabbitmq"), ("", "one of")])
def test_unknown_name_is_rejected_with_the_nearest(use: str, name: str, hint: str) -> None:
    with pytest.raises(BadInput, match=hint):
        _USES[use](name, plan())


def test_kind_of_several_applications_is_not_one_server() -> None:
    assert len(pods_called(["mysql", "orders-service-mysql"], plan())) == len(plan().of_kind("mysql"))
    with pytest.raises(BadInput, match="matches 11 applications"):
        server_called("mysql", plan())


def test_name_with_two_meanings_keeps_that_of_its_command() -> None:
    stack = complete_plan(read_topology_file(None), "development")
    router = "mysql-cluster-router"
    assert [use for use, resolve in _USES.items() if router not in resolve("mysql-cluster", stack)] == ["pytest"]
    assert [use for use, resolve in _USES.items() if list(resolve("mysql-router", stack)) != [router]] == ["logs"]


def test_heal_takes_a_zone() -> None:
    topology = load_topology()
    assert servers_hit(["zone-b"], plan(), topology) == set(zones(plan(), topology.spread)["zone-b"])


@pytest.mark.parametrize("name", ["orders", "Orders", "orders-service", "orders-service-mysql", "orders_db"])
def test_backup_finds_the_database_of_a_service_that_does_not_run(name: str) -> None:
    document = read_topology_file(None)
    stack = check_names(document, StackOptions(only=("ORDERS", "auth"), backing=True))
    assert not stack.of_kind("service")
    assert database_names([name], "shop", stack, document.topology) == ("orders-service-mysql",)


@pytest.mark.parametrize("name", ["redis", "payments", "mysql-cluster-0", "mysql-router", ""])
def test_backup_rejects_what_is_no_whole_database(name: str) -> None:
    document = read_topology_file(None)
    stack = complete_plan(document, "development")
    assert database_names(["mysql-cluster"], "shop", stack, document.topology) == ("mysql-cluster",)
    with pytest.raises(BadInput, match="has no database"):
        database_names([name], "shop", stack, document.topology)


def test_image_is_given_by_any_name_of_its_service_but_once() -> None:
    assert by_deployment({"auth": "a", "gateway": "b"}, load_topology()) == {"auth-service": "a", "api-gateway": "b"}
    with pytest.raises(BadInput, match="two images"):
        by_deployment({"auth": "a", "auth-service": "b"}, load_topology())
