"""Ledger entries stored as persistent messages in a durable queue."""

from __future__ import annotations

import random
import uuid
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import closing, contextmanager

from sim.clock import Clock
from sim.errors import Refused, Unreachable
from sim.history import Outcome
from sim.servers.protocols.messaging_protocol import OperationResult
from sim.servers.rabbitmq.messaging.amqp import AmqpLink
from sim.servers.rabbitmq.messaging.publisher import ConfirmedPublisher

_CALL_TIMEOUT_S = 15.0
_READ_TIMEOUT_S = 30.0
_END = "end of inventory "
_MOST_PREFETCH = 65535
"""All that AMQP allows. For "no limit", a quorum queue takes 2,000."""


class QueueLedgerStore:
    """Implements :class:`.LedgerStore`. ``dial`` opens a link within so many seconds.

    Each connection declares the queue, as applications do, so writes go on with a broker that has lost it.
    """

    def __init__(self, queue: str, queue_type: str, dial: Callable[[float], AmqpLink], clock: Clock) -> None:
        self._queue = queue
        self._arguments = {"x-queue-type": queue_type}
        self._dial = dial
        rng = random.Random(queue)  # noqa: S311 - only spreads the retries
        self._publisher = ConfirmedPublisher([queue], lambda _, timeout_s: self._declared(timeout_s), clock, rng)

    def write(self, id: str) -> OperationResult:  # noqa: A002 - the entry's name
        confirm = self._publisher.publish("", self._queue, id.encode())
        # A classic queue that ends nacks what is in flight, and may have stored it.
        outcome = Outcome.INDETERMINATE if confirm.message == "nacked" else confirm.outcome
        return OperationResult(id, outcome, confirm.message)

    def begin(self, id: str) -> bool:  # noqa: A002, ARG002 - the entry's name; a publish cannot be left incomplete
        return False

    def inventory(self) -> Mapping[str, bool]:
        return dict.fromkeys(self.entries(), True)

    def entries(self) -> Sequence[str]:
        """Reads up to a marker, since a queue without a leader looks empty. The messages stay in the queue."""
        marker = f"{_END}{uuid.uuid4().hex}"
        with self._link() as link:
            written = self.write(marker)
            if written.outcome is not Outcome.OK:
                raise Unreachable(f"{link.name} accepts no message for {self._queue}.", evidence=written.message)
            link.consume(self._queue, prefetch=_MOST_PREFETCH, timeout_s=_CALL_TIMEOUT_S)

            def is_complete() -> bool:
                return any(message.body == marker.encode() for message in reversed(link.received))

            link.pump(lambda: is_complete() or not link.is_open, _READ_TIMEOUT_S)
            if not is_complete():
                raise Unreachable(f"{link.name} delivered only {len(link.received)} messages of {self._queue}.")
            bodies = [message.body.decode(errors="replace") for message in link.received]
        return [body for body in bodies if not body.startswith(_END)]

    def clear(self) -> None:
        self.close()
        with closing(self._dial(_CALL_TIMEOUT_S)) as link:  # undeclared: one that was left may have another type
            link.delete_queue(self._queue, timeout_s=_CALL_TIMEOUT_S)

    def close(self) -> None:
        self._publisher.close()

    @contextmanager
    def _link(self) -> Iterator[AmqpLink]:
        with closing(self._declared(_CALL_TIMEOUT_S)) as link:
            yield link

    def _declared(self, timeout_s: float) -> AmqpLink:
        link = self._dial(timeout_s)
        try:
            link.declare_queue(self._queue, self._arguments, timeout_s=_CALL_TIMEOUT_S)
        except (Refused, Unreachable):
            link.abort()
            raise
        return link
