"""Forwards TCP connections from a port of 127.0.0.1 to the endpoints of a Service's port."""

from __future__ import annotations

import asyncio
import socket
import struct
from collections.abc import Sequence
from contextlib import suppress

from sim.cluster.ports.endpoints import Endpoint
from sim.stacks.development.pod_relay import join
from sim.topology.plan.model import LOOPBACK

_BACKLOG = 1024
_CONNECT_S = 5.0
_RESET_ON_CLOSE = struct.pack("ii", 1, 0)


class Forwarder:
    """Round robin by connection. As with kube-proxy, no other endpoint is tried when the chosen one fails.

    ``loop`` runs on another thread than the callers'.
    """

    def __init__(self, loop: asyncio.AbstractEventLoop) -> None:
        self._loop = loop
        self._servers: list[asyncio.Server] = []
        self._endpoints: Sequence[Endpoint] = ()
        self._connections = 0
        self._running: set[asyncio.Task[None]] = set()
        self.port = 0
        self.alias = ""

    def listen(self, wishes: Sequence[int]) -> None:
        """On the first free port of ``wishes``, else on any."""
        try:
            listening = socket.create_server((LOOPBACK, wishes[0] if wishes else 0), backlog=_BACKLOG)
        except OSError:
            if not wishes:
                raise
            self.listen(wishes[1:])
            return
        self.port = listening.getsockname()[1]
        self._serve(listening)

    def listen_also(self, usual_port: int) -> None:
        """On a loopback address that is made of its own port, so that no other has it. That may not be possible."""
        address = "127.77.{}.{}".format(*divmod(self.port, 256))
        with suppress(OSError):
            self._serve(socket.create_server((address, usual_port), backlog=_BACKLOG))
            self.alias = f"{address}:{usual_port}"

    def _serve(self, listening: socket.socket) -> None:
        starting = asyncio.start_server(self._accept, sock=listening, backlog=_BACKLOG)
        self._servers.append(asyncio.run_coroutine_threadsafe(starting, self._loop).result())

    def lead_to(self, endpoints: Sequence[Endpoint], *, sticky: bool = False) -> None:
        """All clients have one address, so with ``sticky`` they share one endpoint for as long as it is usable."""
        kept = [found for found in self._endpoints if found in endpoints]
        self._endpoints = (kept or endpoints)[:1] if sticky else endpoints

    def close(self) -> None:
        """Returns once the port is free. Open connections go on."""
        asyncio.run_coroutine_threadsafe(self._close(), self._loop).result()

    async def _close(self) -> None:
        for server in self._servers:
            server.close()

    def _accept(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        task = self._loop.create_task(self._forward(reader, writer))
        self._running.add(task)  # the loop keeps only a weak reference
        task.add_done_callback(self._running.discard)

    async def _forward(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        endpoints = self._endpoints
        if not endpoints:
            _reset(writer)
            return
        self._connections += 1
        target = endpoints[self._connections % len(endpoints)]
        try:
            pod = await asyncio.wait_for(asyncio.open_connection(target.address, target.port), _CONNECT_S)
        except OSError:
            _reset(writer)
        else:
            await join((reader, writer), pod)


def _reset(writer: asyncio.StreamWriter) -> None:
    """The nearest thing to a refusal once a connection is accepted."""
    if not writer.is_closing():
        writer.get_extra_info("socket").setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, _RESET_ON_CLOSE)
        writer.transport.abort()
