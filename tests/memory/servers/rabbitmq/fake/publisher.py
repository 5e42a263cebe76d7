"""A publisher of the in-memory broker that waits for each confirm, over a connection that can break."""

from __future__ import annotations

import random
from collections.abc import Callable, Mapping
from typing import Any

from sim.history import Outcome
from sim.servers.protocols.messaging_protocol import (
    Confirm,
)
from tests.memory.servers.rabbitmq.fake.connection import FakeConnection
from tests.memory.servers.rabbitmq.fake.queues import FakeBroker, FakeMessage

_POLL_S = 0.005
_EXACTNESS = 25.0
_NETWORK_S = 0.001


class FakePublisher:
    """Connected to one running node at a time. An operation in progress when that node dies has an unknown outcome."""

    def __init__(self, broker: FakeBroker, rng: random.Random) -> None:
        self._broker = broker
        self._processes = broker.processes
        self._clock = broker.processes.clock
        self._connection = FakeConnection(broker, rng)

    def close(self) -> None:
        self._connection.close()

    def _until(self, condition: Callable[[], bool], deadline_s: float) -> bool:
        """Wait for the condition. False at the deadline, or when the connection is lost first."""
        began_s = self._clock.now_s()
        while not condition():
            waited_s = self._clock.now_s() - began_s
            if began_s + waited_s >= deadline_s or not self._connection.is_open:
                return False
            # The polling interval grows with the time waited, so that a majority that never comes is not polled a
            # thousand times.
            self._clock.sleep_s(max(_POLL_S, waited_s / _EXACTNESS))
        return True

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
        began_s = self._clock.now_s()
        deadline_s = began_s + timeout_s

        def confirm(outcome: Outcome, message: str = "") -> Confirm:
            return Confirm(outcome, self._clock.now_s() - began_s, message)

        if not self._connection.open(deadline_s):
            return confirm(Outcome.FAILED, "no node accepts connections")
        self._clock.sleep_s(_NETWORK_S)
        with self._processes.lock:
            if exchange and exchange not in self._broker.exchanges:
                return confirm(Outcome.FAILED, f"404 NOT_FOUND - no exchange '{exchange}'")
            self._broker.settle()
            queues = self._broker.route(exchange, routing_key, headers or {})
            if not queues and self._broker.return_unroutable:
                return confirm(Outcome.FAILED, "312 NO_ROUTE")
            if not self._connection.is_open:
                return confirm(Outcome.INDETERMINATE, "connection lost before the confirm")
            message = FakeMessage(body, persistent, dict(headers or {}), dict(properties or {}))
            for queue in queues:
                self._broker.enqueue(queue, message.copy())

        def enqueued() -> bool:
            with self._processes.lock:
                self._broker.settle()
                return all(self._broker.serving(queue) for queue in queues)

        if not self._until(enqueued, deadline_s):
            return confirm(
                Outcome.INDETERMINATE, "no confirm in time" if self._connection.is_open else "connection lost"
            )
        self._clock.sleep_s(_NETWORK_S)
        return confirm(Outcome.OK) if self._connection.is_open else confirm(Outcome.INDETERMINATE, "connection lost")
