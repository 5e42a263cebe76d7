"""The relay in a pod forwards clients to a program on the developer's machine, which pods cannot reach."""

from __future__ import annotations

import asyncio
import socket
from collections.abc import AsyncIterator, Iterator
from contextlib import ExitStack, asynccontextmanager

import pytest

from sim.servers.endpoint import Endpoint
from sim.stacks.development import pod_relay
from sim.stacks.development.tunnels import open_tunnels
from tests.unit.samples.reserved_ports import reserved_port

_TOKEN = b"0123456789abcdef"


@pytest.fixture
def ports() -> Iterator[tuple[int, int]]:
    """The relay's and the program's."""
    with reserved_port() as inside, reserved_port() as local:
        yield inside, local


async def _listening(port: int) -> None:
    while True:
        with socket.socket() as client:
            if client.connect_ex(("127.0.0.1", port)) == 0:
                return
        await asyncio.sleep(0.01)


async def _echo(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    while data := await reader.read(1000):
        writer.write(data.upper())
    writer.close()


async def _ask(port: int, text: bytes) -> bytes:
    reader, writer = await asyncio.open_connection("127.0.0.1", port)
    writer.write(text)
    writer.write_eof()
    answer = await reader.read()
    writer.close()
    return answer


@asynccontextmanager
async def _relay(tunnel_port: int, ports: dict[int, int]) -> AsyncIterator[None]:
    relay = asyncio.create_task(pod_relay.Relay(_TOKEN).serve(tunnel_port, *ports.keys() - {tunnel_port}))
    await asyncio.wait_for(_listening(tunnel_port), 60)
    with ExitStack() as undo:
        tunnels = open_tunnels(lambda: Endpoint("127.0.0.1", tunnel_port), _TOKEN.decode(), ports)
        await asyncio.to_thread(undo.enter_context, tunnels)
        yield
    await asyncio.wait_for(pod_relay.end(tunnel_port, _TOKEN), 60)
    await asyncio.wait_for(relay, 60)


def test_forty_clients_reach_the_program_and_the_relays_port_is_free_afterwards(ports: tuple[int, int]) -> None:
    """At most 16 tunnels wait for a client, and a client that sends nothing must not use one up."""
    inside, local = ports

    async def exchange() -> list[bytes]:
        async with await asyncio.start_server(_echo, "127.0.0.1", local), _relay(inside, {inside: local}):
            assert await _ask(inside, b"") == b""
            texts = [f"client {number}".encode() for number in range(40)]
            return await asyncio.wait_for(asyncio.gather(*(_ask(inside, text) for text in texts)), 60)

    assert asyncio.run(exchange()) == [f"CLIENT {number}".encode() for number in range(40)]
    with pytest.raises(OSError, match="refused"):
        socket.create_connection(("127.0.0.1", inside)).close()


def test_on_a_port_of_its_own_the_program_may_speak_first(ports: tuple[int, int]) -> None:
    inside, local = ports

    def greet(_: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        writer.write(b"220 ready")
        writer.close()

    async def greeting(tunnel_port: int) -> bytes:
        async with await asyncio.start_server(greet, "127.0.0.1", local), _relay(tunnel_port, {inside: local}):
            reader, writer = await asyncio.open_connection("127.0.0.1", inside)
            heard = await asyncio.wait_for(reader.read(), 60)
            writer.close()
            return heard

    with reserved_port() as tunnel_port:
        assert asyncio.run(greeting(tunnel_port)) == b"220 ready"
