"""Both ends of the tunnel, joined in one event loop, between real sockets."""

import asyncio
import random
import socket
from contextlib import closing
from functools import partial

import pytest

from sim.engine.on_host.multiplexing import Multiplexer

_SEED = 7


class _Tunnel:
    """The stream arrives in pieces of any size."""

    def __init__(self):
        self._rng = random.Random(_SEED)  # noqa: S311
        self._listeners = []
        self.near = Multiplexer(lambda data: self._deliver(self.far, data))
        self.far = Multiplexer(lambda data: self._deliver(self.near, data))

    def _deliver(self, end, data):
        cut = self._rng.randrange(len(data) + 1)
        for piece in (data[:cut], data[cut:]):
            asyncio.get_running_loop().call_soon(end.feed, piece)

    async def connect(self, port):
        self._listeners.append(
            near := await asyncio.get_running_loop().create_server(partial(self.near.open, port), "127.0.0.1")
        )
        return await asyncio.open_connection(*near.sockets[0].getsockname())

    def close(self):
        for each in (*self._listeners, self.near, self.far):
            each.close()


async def _echo_at_the_end(reader, writer):
    writer.write(await reader.read())
    await writer.drain()
    writer.close()


async def _exchange(tunnel, port, content):
    reader, writer = await tunnel.connect(port)
    writer.write(content)
    writer.write_eof()
    answer = await reader.read()
    writer.close()
    return answer


async def _until(condition):
    while not condition():  # noqa: ASYNC110 - the whole test has a deadline
        await asyncio.sleep(0.01)


def _run(test):
    async def with_a_server():
        server = await asyncio.start_server(_echo_at_the_end, "127.0.0.1")
        with closing(_Tunnel()) as tunnel:
            await asyncio.wait_for(test(tunnel, server.sockets[0].getsockname()[1]), 60)
        server.close()

    asyncio.run(with_a_server())


def test_each_connection_gets_its_own_bytes_also_after_it_has_ended_its_input():
    async def test(tunnel, port):
        rng = random.Random(_SEED)  # noqa: S311
        contents = [rng.randbytes(size) for size in (0, 1, 70_000, 3_000_000)]
        assert await asyncio.gather(*(_exchange(tunnel, port, content) for content in contents)) == contents
        await _until(lambda: not (tunnel.near.channels or tunnel.far.channels))

    _run(test)


def test_a_server_that_reads_nothing_holds_up_only_its_own_client():
    async def test(tunnel, port):
        with socket.create_server(("127.0.0.1", 0)) as deaf:
            _, writer = await tunnel.connect(deaf.getsockname()[1])
            writer.write(bytes(60_000_000))
            with pytest.raises(TimeoutError):
                await asyncio.wait_for(writer.drain(), 0.5)
            assert await _exchange(tunnel, port, b"still") == b"still"
            writer.transport.abort()

    _run(test)


def test_a_port_that_refuses_and_a_lost_stream_end_the_connection():
    async def test(tunnel, port):
        with socket.socket() as closed:
            closed.bind(("127.0.0.1", 0))
            refused, first = await tunnel.connect(closed.getsockname()[1])
            assert await refused.read() == b""
        waiting, second = await tunnel.connect(port)
        await _until(lambda: tunnel.far.channels)
        tunnel.near.close()
        assert await waiting.read() == b""
        first.close()
        second.close()

    _run(test)
