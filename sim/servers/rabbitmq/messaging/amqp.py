"""The AMQP 0-9-1 operations that scenarios use, each with a deadline: declare, publish, get, consume, acknowledge."""

from __future__ import annotations

import logging
from collections import deque
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import Any

import pika
from pika import spec
from pika.adapters.select_connection import IOLoop

from sim.errors import Unreachable
from sim.servers.endpoint import Endpoint
from sim.servers.rabbitmq.messaging.amqp_connection import AmqpConnection
from sim.servers.rabbitmq.messaging.confirms import Confirms


@dataclass(frozen=True, slots=True)
class AmqpLogin:
    user: str
    password: str
    vhost: str


@dataclass(frozen=True, slots=True)
class AmqpMessage:
    tag: int
    body: bytes
    headers: Mapping[str, Any] = field(default_factory=dict)
    redelivered: bool = False
    remaining: int = 0
    """Messages still ready in the queue after this one; set only by ``basic.get``."""


class AmqpLink(AmqpConnection):
    """A connection with the operations on its channel, created by :func:`dial`."""

    def __init__(self, name: str, ioloop: IOLoop) -> None:
        super().__init__(name, ioloop)
        self.received: deque[AmqpMessage] = deque()
        self.cancelled = False
        self.confirms = Confirms()

    def confirm_deliveries(self, timeout_s: float) -> None:
        self.confirms = confirms = Confirms()
        self._channel.add_on_return_callback(confirms.on_returned)
        self._call(
            "turn confirms on",
            timeout_s,
            lambda done: self._channel.confirm_delivery(confirms.on_confirm, callback=done),
        )

    def send(
        self,
        exchange: str,
        routing_key: str,
        body: bytes,
        *,
        persistent: bool,
        headers: Mapping[str, Any] | None,
        properties: Mapping[str, str] | None = None,
    ) -> int:
        """Send one mandatory message and return its delivery tag. Confirms must be on.

        With several messages in flight, a returned one is identified by its ``message_id``, which must then be unique.
        """
        self._require_open()
        sent = spec.BasicProperties(
            delivery_mode=2 if persistent else 1, headers=dict(headers or {}) or None, **(properties or {})
        )
        tag = self.confirms.sent((properties or {}).get("message_id", ""))
        with self._map_driver_errors():
            self._channel.basic_publish(exchange, routing_key, body, sent, mandatory=True)
        return tag

    def declare_queue(self, name: str, arguments: Mapping[str, Any] | None, *, timeout_s: float) -> None:
        """Declare a durable queue."""
        self._call(
            f"declare queue {name}",
            timeout_s,
            lambda done: self._channel.queue_declare(
                name, durable=True, arguments=dict(arguments or {}), callback=done
            ),
        )

    def queue_counts(self, name: str, *, timeout_s: float) -> tuple[int, int]:
        """The numbers of ready messages and of consumers, from a passive declare.

        A quorum queue without a leader also answers (0, 0): ``counting.py`` tells the two cases apart.
        """
        answer = self._call(
            f"count the messages of queue {name}",
            timeout_s,
            lambda done: self._channel.queue_declare(name, passive=True, callback=done),
        )
        return int(answer.method.message_count), int(answer.method.consumer_count)

    def bind_queue(
        self, name: str, exchange: str, routing_key: str, arguments: Mapping[str, Any] | None, *, timeout_s: float
    ) -> None:
        self._call(
            f"bind queue {name}",
            timeout_s,
            lambda done: self._channel.queue_bind(
                name, exchange, routing_key, arguments=dict(arguments or {}), callback=done
            ),
        )

    def delete_queue(self, name: str, *, timeout_s: float) -> None:
        self._call(f"delete queue {name}", timeout_s, lambda done: self._channel.queue_delete(name, callback=done))

    def ask(self, what: str, start: Callable[[Any, Callable[[Any], None]], Any], timeout_s: float) -> Any:
        """Run any other channel operation, ``start(channel, done)``, and return the broker's answer."""
        return self._call(what, timeout_s, lambda done: start(self._channel, done))

    def publish_as(self, exchange: str, user: str, timeout_s: float) -> None:
        """Test the right to publish with a message that is never delivered: its ``user_id`` is another user's.

        The broker checks the permission first, then ``user_id``. Raises the error it closed the channel with.
        """
        self._require_open()
        properties = spec.BasicProperties(user_id=user)
        self._channel.basic_publish(exchange, "sim-probe", b"", properties, mandatory=True)
        self._wait(lambda: False, timeout_s, f"publish to {exchange}")

    def renew(self, timeout_s: float) -> bool:
        """Replace the channel, open or closed, with a new one. False when the connection itself is lost."""
        if self._lost is not None or self._connection is None:
            return False
        if self._channel_closed is None:
            self._channel.close()
            self.pump(lambda: not self.is_open, timeout_s)
        self._channel_closed = None
        self.received.clear()
        self.open_channel(timeout_s)
        return True

    def purge_queue(self, name: str, *, timeout_s: float) -> None:
        self._call(f"purge queue {name}", timeout_s, lambda done: self._channel.queue_purge(name, callback=done))

    def get(self, queue: str, *, timeout_s: float) -> AmqpMessage | None:
        """One message, not yet acknowledged, or None when the queue is empty."""
        answers: list[AmqpMessage | None] = []

        def on_message(_channel: Any, method: Any, properties: Any, body: bytes) -> None:
            headers = properties.headers or {}
            answers.append(
                AmqpMessage(method.delivery_tag, body, headers, method.redelivered, int(method.message_count))
            )

        with self._map_driver_errors():
            self._channel.add_callback(lambda _frame: answers.append(None), [spec.Basic.GetEmpty], one_shot=True)
            self._channel.basic_get(queue, on_message)
        self._wait(lambda: bool(answers), timeout_s, f"get from queue {queue}")
        return answers[0]

    def consume(self, queue: str, *, prefetch: int, timeout_s: float, auto_ack: bool = False) -> None:
        """Start a consumer that fills ``received``.

        ``cancelled`` is set when the broker ends it, as when a queue is deleted.
        """
        self._channel.add_on_cancel_callback(self._on_cancelled)
        self._call(
            "set the prefetch", timeout_s, lambda done: self._channel.basic_qos(prefetch_count=prefetch, callback=done)
        )
        self._call(
            f"consume queue {queue}",
            timeout_s,
            lambda done: self._channel.basic_consume(queue, self._on_message, auto_ack=auto_ack, callback=done),
        )

    def acknowledge(self, tag: int) -> None:
        with self._map_driver_errors():
            self._channel.basic_ack(tag)

    def reject(self, tag: int, *, requeue: bool) -> None:
        """Reject a delivery as failed; when requeued, it counts towards the queue's delivery limit."""
        with self._map_driver_errors():
            self._channel.basic_reject(tag, requeue=requeue)

    def give_back(self, tag: int) -> None:
        """Requeue an unprocessed message. Since RabbitMQ 4.3 ``basic.nack`` does not count towards the delivery limit.

        Before 4.3 it does.
        """
        with self._map_driver_errors():
            self._channel.basic_nack(tag, requeue=True)

    def _on_message(self, _channel: Any, method: Any, properties: Any, body: bytes) -> None:
        self.received.append(AmqpMessage(method.delivery_tag, body, properties.headers or {}, method.redelivered))

    def _on_cancelled(self, _frame: Any) -> None:
        self.cancelled = True


def dial(name: str, endpoint: Endpoint, login: AmqpLogin, timeout_s: float) -> AmqpLink:
    """Connect, log in, open the vhost and a channel. Raises Refused (403 the login, 530 the vhost) or Unreachable."""
    # Silence pika's log: callers get every failure as an error, and scenarios that kill brokers would flood the
    # terminal.
    logging.getLogger("pika").setLevel(logging.CRITICAL)
    parameters = pika.ConnectionParameters(
        host=endpoint.host,
        port=endpoint.port,
        virtual_host=login.vhost,
        credentials=pika.PlainCredentials(login.user, login.password),
        heartbeat=lambda _connection, proposed_s: proposed_s,
        connection_attempts=1,
        socket_timeout=timeout_s,
        stack_timeout=timeout_s,
        client_properties={"connection_name": "sim"},
    )
    try:
        link = AmqpLink(name, IOLoop())
    except OSError as error:  # pika's loop connects a pair of sockets over loopback
        raise Unreachable(f"No socket could be opened for {name}.", evidence=str(error)) from error
    link.connect(parameters, timeout_s)
    return link
