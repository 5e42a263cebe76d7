"""Queues and bindings of the services, derived from the events: one quorum queue for requests, one for events."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from typing import Any, Final

from sim.services.catalogue import SERVICE_MODULES
from sim.services.contract.events import EVENTS, ExchangeType

DELIVERY_LIMIT: Final = 5
"""Deliveries before a message is dead-lettered: enough to survive a crash, and a bound for poison messages."""


@dataclass(frozen=True, slots=True)
class BindingSpec:
    """``exchange`` is the exchange's type; its name comes from ``RABBITMQ_EXCHANGE_*``."""

    exchange: ExchangeType
    routing_key: str
    arguments: Mapping[str, Any] = field(default_factory=dict)


@dataclass(frozen=True, slots=True)
class QueueSpec:
    """``owner`` is the service's deployment name; dead letters go to ``<owner>.dead-letter``."""

    name: str
    owner: str
    bindings: tuple[BindingSpec, ...]

    def arguments(self, dead_letter_exchange: str) -> dict[str, Any]:
        return {
            "x-queue-type": "quorum",
            "x-delivery-limit": DELIVERY_LIMIT,
            "x-dead-letter-exchange": dead_letter_exchange,
            "x-dead-letter-routing-key": self.owner,
        }


def requests_queue(deployment: str) -> str:
    """Point to point, bound to the direct exchange by its own name."""
    return deployment


def events_queue(deployment: str) -> str:
    return f"{deployment}.events"


def dead_letter_queue(deployment: str) -> str:
    return f"{deployment}.dead-letter"


def broadcasts_queue(pod: str) -> str:
    """The queue of one gateway pod, declared by the pod itself: every replica must receive each broadcast."""
    return f"{pod}.broadcasts"


def service_queues(deployments: Mapping[str, str]) -> tuple[QueueSpec, ...]:
    """``deployments`` maps service keys to deployment names (``orders`` → ``orders-service``)."""
    return tuple(queue for key, deployment in deployments.items() for queue in _queues(key, deployment))


def _queues(key: str, deployment: str) -> Iterable[QueueSpec]:
    yield QueueSpec(requests_queue(deployment), deployment, (BindingSpec("direct", deployment),))
    if key not in SERVICE_MODULES:
        # An unknown service's subscriptions are not known: it gets every event, and acknowledges those it does not
        # need.
        yield QueueSpec(events_queue(deployment), deployment, (BindingSpec("topic", "#"), BindingSpec("fanout", "")))
        return
    heard = [event for event in EVENTS if key in event.subscribers]
    if not heard:
        return
    bindings = [BindingSpec("topic", event.name) for event in heard if event.exchange == "topic"]
    seen: list[Mapping[str, str]] = []
    for event in heard:
        if event.exchange == "headers" and event.attributes not in seen:
            seen.append(event.attributes)
            bindings.append(BindingSpec("headers", "", {"x-match": "all", **event.attributes}))
    # Every events queue is bound to the fanout exchange; services just acknowledge broadcasts they do not need.
    bindings.append(BindingSpec("fanout", ""))
    yield QueueSpec(events_queue(deployment), deployment, tuple(bindings))
