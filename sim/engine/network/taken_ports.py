"""Checks whether a port of this machine is free, and finds the stack, container or process that uses it."""

from __future__ import annotations

import errno
import socket
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import dataclass
from typing import TYPE_CHECKING

import psutil
from docker.errors import DockerException
from requests.exceptions import RequestException

from sim.engine import labels
from sim.errors import BadInput
from sim.topology.plan.model import LOOPBACK

if TYPE_CHECKING:
    import docker


@dataclass(frozen=True, slots=True)
class Holder:
    """What listens on a port: ``stack`` and ``server`` if it is one of sim's, else ``text`` alone; empty if unknown."""

    text: str = ""
    stack: str = ""
    server: str = ""


def require_free(
    client: docker.DockerClient, ports: Mapping[tuple[str, str], int], *, except_own: bool = False
) -> None:
    """Raises BadInput for the first host port in use, and names its holder. ``ports``: (server, port name) → host port.

    ``except_own`` tolerates a port that a stack publishes for the same server: that may be the stack asked for.
    """
    for (server, _), port in ports.items():
        holder = holder_of(client, port)
        if holder is None or (except_own and holder.server == server):
            continue
        remedy = f"sim down --stack {holder.stack}, or another port" if holder.stack else "another port"
        raise BadInput(f"Port {port} is in use{f' by {holder.text}' if holder.text else ''}.", next_step=remedy)


def holder_of(client: docker.DockerClient, port: int) -> Holder | None:
    """What listens on the port; None when it is free."""
    return None if is_free(port) else _container(client, port) or _process(port)


def is_free(port: int) -> bool:
    """Whether nothing listens there. A port that only root may bind counts as free: the engine may bind it."""
    with socket.socket() as one:
        one.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)  # closed connections do not block the port
        try:
            one.bind((LOOPBACK, port))
        except OSError as error:
            return error.errno != errno.EADDRINUSE
    return True


def _container(client: docker.DockerClient, port: int) -> Holder | None:
    with suppress(DockerException, RequestException):
        for container in client.api.containers():
            if any(one.get("PublicPort") == port for one in container["Ports"] or ()):
                stack_labels = container["Labels"] or {}
                stack = stack_labels.get(labels.STACK, "")
                server = stack_labels.get(labels.SERVER) or stack_labels.get(labels.FIRST_NODE, "")
                name = f"the container {container['Names'][0].lstrip('/')}"
                return Holder(f"{server} of stack {stack}" if stack else name, stack, server)
    return None


def _process(port: int) -> Holder:
    """The process with a socket that listens on the port; unknown when it belongs to another user."""
    for process in psutil.process_iter():
        with suppress(psutil.Error):
            for connection in process.net_connections("tcp"):
                if connection.status == psutil.CONN_LISTEN and connection.laddr.port == port:
                    return Holder(f"{process.name()} (process {process.pid})")
    return Holder()
