"""Clients of the in-memory broker: a publisher that does not wait for each confirm, and a consumer."""

from __future__ import annotations

import random
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from sim.history import Outcome
from sim.servers.protocols.messaging_protocol import ConsumerMode, OperationResult, ReceivedMessage
from tests.memory.servers.rabbitmq.fake.connection import FakeConnection
from tests.memory.servers.rabbitmq.fake.queues import FakeBroker, FakeMessage, FakeQueue

_POLL_S = 0.005
_LOOK_S = 0.02
_EXACTNESS = 25.0


@dataclass(frozen=True, slots=True)
class _Sent:
    """The unconfirmed messages that were routed to the same queues, each with its deadline."""

    queues: tuple[FakeQueue, ...]
    deadlines_s: dict[str, float]


class FakePipeline:
    """The publisher. A message is confirmed once the leader of each queue that it was routed to is reachable.

    When the connection is lost or one confirm is late, the connection is closed and all messages in flight are
    INDETERMINATE.
    """

    def __init__(self, broker: FakeBroker, rng: random.Random) -> None:
        self._broker = broker
        self._clock = broker.processes.clock
        self._connection = FakeConnection(broker, rng)
        self._sent: dict[tuple[str, ...], _Sent] = {}
        self._known: list[OperationResult] = []

    @property
    def in_flight(self) -> int:
        return sum(len(sent.deadlines_s) for sent in self._sent.values())

    @property
    def node(self) -> str:
        return self._connection.node or ""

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
        deadline_s = self._clock.now_s() + timeout_s
        if not self._connection.is_open:
            self._lose("connection lost")
        if not self._connection.open(deadline_s):
            self._known.append(OperationResult(id, Outcome.FAILED, "not sent: no node accepts connections"))
            return
        with self._broker.processes.lock:
            self._broker.settle()
            queues = tuple(self._broker.route(exchange, routing_key, headers or {}))
            if not queues and self._broker.return_unroutable:
                self._known.append(OperationResult(id, Outcome.FAILED, "returned: 312 NO_ROUTE"))
                return
            message = FakeMessage(body, persistent, dict(headers or {}), {"message_id": id})
            for queue in queues:
                self._broker.enqueue(queue, message.copy())
        route = tuple(queue.name for queue in queues)
        self._sent.setdefault(route, _Sent(queues, {})).deadlines_s[id] = deadline_s

    def settled(self, wait_s: float) -> Sequence[OperationResult]:
        began_s = self._clock.now_s()
        ends_s = began_s + wait_s
        while True:
            self._look()
            if self._known or self._clock.now_s() >= ends_s:
                known, self._known = self._known, []
                return known
            # The interval grows with the time waited. Each poll costs real time, and whoever stops the publisher waits
            # for its last confirms in real time.
            now_s = self._clock.now_s()
            self._clock.sleep_s(max(min(_POLL_S, wait_s), min((now_s - began_s) / _EXACTNESS, ends_s - now_s)))

    def finish(self, wait_s: float) -> Sequence[OperationResult]:
        ends_s = self._clock.now_s() + wait_s
        known: list[OperationResult] = []
        while self._sent and (left_s := ends_s - self._clock.now_s()) > 0:
            known += self.settled(left_s)
        self._lose("no confirm before the end")
        return [*known, *self._known]

    def _look(self) -> None:
        if not self._sent:
            return
        if not self._connection.is_open:
            self._lose("connection lost before the confirm")
            return
        with self._broker.processes.lock:
            self._broker.settle()
            for route, sent in tuple(self._sent.items()):
                if all(self._broker.serves(queue, self.node) for queue in sent.queues):
                    del self._sent[route]
                    self._known += [OperationResult(message, Outcome.OK) for message in sent.deadlines_s]
        if any(self._clock.now_s() >= min(sent.deadlines_s.values()) for sent in self._sent.values()):
            self._lose("no confirm in time")

    def _lose(self, reason: str) -> None:
        self._connection.close()
        for sent in self._sent.values():
            self._known += [OperationResult(message, Outcome.INDETERMINATE, reason) for message in sent.deadlines_s]
        self._sent.clear()


class FakeConsumer:
    """The consumer. ``_links`` counts its connections; ``_held`` is delivery tag → unacknowledged message.

    Unacknowledged messages are requeued at the head when the connection closes or is lost, except transient ones of a
    classic queue, which are dropped.
    """

    def __init__(self, broker: FakeBroker, queue: str, mode: ConsumerMode, prefetch: int, rng: random.Random) -> None:
        self._broker = broker
        self._clock = broker.processes.clock
        self._queue = queue
        self._mode = mode
        self._prefetch = prefetch
        self._connection = FakeConnection(broker, rng)
        self._links = 0
        self._tags = 0
        self._held: dict[int, FakeMessage] = {}

    def take(self, wait_s: float) -> Sequence[ReceivedMessage]:
        ends_s = self._clock.now_s() + wait_s
        while True:
            taken = self._take_now()
            if taken or self._clock.now_s() >= ends_s:
                return taken
            self._clock.sleep_s(min(_LOOK_S, wait_s))

    def acknowledge(self, taken: ReceivedMessage) -> bool:
        with self._broker.processes.lock:
            if not self._holds(taken):
                return False
            del self._held[taken.tag]
            return True

    def reject(self, taken: ReceivedMessage, *, requeue: bool) -> bool:
        with self._broker.processes.lock:
            if not self._holds(taken):
                return False
            message, queue = self._held.pop(taken.tag), self._broker.queues[self._queue]
            if requeue:
                queue.messages.insert(0, message)
                self._broker.hand_back(queue)
            else:
                self._broker.dead_letter(queue, message)
            return True

    def die(self) -> None:
        with self._broker.processes.lock:
            self._connection.close()
            self._requeue_unacknowledged()

    def close(self) -> None:
        self.die()

    def _holds(self, taken: ReceivedMessage) -> bool:
        return self._connection.is_open and taken.link == self._links and taken.tag in self._held

    def _take_now(self) -> Sequence[ReceivedMessage]:
        with self._broker.processes.lock:
            if not self._connection.is_open:
                self._requeue_unacknowledged()
                if not self._connection.open(self._clock.now_s()):
                    return ()
                self._links += 1
            self._broker.settle()
            queue = self._broker.queues.get(self._queue)
            if queue is None or not self._broker.serves(queue, self._connection.node or ""):
                return ()
            most = 1 if self._mode == "polling" else self._prefetch - len(self._held)
            came, queue.messages[:] = queue.messages[:most], queue.messages[max(most, 0) :]
            return [self._deliver(message) for message in came]

    def _deliver(self, message: FakeMessage) -> ReceivedMessage:
        self._tags += 1
        if self._mode != "auto-ack":
            self._held[self._tags] = message
        redelivered = message.returned > 0
        return ReceivedMessage(message.body, redelivered, message.returned, self._links, self._tags, message.headers)

    def _requeue_unacknowledged(self) -> None:
        queue = self._broker.queues.get(self._queue)
        for message in reversed(self._held.values()):
            if queue is not None and (queue.type == "quorum" or message.persistent):
                queue.messages.insert(0, message)
                self._broker.hand_back(queue)
        self._held.clear()
