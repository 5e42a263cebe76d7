"""What a reset on a cluster expects of the broker after gateway pods were replaced."""

from __future__ import annotations

from sim.documented.kubernetes.gateway_queues import for_gateway_pods
from sim.servers.rabbitmq.contents import Definitions


def _definitions(*pods: str) -> Definitions:
    queues = ["orders.events", *(f"{pod}.broadcasts" for pod in pods)]
    return {
        "users": [{"name": "api-gateway"}],
        "queues": [{"name": name, "arguments": {"x-queue-type": "quorum"}} for name in queues],
        "bindings": [{"source": "ecommerce.fanout", "destination": name} for name in queues],
    }


def test_queues_of_replaced_pods_give_way_to_those_of_the_present_ones() -> None:
    present = ("gateway-new-a", "gateway-new-b", "gateway-new-c")
    assert for_gateway_pods(_definitions("gateway-old-a", "gateway-old-b"), present) == _definitions(*present)


def test_nothing_changes_without_a_recorded_queue_or_a_present_pod() -> None:
    assert for_gateway_pods(_definitions(), ["gateway-a"]) == _definitions()
    assert for_gateway_pods(_definitions("gateway-a"), []) == _definitions("gateway-a")
