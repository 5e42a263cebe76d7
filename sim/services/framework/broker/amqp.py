"""AMQP 0-9-1 with async operations: a connection and its channels."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable, Mapping
from contextlib import suppress
from typing import Any, Final, TypeAlias

import pika
from pika.adapters.utils.connection_workflow import AMQPConnectionWorkflowFailed, AMQPConnectorException
from pika.exceptions import AMQPError

from sim.services.framework.broker.pika_workarounds import PatchedConnection
from sim.services.framework.settings import BrokerSettings

Properties: TypeAlias = pika.BasicProperties
OnMessage: TypeAlias = Callable[[Any, Any, Any, bytes], None]
"""pika's own arguments: channel, method (``delivery_tag``, ``redelivered``, ``exchange``), properties, body."""
OnReturned: TypeAlias = Callable[[Any, bytes], None]
"""Properties and body of a mandatory message that was not routed to any queue."""

CONNECT_TIMEOUT_S: Final = 3.0
_OPERATION_TIMEOUT_S: Final = 10.0
# When a host vanishes (no FIN, no RST), the kernel closes the connection long before two heartbeats are missed.
_TCP_OPTIONS: Final = {"TCP_USER_TIMEOUT": 10_000, "TCP_KEEPIDLE": 5, "TCP_KEEPINTVL": 2, "TCP_KEEPCNT": 3}

# pika logs each failure with a traceback; the link logs the same in one line.
logging.getLogger("pika").setLevel(logging.CRITICAL + 1)


class NotConnected(Exception):  # noqa: N818 - a state
    """No node could be reached, or the connection was lost; ``str`` gives the reason."""


class ChannelClosed(Exception):  # noqa: N818 - a state
    """The channel was closed: by the broker (``code`` 404: no such queue), or with its connection (0)."""

    def __init__(self, code: int, text: str) -> None:
        super().__init__(f"{code} {text}" if code else text)
        self.code = code


class Connection:
    """An open connection. When it closes, the future ``closed`` receives the reason."""

    def __init__(self, driver: Any, address: str) -> None:
        self._driver = driver
        self.address = address
        self.closed: asyncio.Future[str] = asyncio.get_running_loop().create_future()
        driver.add_on_close_callback(lambda _connection, reason: self._settle(reason))

    @property
    def is_open(self) -> bool:
        return bool(self._driver.is_open)

    def on_blocked(self, blocked: Callable[[str], None], unblocked: Callable[[], None]) -> None:
        """Register callbacks for when the broker blocks publishing, short of memory or disk, and unblocks it."""
        self._driver.add_on_connection_blocked_callback(lambda _c, frame: blocked(str(frame.method.reason)))
        self._driver.add_on_connection_unblocked_callback(lambda _c, _frame: unblocked())

    async def channel(self) -> Channel:
        loop = asyncio.get_running_loop()
        opened: asyncio.Future[Channel] = loop.create_future()
        self.closed.add_done_callback(lambda _: opened.cancel())
        try:
            self._driver.channel(on_open_callback=lambda channel: _set(opened, Channel(channel)))
            return await asyncio.wait_for(opened, _OPERATION_TIMEOUT_S)
        except (AMQPError, TimeoutError) as error:
            raise ChannelClosed(0, _describe(error)) from error
        except asyncio.CancelledError as error:
            if self.closed.done():
                raise ChannelClosed(0, self.closed.result()) from error
            raise

    async def close(self) -> None:
        if self._driver.is_open:
            self._driver.close()
        await asyncio.wait([self.closed], timeout=1.0)

    def _settle(self, reason: object) -> None:
        if not self.closed.done():
            self.closed.set_result(_describe(reason))


