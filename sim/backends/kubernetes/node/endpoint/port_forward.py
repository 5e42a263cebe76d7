"""``kubectl port-forward``: each pair of a client's streams, data and error, is one TCP connection to a pod."""

from __future__ import annotations

import asyncio
from contextlib import suppress
from dataclasses import dataclass
from http import HTTPStatus

from sim.backends.kubernetes.node.endpoint.engine_streams import STDERR, EngineStreams, Pipe, output_of
from sim.backends.kubernetes.node.endpoint.exchange import Exchange, HttpError
from sim.backends.kubernetes.node.endpoint.remote_command import copy_input
from sim.backends.kubernetes.node.endpoint.spdy import Connection, Stream, upgrade
from sim.backends.kubernetes.node.endpoint.tasks import beside, first_of
from sim.topology.plan.model import LOOPBACK

_PROTOCOL = "portforward.k8s.io"


@dataclass(frozen=True, slots=True)
class PortForward:
    """``pause`` names the container that has the pod's address in ``network``."""

    engine: EngineStreams
    pause: str
    network: str

    async def serve(self, exchange: Exchange) -> None:
        await self._address()  # an error can still be an HTTP answer
        connection = upgrade(exchange, _PROTOCOL)
        await first_of(connection.receive(), self._accept(connection))

    async def _address(self) -> str:
        """Asked anew for each connection: the address of a deleted pod may belong to another by now."""
        found = await self.engine.call("GET", f"/containers/{self.pause}/json")
        address = found["NetworkSettings"]["Networks"].get(self.network, {}).get("IPAddress")
        if not address:
            raise HttpError(HTTPStatus.BAD_REQUEST, "the pod is not running")
        return str(address)

    async def _accept(self, connection: Connection) -> None:
        waiting: dict[str, dict[str, Stream]] = {}
        async with asyncio.TaskGroup() as group:
            while True:
                stream = await connection.accept()
                request = stream.headers.get("requestid", "")
                pair = waiting.setdefault(request, {})
                pair[stream.kind] = stream
                if pair.keys() >= {"data", "error"}:
                    del waiting[request]
                    group.create_task(self._forward(connection, pair["data"], pair["error"]))

    async def _forward(self, connection: Connection, data: Stream, errors: Stream) -> None:
        port = data.headers.get("port", "")
        try:
            await first_of(self._relay(data, int(port)), data.reset.wait())
        except (HttpError, OSError, ValueError, OverflowError) as error:
            with suppress(OSError):
                await errors.send(f"error forwarding port {port} to the pod: {error}".encode())
        finally:
            connection.close_stream(data)
            connection.close_stream(errors)

    async def _relay(self, data: Stream, port: int) -> None:
        try:
            pipe = await asyncio.open_connection(await self._address(), port)
        except ConnectionRefusedError:
            await self._relay_inside(data, port)
            return
        try:
            await _copy(data, pipe, raw=True)
        finally:
            pipe[1].close()

    async def _relay_inside(self, data: Stream, port: int) -> None:
        """A kubelet also reaches a server that listens only on the pod's loopback. This way costs a process."""
        netcat = ("/bin/busybox", "nc", LOOPBACK, str(port))
        command = await self.engine.create_command(self.pause, netcat, stdin=True, tty=False)
        async with self.engine.start_command(command, tty=False) as pipe:
            complaint = await _copy(data, pipe, raw=False)
        if complaint:
            raise HttpError(HTTPStatus.BAD_GATEWAY, complaint)


async def _copy(data: Stream, pipe: Pipe, *, raw: bool) -> str:
    """Both directions, until the pod closes its own. Returns what came as standard error."""
    complaint = b""
    async with beside(copy_input(data, pipe[1])):
        async for kind, chunk in output_of(pipe[0], raw=raw):
            if kind == STDERR:
                complaint += chunk
            else:
                await data.send(chunk)
    return complaint.decode(errors="replace").strip()
