"""Temporary queues on the documented RabbitMQ cluster, always deleted, and what happens to messages published there."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field
from typing import Any

from sim.documented.checks.facts import until
from sim.errors import Unreachable
from sim.history import Outcome
from sim.scenario import ScenarioContext
from sim.servers.protocols.messaging_protocol import BrokerCluster, Publisher
from sim.services.contract.queues import BindingSpec, QueueSpec, dead_letter_queue, service_queues

from ..broker_cleanup import PROBE_HEADER, deleting_queues

_ARRIVAL_S = 5.0


@dataclass(frozen=True, slots=True)
class Binding:
    queue: str
    routing_key: str = ""
    arguments: Mapping[str, Any] = field(default_factory=dict)


@dataclass(frozen=True, slots=True)
class TestMessage:
    """A test message, identified by ``label``; ``reaches`` are the queues to which its exchange type must route it."""

    label: str
    routing_key: str = ""
    headers: Mapping[str, Any] = field(default_factory=dict)
    reaches: tuple[str, ...] = ()


def probe_prefix(context: ScenarioContext) -> str:
    """A prefix for the names of all queues in one run, so that simultaneous runs do not collide."""
    return f"sim.probe.{context.rng.getrandbits(48):012x}."


@contextmanager
def probe_queues(context: ScenarioContext, queues: Mapping[str, Mapping[str, Any] | None]) -> Iterator[None]:
    """Declare the queues on entry and delete them on exit, even if not all were declared."""
    with deleting_queues(context, queues):
        for name, arguments in queues.items():
            context.servers.broker().declare_queue(name, arguments)
        yield


@contextmanager
def publishing(context: ScenarioContext, cluster: BrokerCluster) -> Iterator[Publisher]:
    publisher = cluster.publisher(context.rng.getrandbits(32))
    try:
        yield publisher
    finally:
        publisher.close()


def send(publisher: Publisher, exchange: str, message: TestMessage, mark: str = "") -> bool:
    """Whether RabbitMQ confirmed the message; False if it was returned. Raises Unreachable without an answer."""
    headers = {**message.headers, **({PROBE_HEADER: mark} if mark else {})}
    confirm = publisher.publish(exchange, message.routing_key, message.label.encode(), headers=headers or None)
    if confirm.outcome is Outcome.INDETERMINATE:
        raise Unreachable(f"No confirm for {message.label} through {exchange or 'the default exchange'}.")
    return confirm.outcome is Outcome.OK


def route(
    context: ScenarioContext,
    cluster: BrokerCluster,
    exchange: str,
    bindings: Sequence[Binding],
    messages: Sequence[TestMessage],
) -> dict[str, list[str]]:
    """Publish each message to ``exchange``. Returns label → the queues in which it arrived."""
    prefix = probe_prefix(context)
    subscribers = _events_queues(context, cluster, exchange)
    names = list(dict.fromkeys(binding.queue for binding in bindings))
    with probe_queues(context, {prefix + name: None for name in names}):
        for binding in bindings:
            cluster.bind_queue(prefix + binding.queue, exchange, binding.routing_key, binding.arguments or None)
        with publishing(context, cluster) as publisher:
            for message in messages:
                send(publisher, exchange, message, prefix)
        expected = {name: sum(name in message.reaches for message in messages) for name in names}
        found = {name: collect(context, cluster, prefix + name, expected[name]) for name in names}
    _remove_test_broadcasts(context, cluster, subscribers, prefix, len(messages))
    return {message.label: [name for name in names if message.label in found[name]] for message in messages}


def _events_queues(context: ScenarioContext, cluster: BrokerCluster, exchange: str) -> list[QueueSpec]:
    """The services' event queues, if they exist, which receive whatever is published to ``exchange``."""
    kinds = {documented.name: documented.type for documented in context.topology.broker.exchanges}
    deployments = {key: service.name for key, service in context.topology.services.items()}

    def takes_all(binding: BindingSpec) -> bool:
        return binding.exchange == kinds[exchange] and (binding.exchange == "fanout" or binding.routing_key == "#")

    bound = [queue for queue in service_queues(deployments) if any(map(takes_all, queue.bindings))]
    return [queue for queue in bound if cluster.queue(queue.name) is not None]


def _remove_test_broadcasts(
    context: ScenarioContext, cluster: BrokerCluster, subscribers: Sequence[QueueSpec], mark: str, messages: int
) -> None:
    """Remove test broadcasts from the services' dead-letter queues, where they end up as unintelligible messages."""
    taken = 0

    def all_back() -> bool:
        nonlocal taken
        taken += sum(cluster.take_marked(dead_letter_queue(q.owner), PROBE_HEADER, mark) for q in subscribers)
        return taken >= len(subscribers) * messages

    until(context, all_back, bool, _ARRIVAL_S)


def collect(context: ScenarioContext, cluster: BrokerCluster, queue: str, expected: int) -> list[str]:
    """Take all messages from a queue, waiting until it has ``expected`` many; additional ones are included."""
    bodies: list[str] = []

    def take() -> bool:
        body = cluster.get(queue)
        if body is not None:
            bodies.append(body.decode())
        return body is None

    # A deadline that ends while messages still come, on a busy machine, does not show that any is missing.
    while not until(context, take, lambda empty: empty and len(bodies) >= expected, _ARRIVAL_S):
        pass
    return bodies
