"""Protocols for scenarios that use RabbitMQ: the cluster, publishers and consumers.

Publishers and consumers reconnect to any live node by themselves. None raises an error when the broker does not answer:
during a fault that is an observation, and it is returned as an outcome. Each is used by one thread only.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, Literal, Protocol

from sim.history import Outcome
from sim.servers.answers import AccessAnswer

ConsumerMode = Literal["async", "polling", "auto-ack"]
"""``async`` uses ``basic.consume`` (the broker pushes messages), ``polling`` uses ``basic.get`` for each message.

``auto-ack`` is ``async`` with automatic acknowledgement: the broker forgets a message when it sends it.
"""


@dataclass(frozen=True, slots=True)
class OperationResult:
    """The result for one message, by message id: OK, FAILED (certainly not accepted) or INDETERMINATE (no answer)."""

    id: str
    outcome: Outcome
    message: str = ""


class Pipeline(Protocol):
    """A publisher that does not wait for one confirm before it sends the next message."""

    @property
    def in_flight(self) -> int: ...
    @property
    def node(self) -> str:
        """The node it is connected to now, empty if none."""
        ...

    def send(
        self,
        exchange: str,
        routing_key: str,
        body: bytes,
        *,
        id: str,  # noqa: A002 - it is AMQP's own message id
        persistent: bool,
        timeout_s: float,
        headers: Mapping[str, Any] | None = None,
    ) -> None:
        """Send one mandatory message. Without a connection it first waits for one, at most ``timeout_s``."""
        ...

    def settled(self, wait_s: float) -> Sequence[OperationResult]:
        """New results, after waiting at most ``wait_s``; INDETERMINATE for a message not confirmed in its timeout."""
        ...

    def finish(self, wait_s: float) -> Sequence[OperationResult]:
        """The results of all messages still in flight; then close the connection."""
        ...


@dataclass(frozen=True, slots=True)
class ReceivedMessage:
    """One delivery, identified by ``link`` and ``tag``. ``deliveries`` is the queue's count of earlier failed ones.

    ``link`` numbers the consumer's connections: a delivery can only be acknowledged over the connection it came on.
    """

    body: bytes
    redelivered: bool
    deliveries: int
    link: int
    tag: int
    headers: Mapping[str, Any] = field(default_factory=dict)


class Consumer(Protocol):
    """Consumes one queue.

    Messages neither acknowledged nor rejected are requeued when the connection closes or is lost.
    """

    def take(self, wait_s: float) -> Sequence[ReceivedMessage]:
        """Messages that arrived within ``wait_s``; also empty when no node serves the queue."""
        ...

    def acknowledge(self, taken: ReceivedMessage) -> bool:
        """False when the delivery's connection is lost: the message will be redelivered, here or elsewhere."""
        ...

    def reject(self, taken: ReceivedMessage, *, requeue: bool) -> bool: ...
    def die(self) -> None:
        """Drop the connection without closing it, as a killed process does; the next ``take`` opens a new one."""
        ...

    def close(self) -> None: ...


@dataclass(frozen=True, slots=True)
class Tuning:
    """What the server proposed in ``connection.tune``."""

    heartbeat_s: int
    frame_max_bytes: int
    channel_max: int


@dataclass(frozen=True, slots=True)
class Confirm:
    """One publish's result: OK acked; FAILED nacked, returned or refused before sending; INDETERMINATE no answer."""

    outcome: Outcome
    latency_s: float
    message: str = ""


class Publisher(Protocol):
    """Publishes with confirms and reconnects to any live node; used by one thread only."""

    def publish(
        self,
        exchange: str,
        routing_key: str,
        body: bytes,
        *,
        persistent: bool = True,
        timeout_s: float = 5.0,
        headers: Mapping[str, Any] | None = None,
        properties: Mapping[str, str] | None = None,
    ) -> Confirm:
        """``properties`` are AMQP message properties (``type``, ``message_id``, ``reply_to``, ``content_type``…)."""
        ...

    def close(self) -> None: ...


@dataclass(frozen=True, slots=True)
class RaftLog:
    """One quorum queue member's own Raft state: its term, and the last entry it knows to be committed."""

    term: int
    committed: int


