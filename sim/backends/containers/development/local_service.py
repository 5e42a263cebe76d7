"""Replaces a service with a program on this machine, which answers under the service's name on the pod network."""

from __future__ import annotations

import asyncio
import secrets
import threading
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from datetime import UTC, datetime
from pathlib import Path

from docker.errors import DockerException
from requests.exceptions import RequestException

from sim.backends.containers import labels, pod_relay
from sim.backends.containers.engine import engine_message
from sim.backends.containers.pod.pod_containers import PodContainers
from sim.backends.containers.saved import active_faults, state
from sim.backends.containers.stack import LiveStack, pod_settings
from sim.backends.undo import ActiveFault, UndoStep
from sim.errors import RigError
from sim.servers.endpoint import Endpoint
from sim.topology.plan.model import ServerSpec

_WAITING = 16
"""How many idle tunnel connections wait in the pod for clients. Each one that gets a client is replaced at once."""
_CONNECT_FOR_S = 10.0
_RETRY_S = 0.1
_CHUNK_BYTES = 1 << 16


@contextmanager
def in_place_of(stack: LiveStack, server: ServerSpec, port: int) -> Iterator[None]:
    """In the block, clients of ``server`` reach ``port`` of this machine; afterwards its container runs again.

    The undo steps are stored: ``sim fault heal`` restores the container if this process is killed.
    """
    token, inside = secrets.token_hex(16), str(server.port("http").number)
    program = ("python3", "-c", Path(pod_relay.__file__).read_text())
    undo = (UndoStep("network", server.name, (*program, "end", inside, token)), UndoStep("start", server.name))
    now = datetime.now(UTC).isoformat(timespec="microseconds")
    record = ActiveFault(active_faults.DEV, (server.name,), undo, now, by_hand=True)
    with state.ownership(stack.id):
        stack.engine.record_fault(record)
    try:
        stack.engine.stop(server.name)
        _start_relay(stack, server, (*program, "serve", inside, token))
        with _running(_Tunnels(stack.engine.endpoint(server.name, "http"), token.encode(), port)):
            yield
    finally:
        with state.ownership(stack.id):
            active_faults.heal(stack.id, stack.engine, lambda one: one.undo_steps == undo, stack.wait_ready)


def _start_relay(stack: LiveStack, server: ServerSpec, command: tuple[str, ...]) -> None:
    """Start the relay in a container of the tools image that shares the pod's network; removed when the relay ends."""
    api, image = stack.engine.client.api, stack.plan.tools_image
    if image is None:
        raise RigError("This stack has no tools image: an earlier sim started it.", next_step="sim down, then sim up")
    options = api.create_host_config(
        network_mode=f"container:{labels.pause_name(stack.id, server.name)}", cap_drop=["ALL"], auto_remove=True
    )
    stack_labels = PodContainers(stack.engine.client, pod_settings(stack.saved)).stack_labels(server)
    try:
        api.start(api.create_container(image.reference, list(command), host_config=options, labels=stack_labels)["Id"])
    except (DockerException, RequestException) as error:
        raise RigError(
            f"The relay that replaces {server.name} could not be started.", evidence=engine_message(error)
        ) from error


@contextmanager
def _running(tunnels: _Tunnels) -> Iterator[None]:
    """Serve clients in a background thread."""
    loop = asyncio.new_event_loop()
    task = loop.create_task(tunnels.keep_open())

    def work() -> None:
        with suppress(asyncio.CancelledError):
            loop.run_until_complete(task)

    thread = threading.Thread(target=work, daemon=True)
    thread.start()
    try:
        yield
    finally:
        loop.call_soon_threadsafe(task.cancel)
        thread.join()
        loop.close()


class _Tunnels:
    """Connections from this machine into the pod; each serves one client."""

    def __init__(self, pod: Endpoint, token: bytes, port: int) -> None:
        self._pod, self._token, self._port = pod, token, port
        self._free = asyncio.Semaphore(_WAITING)

    async def keep_open(self) -> None:
        async with asyncio.TaskGroup() as serving:
            while True:
                await self._free.acquire()
                serving.create_task(self._serve_one())

    async def _serve_one(self) -> None:
        try:
            tunnel, first = await self._client()
        finally:
            self._free.release()
        if first:
            local = await self._program()
            if local is None:
                tunnel[1].close()
                return
            local[1].write(first)
            await pod_relay.join(tunnel, local)

    async def _client(self) -> tuple[pod_relay.Connection, bytes]:
        """Wait in the pod for a client; returns the connection and the first bytes that the client sent."""
        while True:
            try:
                tunnel = await asyncio.open_connection(self._pod.host, self._pod.port)
                tunnel[1].write(self._token + pod_relay.TUNNEL)
                if await tunnel[0].readexactly(len(self._token)) == self._token:
                    return tunnel, await tunnel[0].read(_CHUNK_BYTES)
                tunnel[1].close()
            except (OSError, asyncio.IncompleteReadError):
                pass  # the relay is starting, or has ended
            await asyncio.sleep(_RETRY_S)

    async def _program(self) -> pod_relay.Connection | None:
        """Connect to the program, which may be restarting; None when it does not listen in time."""
        for _ in range(round(_CONNECT_FOR_S / _RETRY_S)):
            try:
                return await asyncio.open_connection("127.0.0.1", self._port)
            except OSError:
                await asyncio.sleep(_RETRY_S)
        return None
