"""The tunnel's process: it listens on the ports that sim's containers publish, and carries their connections there.

It outlives the command that has started it, for as long as a stack has ports or a sim process uses it.
"""

from __future__ import annotations

import asyncio
import os
import struct
import sys
import threading
import time
from contextlib import closing, suppress
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING

from docker.errors import DockerException
from docker.utils.socket import STDOUT
from urllib3.exceptions import HTTPError

from sim.engine import labels
from sim.engine.connection import EngineAddress, engine_message, open_engine
from sim.engine.container.attached import close_attached
from sim.engine.host_helper import start_on_host
from sim.engine.on_host import multiplexing
from sim.engine.tunnel.sharing import Status, Tunnel
from sim.errors import SimError
from sim.support.state_folder import state_root
from sim.topology.plan.model import LOOPBACK

if TYPE_CHECKING:
    import docker

_STREAM_HEADER = struct.Struct("!BxxxI")
_LOOK_INTERVAL_S = 5.0
_RETRY_S = 1.0
_GIVES_UP_S = 600.0
_BACKLOG = 1024


class _Forwarder:
    """For one connection to the engine."""

    def __init__(self, tunnel: Tunnel, client: docker.DockerClient) -> None:
        self._tunnel, self._client = tunnel, client
        self._own = [labels.STACK, f"{labels.STATE}={state_root()}"]
        self._listeners: dict[int, asyncio.Server] = {}
        self._has_changed = asyncio.Event()

    async def run(self) -> None:
        """Raises when the connection is lost."""
        stream = start_on_host(self._client, multiplexing.__name__, is_privileged=False)
        connection = stream._sock.dup()  # noqa: SLF001 - docker-py offers no other way to it
        reader, writer = await asyncio.open_connection(sock=connection)
        multiplexer = multiplexing.Multiplexer(writer.write)
        wanted = {"type": "container", "event": ["start", "die"], "label": self._own}
        events = self._client.api.events(filters=wanted)
        threading.Thread(target=self._follow, args=(events, asyncio.get_running_loop()), daemon=True).start()
        try:
            async with asyncio.TaskGroup() as tasks:
                tasks.create_task(_receive(reader, multiplexer))
                tasks.create_task(self._keep_listening(multiplexer))
        except ExceptionGroup as errors:
            raise errors.exceptions[0] from None
        finally:
            for listener in self._listeners.values():
                listener.close()
            multiplexer.close()
            writer.close()
            close_attached(stream)
            await asyncio.sleep(0)  # asyncio closes the sockets in its next round

    def _follow(self, events: docker.types.CancellableStream, loop: asyncio.AbstractEventLoop) -> None:
        with suppress(OSError, HTTPError, RuntimeError):  # the ports are also looked up from time to time
            for _ in events:
                loop.call_soon_threadsafe(self._has_changed.set)

    async def _keep_listening(self, multiplexer: multiplexing.Multiplexer) -> None:
        loop, connected_at_s, cause = asyncio.get_running_loop(), time.time(), self._tunnel.status().cause
        while True:
            self._has_changed.clear()
            published = await asyncio.to_thread(self._published_ports)
            for port in self._listeners.keys() - published:
                self._listeners.pop(port).close()
            for port in published - self._listeners.keys():
                with suppress(OSError):  # another program has it, perhaps only for now
                    accept = partial(multiplexer.open, port)
                    self._listeners[port] = await loop.create_server(accept, LOOPBACK, port, backlog=_BACKLOG)
            self._tunnel.save(Status(connected_at_s, cause, tuple(self._listeners)))
            _exit_if_unused(self._tunnel, has_ports=bool(published))
            with suppress(TimeoutError):
                await asyncio.wait_for(self._has_changed.wait(), _LOOK_INTERVAL_S)

    def _published_ports(self) -> set[int]:
        containers = self._client.api.containers(filters={"label": self._own})
        own = (container for container in containers if not labels.is_of_another_machine(container["Labels"]))
        ports = (port for container in own for port in container["Ports"] or ())
        return {port["PublicPort"] for port in ports if port.get("IP") == LOOPBACK and port["Type"] == "tcp"}


async def _receive(reader: asyncio.StreamReader, multiplexer: multiplexing.Multiplexer) -> None:
    errors = b""
    with suppress(asyncio.IncompleteReadError):
        while True:
            kind, size_bytes = _STREAM_HEADER.unpack(await reader.readexactly(_STREAM_HEADER.size))
            content = await reader.readexactly(size_bytes)
            if kind == STDOUT:
                multiplexer.feed(content)
            else:
                errors = (errors + content)[-200:]
    raise ConnectionError(f"the tunnel's stream has ended {errors.decode(errors='replace')}".strip())


def _exit_if_unused(tunnel: Tunnel, *, has_ports: bool) -> None:
    """A process that joins meanwhile waits for the lock. It must find this one gone then, so that lock goes last."""
    if not tunnel.is_needed:
        os._exit(0)
    if not has_ports and (unused := tunnel.try_to_lock("users")):
        (tunnel.folder / "running").unlink()
        unused.close()
        os._exit(0)


def _main(url: str, certificates: str = "") -> None:
    tunnel = Tunnel(url, Path(certificates) if certificates else None)
    multiplexing.allow_many_connections()
    with tunnel.lock_as_running():
        lost_s = time.monotonic()
        while True:
            try:
                with closing(open_engine(EngineAddress(url, "the tunnel", tunnel.certificates))) as client:
                    asyncio.run(_Forwarder(tunnel, client).run())
            except (SimError, DockerException, OSError) as error:
                if tunnel.status().connected_at_s:
                    lost_s = time.monotonic()
                tunnel.save(Status(cause=str(error) if isinstance(error, SimError) else engine_message(error)))
            _exit_if_unused(tunnel, has_ports=time.monotonic() - lost_s < _GIVES_UP_S)
            time.sleep(_RETRY_S)


if __name__ == "__main__":
    _main(*sys.argv[1:])