async def connect(settings: BrokerSettings, host: str, port: int, name: str) -> Connection:
    """Connect to one node. Raises NotConnected."""
    loop = asyncio.get_running_loop()
    opened: asyncio.Future[Connection | BaseException] = loop.create_future()
    address = f"{host}:{port}"

    def finished(outcome: Any) -> None:
        # At once, not in the event loop's next turn: the broker's next frame may already close the connection.
        _set(opened, outcome if isinstance(outcome, BaseException) else Connection(outcome, address))

    parameters = pika.ConnectionParameters(
        host=host,
        port=port,
        virtual_host=settings.vhost,
        credentials=pika.PlainCredentials(settings.user, settings.password),
        heartbeat=settings.heartbeat_s,
        client_properties={"connection_name": name},
        tcp_options=_TCP_OPTIONS,
        socket_timeout=CONNECT_TIMEOUT_S,
        stack_timeout=CONNECT_TIMEOUT_S,
        connection_attempts=1,
    )
    workflow = PatchedConnection.create_connection([parameters], finished, custom_ioloop=loop)
    try:
        outcome = await asyncio.wait_for(asyncio.shield(opened), CONNECT_TIMEOUT_S * 1.5)
    except (TimeoutError, asyncio.CancelledError) as error:
        # In a starved loop pika's own timeout fires in the same turn. Its complaint would end the link's retries,
        # and during the AMQP handshake that is a failed assertion.
        with suppress(AMQPConnectorException, AMQPError, AssertionError):
            workflow.abort()
        if isinstance(error, asyncio.CancelledError):
            raise
        raise NotConnected(f"{address} did not answer within {CONNECT_TIMEOUT_S * 1.5:g} s") from error
    if isinstance(outcome, BaseException):
        raise NotConnected(f"{address}: {_describe(outcome)}") from outcome
    return outcome


