"""The services' queues as RabbitMQ definitions, for a stack without the service that declares them."""

from __future__ import annotations

from typing import Any

from sim.services.contract.queues import dead_letter_queue, service_queues
from sim.topology.model import Topology
from sim.topology.plan.access import COORDINATOR, exchange


def declared_queues(topology: Topology, *, coordinated: bool) -> tuple[list[dict[str, Any]], list[dict[str, Any]]]:
    """Queues and bindings in RabbitMQ's import format.

    Empty when ``coordinated`` and the topology has messages-broker, which then declares them.
    """
    if coordinated and COORDINATOR in topology.services:
        return [], []
    broker = topology.broker
    deployments = {key: service.name for key, service in topology.services.items()}
    queues, bindings = [], []
    for spec in service_queues(deployments):
        queues.append(_queue(broker.vhost, spec.name, spec.arguments(broker.dead_letter_exchange)))
        for binding in spec.bindings:
            source = exchange(broker, binding.exchange)
            bindings.append(_binding(broker.vhost, source, spec.name, binding.routing_key, dict(binding.arguments)))
    for deployment in deployments.values():
        name = dead_letter_queue(deployment)
        queues.append(_queue(broker.vhost, name, {"x-queue-type": "quorum"}))
        bindings.append(_binding(broker.vhost, broker.dead_letter_exchange, name, deployment, {}))
    return queues, bindings


def _queue(vhost: str, name: str, arguments: dict[str, Any]) -> dict[str, Any]:
    return {"name": name, "vhost": vhost, "durable": True, "auto_delete": False, "arguments": arguments}


def _binding(vhost: str, source: str, queue: str, key: str, arguments: dict[str, Any]) -> dict[str, Any]:
    return {
        "source": source,
        "vhost": vhost,
        "destination": queue,
        "destination_type": "queue",
        "routing_key": key,
        "arguments": arguments,
    }
