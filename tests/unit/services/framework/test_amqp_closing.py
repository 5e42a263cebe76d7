"""A broker node that shuts down may close a connection or channel in the same packet that opens it."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Callable, Sequence
from contextlib import asynccontextmanager, closing

import pika
import pytest
from pika.frame import Method
from pika.spec import Channel as ChannelMethods
from pika.spec import Connection as ConnectionMethods

from sim.services.framework.broker.amqp import Connection, connect
from sim.services.framework.settings import BrokerSettings

_DEADLINE_S = 60.0
_EXCHANGES = ("direct", "topic", "fanout", "headers", "dead_letter")
_SHUTDOWN = ConnectionMethods.Close(320, "CONNECTION_FORCED - shutdown", 0, 0)
_NO_QUEUE = ChannelMethods.Close(404, "NOT_FOUND", 0, 0)


@pytest.fixture(autouse=True)
def _patient_client(monkeypatch: pytest.MonkeyPatch) -> None:
    """A stall of the machine during the handshake must not end it."""
    monkeypatch.setattr("sim.services.framework.broker.amqp.CONNECT_TIMEOUT_S", _DEADLINE_S)


def _frames(channel: int, methods: Sequence[pika.amqp_object.Method]) -> bytes:
    return b"".join(Method(channel, method).marshal() for method in methods)


async def _read_frame(reader: asyncio.StreamReader) -> None:
    """Read one frame of the client: type, channel, size, then as many bytes and the end mark."""
    head = await reader.readexactly(7)
    await reader.readexactly(int.from_bytes(head[3:]) + 1)


@asynccontextmanager
async def _broker(
    *after_open: pika.amqp_object.Method, on_channel: Sequence[pika.amqp_object.Method] = ()
) -> AsyncIterator[int]:
    """A server that follows the AMQP handshake. It sends ``after_open`` in the same packet as ``open-ok``."""

    async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        await reader.readexactly(8)
        writer.write(_frames(0, [ConnectionMethods.Start(server_properties={}, mechanisms="PLAIN", locales="en_US")]))
        await _read_frame(reader)
        writer.write(_frames(0, [ConnectionMethods.Tune(2047, 131072, 0)]))
        await _read_frame(reader)
        await _read_frame(reader)
        writer.write(_frames(0, [ConnectionMethods.OpenOk(), *after_open]))
        await _read_frame(reader)
        writer.write(_frames(1, on_channel))
        await reader.read()
        writer.close()

    server = await asyncio.start_server(serve, "127.0.0.1", 0)
    with closing(server):  # from Python 3.12 on, its own block would wait for the client to leave
        yield server.sockets[0].getsockname()[1]


async def _connected(port: int) -> Connection:
    settings = BrokerSettings(
        hosts=(("127.0.0.1", port),), vhost="/", user="u", password="p", heartbeat_s=0, **dict.fromkeys(_EXCHANGES, "")
    )
    return await connect(settings, "127.0.0.1", port, "test")


def _run(test: Callable[[], object]) -> None:
    asyncio.run(asyncio.wait_for(test(), _DEADLINE_S))


def test_connection_closed_while_it_opens_reports_the_reason() -> None:
    """The client can then connect to another node."""

    async def test() -> None:
        async with _broker(_SHUTDOWN) as port:
            connection = await _connected(port)
            assert "CONNECTION_FORCED" in await connection.closed

    _run(test)


def test_channel_closed_while_it_opens_reports_the_reply_code() -> None:
    """The client can then open it again."""

    async def test() -> None:
        async with _broker(on_channel=[ChannelMethods.OpenOk(), _NO_QUEUE]) as port:
            connection = await _connected(port)
            channel = await connection.channel()
            assert (await channel.closed).code == 404

    _run(test)
