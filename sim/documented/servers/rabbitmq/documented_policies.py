"""RabbitMQ policies: dead-lettering of expired and rejected messages, and the retention of dead letters.

These are policies, not queue arguments, because a queue keeps the arguments of its first declaration, and RabbitMQ
refuses a declaration with different ones (406). A policy applies to existing queues, whoever declared them.

Each policy works on every release from 3.12 to 4.3. When several match a queue, only the one with the highest priority
applies.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from sim.documented.topology.plan.access import literal, queues_pattern, unclaimed_queue
from sim.services.contract.queues import dead_letter_queue
from sim.topology.model import Broker, Topology

_DEAD_LETTER_DELIVERY_LIMIT = 1_000_000_000
"""Practically unlimited. The value -1 means unlimited only from RabbitMQ 4.0 on; earlier releases refuse it."""


def broker_policies(topology: Topology) -> tuple[Mapping[str, Any], ...]:
    broker = topology.broker
    dead_letters = rf"{literal(unclaimed_queue(broker))}$|.*{literal(dead_letter_queue(''))}$"
    services = queues_pattern((service.name for service in topology.services.values()), dead_letters=False)
    expiry = {
        "dead-letter-exchange": broker.dead_letter_exchange,
        "message-ttl": round(broker.message_ttl_s * 1000),
    }
    return (
        # All queues except dead-letter queues: otherwise an expired dead letter would be dead-lettered again,
        # endlessly.
        _policy(broker, "dead-letter", f"^(?!{dead_letters}).*", expiry, apply_to="queues"),
        # By default RabbitMQ dead-letters at most once: without a confirm, so the message is lost if the target queue
        # has no leader at that moment. At-least-once needs a queue with overflow=reject-publish, which rejects new
        # messages when full instead of dropping the oldest. The services' queues have no length limit, so neither
        # happens. Other queues may have one and keep the default.
        _policy(
            broker,
            "dead-letter-at-least-once",
            f"^{services}$",
            {**expiry, "dead-letter-strategy": "at-least-once", "overflow": "reject-publish"},
            priority=1,
        ),
        # Inspecting a dead letter means to get and requeue it, which counts as a delivery. The default delivery limit
        # is unlimited in RabbitMQ 3.12 and 3.13, and 20 from 4.0 on.
        _policy(broker, "dead-letters-are-kept", f"^({dead_letters})", {"delivery-limit": _DEAD_LETTER_DELIVERY_LIMIT}),
    )


def _policy(
    broker: Broker,
    name: str,
    pattern: str,
    definition: Mapping[str, Any],
    *,
    apply_to: str = "quorum_queues",
    priority: int = 0,
) -> Mapping[str, Any]:
    return {
        "name": name,
        "vhost": broker.vhost,
        "pattern": pattern,
        "apply-to": apply_to,
        "priority": priority,
        "definition": dict(definition),
    }
