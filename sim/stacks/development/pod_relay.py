"""Replaces a service in its pod, and forwards each connection to a program on the developer's machine.

The pod network cannot reach that machine. So ``sim dev`` connects first, through the pod's published port, and begins
with a token; the relay keeps such connections until a client comes. It runs in a container without sim's packages:
standard library only.
"""

from __future__ import annotations

import asyncio
import os
import signal
import sys
from contextlib import suppress
from functools import partial

TUNNEL, END = b"\n", b"."
"""The byte after the token: keep this connection for the next client, or stop the relay."""
PORT_BYTES = 2
"""A tunnel that gets a client first receives the port that the client has dialled."""

_CHUNK_BYTES = 1 << 16
_POLL_S = 0.05

Connection = tuple[asyncio.StreamReader, asyncio.StreamWriter]


async def join(one: Connection, other: Connection) -> None:
    """Forward data in both directions until both sides have finished; then close both."""
    try:
        await asyncio.gather(_pass_on(one[0], other[1]), _pass_on(other[0], one[1]))
    finally:
        one[1].close()
        other[1].close()


async def _pass_on(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    try:
        while data := await reader.read(_CHUNK_BYTES):
            writer.write(data)
            await writer.drain()
        writer.write_eof()
    except OSError:  # one side was reset; the other would wait for an answer for ever
        writer.close()


class Relay:
    def __init__(self, token: bytes) -> None:
        self._token = token
        self._tunnels: asyncio.Queue[Connection] = asyncio.Queue()
        self._ended = asyncio.Event()

    async def serve(self, tunnel_port: int, *ports: int) -> None:
        """Returns when a client has sent the token with :data:`END`.

        Without other ports, clients share that of the tunnels, and must speak first to be told from one.
        """
        accepting = {port: partial(self._forward, port) for port in ports}
        accepting[tunnel_port] = partial(self._accept, 0 if ports else tunnel_port)
        # Bound to the pod's own network.
        servers = [await asyncio.start_server(accept, "0.0.0.0", port) for port, accept in accepting.items()]  # noqa: S104
        await self._ended.wait()
        for server in servers:
            server.close()  # without waiting for its connections: idle tunnels never close

    async def _accept(self, shared_port: int, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        first = await reader.read(_CHUNK_BYTES)
        if first == self._token + TUNNEL:
            writer.write(self._token)
            self._tunnels.put_nowait((reader, writer))
        elif first == self._token + END:
            self._ended.set()
        elif first and shared_port:
            await self._forward(shared_port, reader, writer, first)
        else:
            writer.close()

    async def _forward(
        self, port: int, reader: asyncio.StreamReader, writer: asyncio.StreamWriter, first: bytes = b""
    ) -> None:
        tunnel = await self._tunnels.get()
        tunnel[1].write(port.to_bytes(PORT_BYTES, "big") + first)
        await join((reader, writer), tunnel)


async def end(port: int, token: bytes) -> None:
    """End the relay in this network namespace and wait until its port is free; no error when there is none."""
    with suppress(OSError):
        while True:
            _, writer = await asyncio.open_connection("127.0.0.1", port)
            writer.write(token + END)
            await writer.drain()
            writer.close()
            await asyncio.sleep(_POLL_S)


if __name__ == "__main__":
    signal.signal(signal.SIGTERM, lambda *_: os._exit(0))  # the first process of a container has no default action
    _verb, _token, _ports = sys.argv[1], sys.argv[2].encode(), [int(port) for port in sys.argv[3:]]
    asyncio.run(Relay(_token).serve(*_ports) if _verb == "serve" else end(_ports[0], _token))