class Channel:
    """An open channel. Every method raises ChannelClosed once it is closed, and ``closed`` receives that error."""

    def __init__(self, driver: Any) -> None:
        self._driver = driver
        self.closed: asyncio.Future[ChannelClosed] = asyncio.get_running_loop().create_future()
        driver.add_on_close_callback(self._on_close)
        # The consumer's queue was deleted: treat it like a lost channel, which is set up again.
        driver.add_on_cancel_callback(lambda _frame: self.close())

    @property
    def is_open(self) -> bool:
        return bool(self._driver.is_open)

    def publish(
        self, exchange: str, routing_key: str, body: bytes, properties: Properties, *, mandatory: bool = False
    ) -> None:
        """Send a message without waiting for a confirm. Raises ChannelClosed."""
        try:
            self._driver.basic_publish(exchange, routing_key, body, properties, mandatory)
        except AMQPError as error:
            raise ChannelClosed(0, _describe(error)) from error

    def on_returned(self, returned: OnReturned) -> None:
        self._driver.add_on_return_callback(lambda _c, _method, properties, body: returned(properties, body))

    def ack(self, delivery_tag: int) -> None:
        """Does nothing on a closed channel, since the broker redelivers the message anyway."""
        if self._driver.is_open:
            self._driver.basic_ack(delivery_tag)

    def reject(self, delivery_tag: int, *, requeue: bool) -> None:
        """Reject a failed message: requeue it, which counts towards the delivery limit, or dead-letter it."""
        if self._driver.is_open:
            self._driver.basic_reject(delivery_tag, requeue)

    def give_back(self, delivery_tag: int) -> None:
        """Requeue an unprocessed message. Before RabbitMQ 4.3 this too counts towards the delivery limit."""
        if self._driver.is_open:
            self._driver.basic_nack(delivery_tag, requeue=True)

    async def prefetch(self, count: int) -> None:
        await self._operate("basic_qos", prefetch_count=count)

    async def confirm(self, settled: Callable[[int, bool, bool], None]) -> None:
        """Turn on publisher confirms: ``settled(delivery_tag, multiple, acknowledged)`` is called for each."""

        def heard(frame: Any) -> None:
            acknowledged = isinstance(frame.method, pika.spec.Basic.Ack)
            settled(frame.method.delivery_tag, frame.method.multiple, acknowledged)

        await self._operate("confirm_delivery", heard)

    async def consume(self, queue: str, on_message: OnMessage, *, auto_ack: bool = False) -> str:
        """Start consuming; returns the consumer tag."""
        frame = await self._operate("basic_consume", queue, on_message, auto_ack=auto_ack)
        return str(frame.method.consumer_tag)

    async def cancel(self, consumer_tag: str) -> None:
        await self._operate("basic_cancel", consumer_tag)

    async def get(self, queue: str) -> tuple[Any, Any, bytes] | None:
        """One unacknowledged message (method, properties, body); None if the queue is empty.

        ``method.message_count`` is the number of messages still ready after it.
        """
        found: asyncio.Future[tuple[Any, Any, bytes] | None] = asyncio.get_running_loop().create_future()
        self._driver.add_callback(lambda _frame: _set(found, None), [pika.spec.Basic.GetEmpty], one_shot=True)
        self._guard(
            lambda: self._driver.basic_get(
                queue, lambda _c, method, properties, body: _set(found, (method, properties, body))
            )
        )
        await self._wait(found)
        return found.result()

    async def queue_exists(self, queue: str) -> tuple[int, int]:
        """The numbers of ready messages and of consumers. For a missing queue the broker closes the channel (404).

        A quorum queue without a leader also answers (0, 0): :meth:`depth` tells the two cases apart.
        """
        frame = await self._operate("queue_declare", queue, passive=True)
        return int(frame.method.message_count), int(frame.method.consumer_count)

    async def depth(self, queue: str) -> tuple[int, int]:
        """As :meth:`queue_exists`, but a (0, 0) is confirmed with ``basic.get``, which only a leader answers."""
        ready, consumers = await self.queue_exists(queue)
        if ready or consumers or (got := await self.get(queue)) is None:
            return ready, consumers
        method, _properties, _body = got
        self.give_back(method.delivery_tag)
        return 1 + int(method.message_count), 0

    async def queue_declare(
        self, queue: str, arguments: Mapping[str, Any], *, durable: bool = True, exclusive: bool = False
    ) -> None:
        await self._operate(
            "queue_declare", queue, durable=durable, exclusive=exclusive, auto_delete=exclusive, arguments=arguments
        )

    async def queue_bind(self, queue: str, exchange: str, routing_key: str, arguments: Mapping[str, Any]) -> None:
        await self._operate("queue_bind", queue, exchange, routing_key, arguments)

    async def exchange_exists(self, exchange: str) -> None:
        """For a missing exchange the broker closes the channel (404)."""
        await self._operate("exchange_declare", exchange, passive=True)

    async def exchange_declare(self, exchange: str, kind: str, arguments: Mapping[str, Any]) -> None:
        await self._operate("exchange_declare", exchange, kind, durable=True, arguments=arguments)

    def close(self) -> None:
        if self._driver.is_open:
            self._driver.close()

    async def _operate(self, operation: str, *arguments: Any, **named: Any) -> Any:
        answered: asyncio.Future[Any] = asyncio.get_running_loop().create_future()

        self._guard(
            lambda: getattr(self._driver, operation)(*arguments, callback=lambda frame: _set(answered, frame), **named)
        )
        await self._wait(answered)
        return answered.result()

    def _guard(self, operation: Callable[[], object]) -> None:
        try:
            operation()
        except AMQPError as error:
            raise ChannelClosed(0, _describe(error)) from error

    async def _wait(self, answered: asyncio.Future[Any]) -> None:
        done, _ = await asyncio.wait(
            [answered, self.closed], timeout=_OPERATION_TIMEOUT_S, return_when=asyncio.FIRST_COMPLETED
        )
        if answered in done:
            return
        if self.closed in done:
            raise self.closed.result()
        self.close()
        raise ChannelClosed(0, f"no answer within {_OPERATION_TIMEOUT_S:g} s")

    def _on_close(self, _channel: Any, reason: object) -> None:
        if not self.closed.done():
            self.closed.set_result(ChannelClosed(getattr(reason, "reply_code", 0) or 0, _describe(reason)))


def _set(future: asyncio.Future[Any], value: object) -> None:
    if not future.done():
        future.set_result(value)


def _describe(reason: object) -> str:
    """The driver's exception as one readable line."""
    if isinstance(reason, AMQPConnectionWorkflowFailed) and reason.exceptions:  # has no text of its own
        reason = getattr(reason.exceptions[-1], "exception", reason.exceptions[-1])
    text = getattr(reason, "reply_text", "") or str(reason) or type(reason).__name__
    return str(text).splitlines()[0][:300]
