"""Host ports that the user chose: which server gets them, and which requests are refused."""

from __future__ import annotations

import pytest

from sim.documented.servers.planning.fixed_ports import fixed_ports, requested_ports, with_fixed_ports
from sim.documented.topology.plan.replicas import pods_of, with_replicas
from sim.errors import BadInput
from tests.unit.samples.topologies.plan_sample import plan


def test_chosen_host_port_is_used_for_the_servers_first_or_named_port() -> None:
    requested = requested_ports(("gateway=8080", "rabbitmq:management=15672", "products-service-mysql=3306"))
    assert fixed_ports(with_fixed_ports(plan(), requested)) == {
        ("api-gateway", "http"): 8080,
        ("rabbitmq-cluster-server-0", "management"): 15672,
        ("products-service-mysql", "mysql"): 3306,
    }


def test_chosen_host_port_belongs_to_the_first_of_several_pods() -> None:
    fixed = with_fixed_ports(plan(), {"gateway": 8080})
    grown = with_replicas(fixed, "api-gateway", 3)
    assert len(pods_of(grown, "api-gateway")) == 3
    assert fixed_ports(grown) == fixed_ports(fixed)


@pytest.mark.parametrize(
    "given",
    [
        ("gateway",),
        ("=8080",),
        ("gateway=http",),
        ("gateway=0",),
        ("gateway=65536",),
        ("gateway=8080", "gateway=8081"),
        ("gateway=8080", "redis=8080"),
    ],
    ids=" ".join,
)
def test_malformed_or_conflicting_port_request_is_refused(given: tuple[str, ...]) -> None:
    with pytest.raises(BadInput):
        requested_ports(given)


@pytest.mark.parametrize(
    ("requested", "advice"),
    [
        ({"gatewai": 8080}, "did you mean gateway, api-gateway"),
        ({"rabbitmq:managment": 8080}, "management"),
        ({"rabbitmq:epmd": 8080}, "amqp"),
        ({"gateway": 8080, "api-gateway:http": 8081}, "omit one"),
    ],
)
def test_unknown_server_or_port_is_refused_with_the_available_names(requested: dict[str, int], advice: str) -> None:
    """``epmd`` exists, but is never published."""
    with pytest.raises(BadInput) as refused:
        with_fixed_ports(plan(), requested)
    assert advice in refused.value.next_step
