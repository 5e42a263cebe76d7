"""Finds out how this machine reaches the engine's published ports, by trying one."""

from __future__ import annotations

import secrets
from contextlib import suppress
from dataclasses import dataclass

import docker
from docker.errors import DockerException

from sim.clock import SystemClock
from sim.engine.connection import EngineAddress, address_of, engine_message
from sim.engine.host_helper import helper_image, host_helper
from sim.engine.images.leftovers import task_labels
from sim.engine.on_host import machine
from sim.engine.tunnel.sharing import Tunnel
from sim.errors import RigError
from sim.support.waiting import poll
from sim.topology.plan.model import LOOPBACK

_PORT = 1024
_TELL_THE_SOURCE = f"""
import socket, sys
server = socket.create_server(("", {_PORT}))
server.settimeout(60)
print(flush=True)
while True:
    connection, (source, _) = server.accept()
    connection.sendall(f"{{sys.argv[1]}} {{source}}".encode())
    connection.close()
"""
_FORWARDING_TIMEOUT_S = 5.0
"""A VM's port appears on its host a moment later."""
_REMOTE_TIMEOUT_S = 0.3


@dataclass(frozen=True, slots=True)
class EngineRoute:
    """``source_address``: where a container sees sim's connections come from; empty for its network's gateway."""

    is_tunnelled: bool = False
    source_address: str = ""
    was_tried: bool = True
    """False for an engine without a default bridge. Its stacks have networks of their own, and are taken as local."""


_routes: dict[EngineAddress, EngineRoute] = {}


def open_route(client: docker.DockerClient) -> EngineRoute:
    """Tries it once in each process, and opens the tunnel if that is needed. Raises RigError.

    Before sim's images are present nothing can be tried, and nothing started either.
    """
    if (address := address_of(client)) is None:
        return EngineRoute()
    tunnel = Tunnel(address.url, address.certificates)
    if address not in _routes:
        try:
            if (image := helper_image(client)) is None:
                return EngineRoute()
            is_likely_far = address.remote or tunnel.is_needed
            _routes[address] = _try(client, image, _REMOTE_TIMEOUT_S if is_likely_far else _FORWARDING_TIMEOUT_S)
        except (DockerException, OSError) as error:
            what = "The engine could not publish a container's port."
            raise RigError(what, evidence=engine_message(error), next_step="sim doctor") from error
        tunnel.note_need(is_needed=_routes[address].is_tunnelled)
    if _routes[address].is_tunnelled:
        tunnel.join()
    return _routes[address]


def _try(client: docker.DockerClient, image: str, timeout_s: float) -> EngineRoute:
    token = secrets.token_hex(8)
    container = client.containers.create(
        image,
        ["python3", "-S", "-c", _TELL_THE_SOURCE, token],
        ports={f"{_PORT}/tcp": (LOOPBACK, None)},
        labels=task_labels("route"),
        user="65534",
        cap_drop=["ALL"],
        log_config={"type": "none"},
        auto_remove=True,
    )
    try:
        output = container.attach(stream=True)
        container.start()
        next(output, None)
        output.close()
        network = client.api.inspect_container(container.id)["NetworkSettings"]
        if not (bindings := (network["Ports"] or {}).get(f"{_PORT}/tcp")):
            return EngineRoute(was_tried=False)
        port = int(bindings[0]["HostPort"])
        answer = poll(lambda: _answer_here(port, token), SystemClock(), deadline_s=timeout_s, poll_s=0.05)
        is_tunnelled = not answer
        source = (answer or host_helper(client).call(machine.greeting_on_loopback, port)).removeprefix(f"{token} ")
    finally:
        with suppress(DockerException, OSError):
            container.kill()
    gateways = {settings["Gateway"] for settings in network["Networks"].values()}
    return EngineRoute(is_tunnelled, "" if source in gateways else source)


def _answer_here(port: int, token: str) -> str:
    """Empty unless it is the container's: another program may have that port here."""
    with suppress(OSError):
        answer = machine.greeting_on_loopback(port)
        return answer if answer.startswith(token) else ""
    return ""
