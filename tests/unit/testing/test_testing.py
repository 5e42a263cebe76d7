"""The parts of the pytest plug-in and of the Python API that need no server."""

from __future__ import annotations

import json
import subprocess
import sys
from pathlib import Path

import pytest

import sim
from sim.documented.servers.planning.pods import build_plan
from sim.documented.topology.plan.backing import with_one_broker_node
from sim.errors import BadInput
from sim.support.locks import lock, try_lock
from sim.testing.keeper import KeeperRequest
from sim.testing.marks import names_of, request_for
from sim.topology.plan.model import Plan
from tests.unit.samples.topologies.plan_sample import SUBNET, images, packaged


def backing_plan(*only: str) -> Plan:
    topology = with_one_broker_node(packaged())
    return build_plan(topology, "development", images(), SUBNET, only=only, backing=True)


def queue_names(plan: Plan) -> set[str]:
    node = plan.of_kind("rabbitmq")[0]
    definitions = next(file.content for file in node.files if file.path.endswith("definitions.json"))
    return {queue["name"] for queue in json.loads(definitions)["queues"]}


@pytest.mark.parametrize(
    ("service", "servers"),
    [
        ("orders", {"rabbitmq-cluster-server-0", "orders-service-mysql", "redis"}),
        ("products-service", {"rabbitmq-cluster-server-0", "products-service-mysql", "redis", "minio"}),
        ("gateway", {"rabbitmq-cluster-server-0"}),
    ],
)
def test_plan_for_a_tested_service_has_the_servers_it_uses_and_no_services(service: str, servers: set[str]) -> None:
    found = backing_plan(service)
    assert {server.name for server in found.servers} == servers
    assert found.secret_names


def test_queues_are_defined_unless_the_tested_service_declares_them() -> None:
    assert {"orders-service", "orders-service.events", "orders-service.dead-letter"} <= queue_names(
        backing_plan("orders")
    )
    assert "orders-service" not in queue_names(backing_plan("messages-broker"))
    assert "orders-service" not in queue_names(build_plan(packaged(), "development", images(), SUBNET))


def test_importing_sim_and_its_pytest_plug_in_loads_no_other_module_of_sim() -> None:
    """The plug-in is imported in every pytest run, also where no test uses it."""
    program = (
        "import sys, sim, sim.testing.plugin\n"
        "print([name for name in sys.modules if name.startswith('sim.') or name in {'pydantic', 'docker', 'yaml'}])"
    )
    done = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, check=True)
    assert done.stdout.strip() == "['sim.testing', 'sim.testing.plugin']"


def test_invalid_service_names_and_options_are_bad_input_before_anything_starts() -> None:
    with pytest.raises(BadInput, match="ordrs"), sim.platform(only=["ordrs"]):
        pass
    with pytest.raises(BadInput, match="one name"), sim.platform(only="orders"):
        pass
    with pytest.raises(BadInput, match="which services"):
        names_of(None, None)
    with pytest.raises(BadInput, match="brokers"):
        names_of(pytest.mark.sim("orders", brokers=3).mark, None)
    with pytest.raises(BadInput, match="--sim-keep soon"):
        request_for([], None, "soon")


def test_request_combines_the_services_and_options_of_all_marks() -> None:
    """An invalid mark is left out here; it fails only its own test."""
    marks = [
        pytest.mark.sim("orders").mark,
        pytest.mark.sim("products", "orders", broker_cluster=True).mark,
        pytest.mark.sim("ordrs").mark,
        pytest.mark.sim(["orders"]).mark,
    ]
    assert request_for(marks, None, "10m") == KeeperRequest(
        ("orders", "products"), "", broker_cluster=True, idle_s=600.0
    )


def test_tests_with_their_services_get_a_stack_of_their_own() -> None:
    marks = [pytest.mark.sim("orders").mark, pytest.mark.sim("products", services=True).mark]
    assert request_for(marks, None, "0s") == KeeperRequest(("orders",))
    assert request_for(marks, None, "0s", with_services=True) == KeeperRequest(("products",), runs_services=True)
    with pytest.raises(BadInput, match="neither True nor False"):
        names_of(pytest.mark.sim("orders", services=["orders"]).mark, None)


def test_lock_is_shared_or_exclusive_and_void_once_its_file_is_removed(tmp_path: Path) -> None:
    path = tmp_path / "users"
    first, second = try_lock(path, shared=True), try_lock(path, shared=True)
    assert first is not None
    assert second is not None
    first.close()
    assert lock(path, deadline_s=0.1) is None
    second.close()
    exclusive = try_lock(path)
    assert exclusive is not None
    path.unlink()
    other = try_lock(path)
    assert other is not None, "the lock of a removed file is nobody's"
    other.close()
    exclusive.close()
