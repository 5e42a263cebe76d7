"""Keeps connections open from this machine to the relay in a pod, and joins each to a local program for one client."""

from __future__ import annotations

import asyncio
import threading
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager, suppress

from sim.errors import RigError, SimError
from sim.servers.endpoint import Endpoint
from sim.stacks.development import pod_relay
from sim.topology.plan.model import LOOPBACK

_WAITING = 16
"""How many idle tunnel connections wait in the pod for clients. Each one that gets a client is replaced at once."""
_CONNECT_TIMEOUT_S = 10.0
_RELAY_TIMEOUT_S = 60.0
_RETRY_S = 0.1


@contextmanager
def open_tunnels(locate: Callable[[], Endpoint], token: str, ports: Mapping[int, int]) -> Iterator[None]:
    """Serves clients in a background thread. ``ports`` has the local port for each of the pod's. Raises RigError."""
    tunnels, loop = _Tunnels(locate, token.encode(), ports), asyncio.new_event_loop()
    task = loop.create_task(tunnels.keep_open())

    def work() -> None:
        with suppress(asyncio.CancelledError):
            loop.run_until_complete(task)

    thread = threading.Thread(target=work, daemon=True)
    thread.start()
    try:
        if not tunnels.has_connected.wait(_RELAY_TIMEOUT_S):
            what = f"sim's relay at {locate()} did not answer within {_RELAY_TIMEOUT_S:g} s."
            raise RigError(what, next_step="sim status")
        yield
    finally:
        loop.call_soon_threadsafe(task.cancel)
        thread.join()
        loop.close()


class _Tunnels:
    def __init__(self, locate: Callable[[], Endpoint], token: bytes, ports: Mapping[int, int]) -> None:
        self.has_connected = threading.Event()
        self._locate, self._token, self._ports = locate, token, ports
        self._relay: Endpoint | None = None
        self._free = asyncio.Semaphore(_WAITING)

    async def keep_open(self) -> None:
        async with asyncio.TaskGroup() as serving:
            while True:
                await self._free.acquire()
                serving.create_task(self._serve(await self._open()))

    async def _open(self) -> pod_relay.Connection:
        while True:
            # The relay is starting, or its pod is being replaced by one with another address.
            with suppress(OSError, asyncio.IncompleteReadError, SimError):
                self._relay = self._relay or await asyncio.to_thread(self._locate)
                async with asyncio.timeout(_CONNECT_TIMEOUT_S):
                    reader, writer = await asyncio.open_connection(self._relay.host, self._relay.port)
                    writer.write(self._token + pod_relay.TUNNEL)
                    if await reader.readexactly(len(self._token)) == self._token:
                        self.has_connected.set()
                        return reader, writer
                    writer.close()
            self._relay = None
            await asyncio.sleep(3 * _RETRY_S)

    async def _serve(self, tunnel: pod_relay.Connection) -> None:
        try:
            try:
                dialled = int.from_bytes(await tunnel[0].readexactly(pod_relay.PORT_BYTES))
            finally:
                self._free.release()
            await pod_relay.join(tunnel, await _program(self._ports[dialled]))
        except (OSError, asyncio.IncompleteReadError):
            pass  # the relay has ended, or the program does not listen
        finally:
            tunnel[1].close()


async def _program(port: int) -> pod_relay.Connection:
    """Connects to the program, which may be restarting. Raises TimeoutError."""
    async with asyncio.timeout(_CONNECT_TIMEOUT_S):
        while True:
            with suppress(OSError):
                return await asyncio.open_connection(LOOPBACK, port)
            await asyncio.sleep(_RETRY_S)
