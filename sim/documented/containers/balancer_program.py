"""Forwards each connection to the first RabbitMQ node that is ready: ``SUBNET AMQP_PORT MANAGEMENT_PORT NODE…``.

It runs in a container without sim's packages: standard library only. Nodes are probed when a client connects, so an
idle stack costs nothing, and a node that has just failed gets no connection.
"""

from __future__ import annotations

import asyncio
import ipaddress
import signal
import sys
import time
from collections.abc import Sequence
from contextlib import closing, suppress

from sim.stacks.development.pod_relay import join

_PREFERRED_S = 1.0
"""How long a silent node is waited for before the next is tried: the default timeout of a readiness probe."""
_PROBE_TIMEOUT_S = 30.0


class Balancer:
    def __init__(self, subnet: str, amqp_port: int, management_port: int, nodes: Sequence[str]) -> None:
        self._subnet = ipaddress.ip_network(subnet)
        self._amqp_port = amqp_port
        self._management_port = management_port
        self._nodes = nodes
        self._probes: dict[str, tuple[asyncio.Task[str | None], float]] = {}

    async def serve(self) -> None:
        """Accept clients until the process ends."""
        for port in (self._amqp_port, self._management_port):
            await asyncio.start_server(self._accept, "0.0.0.0", port, backlog=1024)  # noqa: S104 - the container's own
        await asyncio.Event().wait()

    async def _accept(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with closing(writer), suppress(OSError):
            client = ipaddress.ip_address(writer.get_extra_info("peername")[0])
            if client in self._subnet and client != self._subnet[1]:
                return  # a pod would get around the broker's NetworkPolicies
            if node := await self._ready_node():
                port = writer.get_extra_info("sockname")[1]
                await join((reader, writer), await asyncio.open_connection(node, port))

    async def _ready_node(self) -> str | None:
        """The first that answers in time; else the first that answers at all."""
        probes = []
        for node in self._nodes:
            # Clients share a probe that is under way, so only the first waits for a paused node.
            if node not in self._probes or self._probes[node][0].done():
                self._probes[node] = (asyncio.create_task(self._probe(node)), time.monotonic() + _PREFERRED_S)
            probe, late_s = self._probes[node]
            await asyncio.wait([probe], timeout=max(0.0, late_s - time.monotonic()))
            if probe.done() and probe.result():
                return node
            probes.append(probe)
        for answer in asyncio.as_completed(probes):
            if ready := await answer:
                return ready
        return None

    async def _probe(self, node: str) -> str | None:
        """The node if it is ready. The kernel accepts connections for a paused one, so it has to answer a request."""
        with suppress(OSError):
            async with asyncio.timeout(_PROBE_TIMEOUT_S):
                reader, writer = await asyncio.open_connection(node, self._management_port)
                with closing(writer):
                    writer.write(b"HEAD / HTTP/1.0\r\n\r\n")
                    if not await reader.read(1):
                        return None
                # Without a greeting: the node would log a warning for each that no login follows.
                _, writer = await asyncio.open_connection(node, self._amqp_port)
                writer.close()
                return node
        return None


if __name__ == "__main__":
    signal.signal(signal.SIGTERM, lambda *_: sys.exit())  # process 1 has no default handlers
    _, _subnet, _amqp, _management, *_nodes = sys.argv
    asyncio.run(Balancer(_subnet, int(_amqp), int(_management), _nodes).serve())