class BrokerCluster(Protocol):
    """The RabbitMQ cluster as a client sees it. ``node`` arguments are server names in the plan."""

    nodes: tuple[str, ...]

    def handshake(self, node: str, user: str, password: str, vhost: str) -> AccessAnswer: ...
    def tuning(self, node: str) -> Tuning: ...
    def version(self, node: str) -> str: ...
    def running_nodes(self, node: str) -> tuple[str, ...]:
        """Running cluster members as ``node`` sees them, as server names."""
        ...

    def partitions(self, node: str) -> tuple[str, ...]: ...
    def set_net_tick(self, tick_s: int) -> None:
        """Set ``net_ticktime`` on each node: the time until a silent peer counts as down, ±25 % (default 60 s).

        It lasts until the Erlang VM stops. Raises Unreachable when not all nodes applied it.
        """
        ...

    def feature_flags(self, node: str) -> Mapping[str, str]:
        """Feature flag → its state, such as ``enabled``."""
        ...

    def quorum_critical(self, node: str) -> bool:
        """Whether some quorum queue would lose its majority if ``node`` stopped."""
        ...

    def replicas(self, queue: str) -> Mapping[str, int]:
        """Node → last index in its copy of the quorum queue's log; nodes that do not answer are left out."""
        ...

    def plugins(self, node: str) -> tuple[str, ...]: ...
    def environment(self, node: str) -> Mapping[str, Any]:
        """The node's effective ``rabbit`` application environment, keys as in ``rabbitmq.conf``'s schema."""
        ...

    def thresholds(self) -> Mapping[str, Mapping[str, float]]:
        """Node → the alarm thresholds in force, whatever its environment says, as fractions of memory.

        Keys as in ``rabbitmq.conf``. Thresholds set in bytes and nodes that are down are left out.
        """
        ...

    def users(self) -> Mapping[str, tuple[str, ...]]:
        """User → tags."""
        ...

    def permissions(self, vhost: str) -> Mapping[str, tuple[str, str, str]]:
        """User → (configure, write, read) patterns."""
        ...

    def vhosts(self) -> Mapping[str, str]:
        """Virtual host → default queue type."""
        ...

    def exchanges(self, vhost: str) -> Mapping[str, str]:
        """Exchange → type."""
        ...

    def policies(self, vhost: str) -> Mapping[str, Mapping[str, Any]]: ...
    def declare_queue(self, name: str, arguments: Mapping[str, Any] | None = None, *, node: str | None = None) -> None:
        """Declare a durable queue, on ``node`` when given (its leader then starts there)."""
        ...

    def bind_queue(
        self, name: str, exchange: str, routing_key: str, arguments: Mapping[str, Any] | None = None
    ) -> None:
        """``arguments`` are the match conditions of a headers exchange (``x-match`` and the headers)."""
        ...

    def delete_queue(self, name: str) -> None: ...
    def queue(self, name: str) -> Mapping[str, Any] | None:
        """``{"type", "leader", "members", "online", "messages", "arguments"}`` with nodes as server names, or None.

        ``messages`` is also 0 while a quorum queue has no leader: use :meth:`waiting` to check that it is empty.
        """
        ...

    def consumers(self, vhost: str) -> Mapping[str, tuple[str, ...]]:
        """Queue → the user of each of its consumers."""
        ...

    def publisher(self, seed: int) -> Publisher: ...
    def pipeline(self, seed: int) -> Pipeline: ...
    def consumer(self, queue: str, mode: ConsumerMode, *, prefetch: int, seed: int) -> Consumer: ...
    def depths(self) -> Mapping[str, int]:
        """:meth:`waiting` for every queue that is not exclusive. Raises Unreachable when one has no leader."""
        ...

    def waiting(self, queue: str) -> int:
        """Messages ready in ``queue``; a 0 is confirmed by its leader. Raises Unreachable while it has no leader."""
        ...

    def purge(self, queue: str) -> None: ...
    def ready(self, queue: str, node: str) -> int:
        """As :meth:`waiting`, through ``node``."""
        ...

    def term(self, queue: str) -> int:
        """The highest Raft term that any member of a quorum queue reports; 0 where that cannot be had at once."""
        ...

    def raft_log(self, queue: str, node: str) -> RaftLog:
        """Reads local state of ``node`` only, so it answers at once even when partitioned.

        Raises Refused, Unreachable.
        """
        ...

    def get(self, queue: str, *, acknowledge: bool = True, requeue: bool = False) -> bytes | None:
        """One message, or None when the queue is empty.

        When ``acknowledge`` is False it is rejected, and requeued only with ``requeue``.
        """
        ...

    def drain(self, queue: str, idle_s: float, deadline_s: float) -> Sequence[bytes]:
        """Consume and acknowledge every message until none came for ``idle_s``. Raises Unreachable at the deadline."""
        ...

    def take_marked(self, queue: str, header: str, value: str) -> int:
        """Remove the messages whose ``header`` has ``value`` and requeue all others; returns how many were removed."""
        ...

    def metrics(self, node: str) -> str: ...
