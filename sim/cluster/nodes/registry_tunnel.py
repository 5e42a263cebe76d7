"""Brings the agent's registry to the nodes. They cannot reach this machine, so the agent connects first."""

from __future__ import annotations

import hmac
import secrets
import socket
import threading
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path

import docker
from docker.errors import DockerException
from docker.types import Mount

from sim.clock import SystemClock
from sim.cluster.cluster import REGISTRY_HOST, Cluster
from sim.cluster.nodes.configuration import REGISTRY_FOLDER
from sim.cluster.nodes.containers import Nodes
from sim.cluster.ports.containers import local_ports_of, start_with_ports
from sim.engine import labels
from sim.errors import RigError
from sim.topology.plan.model import LOOPBACK

_PORT = 5000
_RETRY_S = 0.2
_STOPPED_RETRY_S = 2.0


def serve_through_tunnel(client: docker.DockerClient, cluster: Cluster, handler: Callable[..., object]) -> None:
    """Goes on in daemon threads. ``handler`` is a class of ``socketserver``. Raises the engine's errors."""
    tunnel = _Tunnel(client, cluster, handler)
    tunnel.start_container()
    threading.Thread(target=tunnel.keep_offering, name="registry", daemon=True).start()


@dataclass(frozen=True, slots=True)
class _Tunnel:
    """Each side proves who it is: others reach that port, and might take it once the container has stopped."""

    client: docker.DockerClient
    cluster: Cluster
    handler: Callable[..., object]
    offer: str = field(default_factory=secrets.token_hex, repr=False)
    answer: str = field(default_factory=secrets.token_hex, repr=False)

    @property
    def _container(self) -> str:
        return labels.container_name(self.cluster.id, "registry")

    def start_container(self) -> None:
        program = Path(__file__).with_name("tunnel_program.py").read_text(encoding="utf-8")
        start_with_ports(
            self.client,
            self.cluster,
            self._container,
            host=REGISTRY_HOST,
            ports=[_PORT],
            command=["python3", "-S", "-c", program, f"{REGISTRY_FOLDER}/socket", str(_PORT)],
            environment={"OFFER": self.offer, "ANSWER": self.answer},
            mounts=[Mount(REGISTRY_FOLDER, Nodes(self.client, self.cluster).volume("registry"))],
        )

    def keep_offering(self) -> None:
        while True:
            with suppress(DockerException, OSError, RigError):  # the engine or the program is still starting
                if port := local_ports_of(self.client, self._container).get(_PORT):
                    while self._offer(port):
                        pass
                elif "running" in Nodes(self.client, self.cluster).states().values():
                    self.client.api.start(self._container)
                else:
                    SystemClock().sleep_s(_STOPPED_RETRY_S)
            SystemClock().sleep_s(_RETRY_S)

    def _offer(self, port: int) -> bool:
        """Waits for a node's next connection. Returns whether one has come."""
        with socket.create_connection((LOOPBACK, port)) as connection:
            connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            connection.sendall(self.offer.encode())
            if not hmac.compare_digest(connection.recv(len(self.answer), socket.MSG_WAITALL), self.answer.encode()):
                return False
            threading.Thread(target=self._serve, args=(connection.dup(),), name="pull", daemon=True).start()
        return True

    def _serve(self, connection: socket.socket) -> None:
        with connection:
            self.handler(connection, "", None)
