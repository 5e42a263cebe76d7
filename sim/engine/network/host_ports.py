"""Chooses the ports on loopback that a container publishes.

A port that the engine chooses changes with each start of the container. One that it was given stays.
"""

from __future__ import annotations

import random
from collections.abc import Callable, Iterable, Mapping
from threading import Lock
from typing import Any

import docker
from docker.errors import APIError

from sim.engine import labels
from sim.engine.connection import engine_message
from sim.engine.container.local_container import DockerContainer
from sim.engine.network.taken_ports import is_free
from sim.errors import RigError
from sim.topology.plan.model import LOOPBACK

PORTS = range(61_000, 65_536)
"""Above Linux's ephemeral ports, so that no outgoing connection takes one while the stack is stopped."""
_ATTEMPTS = 5
_TAKEN = ("address already in use", "port is already allocated", "ports are not available")


class HostPorts:
    """Hands out each port once, and none that is ``reserved`` or belongs to another stack, even a stopped one."""

    def __init__(self, client: docker.DockerClient, reserved: Iterable[int]) -> None:
        self._client = client
        self._reserved = frozenset(reserved)
        self._candidates: list[int] | None = None
        self._lock = Lock()

    def publish(
        self, define: Callable[[Mapping[str, str]], DockerContainer], wanted: Mapping[int, int | None]
    ) -> dict[int, int]:
        """Start a container with published ports; returns container port → host port. Raises DockerException.

        ``define`` gives the container, with further labels. ``wanted``: container port → host port, None for any.
        """
        for attempt in range(1, _ATTEMPTS + 1):
            ports = {number: fixed or self.choose() for number, fixed in wanted.items()}
            container = define({labels.PORTS: " ".join(map(str, ports.values()))})
            # Testcontainers' type hint allows no address.
            bindings: Any = {f"{number}/tcp": (LOOPBACK, port) for number, port in ports.items()}
            container.ports = bindings
            try:
                container.start()
            except APIError as error:
                # Another process may have taken a port since it was chosen.
                if attempt == _ATTEMPTS or not any(words in engine_message(error).lower() for words in _TAKEN):
                    raise
                container.get_wrapped_container().remove(force=True)
            else:
                return ports
        raise AssertionError("unreachable: the last attempt returns or raises")

    def choose(self) -> int:
        with self._lock:
            if self._candidates is None:
                self._candidates = list(set(PORTS) - self._reserved - self._of_stacks())
                random.Random().shuffle(self._candidates)  # noqa: S311 - two stacks that start at once rarely collide
            while self._candidates:
                if is_free(port := self._candidates.pop()):
                    return port
        raise RigError(f"No port from {PORTS[0]} to {PORTS[-1]} is free.", next_step="sim ls, and remove old stacks")

    def _of_stacks(self) -> set[int]:
        ports: set[int] = set()
        for container in self._client.api.containers(all=True, filters={"label": labels.PORTS}):
            ports.update(map(int, container["Labels"][labels.PORTS].split()))
        return ports
