"""The services' queues as RabbitMQ definitions, where no service of the stack declares them."""

from __future__ import annotations

from typing import Any

from sim.documented.topology.plan.access import exchange, has_coordinator
from sim.services.contract.queues import dead_letter_queue, service_queues
from sim.topology.model import Topology
from sim.topology.programs import contract_services, programs


def declared_queues(topology: Topology, *, coordinated: bool) -> tuple[list[dict[str, Any]], list[dict[str, Any]]]:
    """Queues and bindings in RabbitMQ's import format.

    Without those of the contract when ``coordinated`` and the topology has messages-broker, which then declares them.
    """
    queues, bindings = ([], []) if coordinated and has_coordinator(topology) else _of_the_contract(topology)
    broker, owners = topology.broker, programs(topology).values()
    taken = {name for owner in owners if owner.declares_queues for name in owner.queues}
    taken |= {queue["name"] for queue in _of_the_contract(topology)[0]}
    own = dict.fromkeys(name for owner in owners for name in owner.named_queues if name not in taken)
    arguments = {"x-queue-type": broker.default_queue_type}
    return [*queues, *(_queue(broker.vhost, name, arguments) for name in own)], bindings


def _of_the_contract(topology: Topology) -> tuple[list[dict[str, Any]], list[dict[str, Any]]]:
    broker = topology.broker
    deployments = {key: service.name for key, service in contract_services(topology).items()}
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
