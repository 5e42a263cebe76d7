"""Operations on the existing containers of a stack: ports, states, signals, limits and usage."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

import docker
from docker.errors import DockerException, NotFound
from docker.models.containers import Container

from sim.engine import labels
from sim.engine.connection import engine_message
from sim.engine.container.container_limits import change_limits, usage
from sim.engine.container.container_view import ContainerView
from sim.engine.container.state import Usage
from sim.engine.host_helper import ask_host
from sim.engine.on_host import cgroups
from sim.errors import RigError, Unreachable
from sim.servers.endpoint import Endpoint
from sim.stacks.inventory import published_ports, server_states
from sim.stacks.termination import terminate
from sim.topology.plan.model import LOOPBACK, Plan

_FREEZES = 3
_NOT_FROZEN = "unable to freeze"


@dataclass(frozen=True, slots=True)
class PodSettings:
    """Settings of a stack that its pods need beside the plan: id, secrets, whether limits and policies are applied."""

    stack_id: str
    secrets: Mapping[str, str]
    enforce_limits: bool = True
    enforce_policies: bool = True


class StackContainers(ContainerView):
    def __init__(self, client: docker.DockerClient, plan: Plan, settings: PodSettings) -> None:
        self._client = client
        self._plan = plan
        self._settings = settings
        self._endpoints: dict[str, Mapping[int, Endpoint]] = {}
        self._processes: dict[str, tuple[str, int]] = {}
        self.substitutes: dict[str, str] = {}
        """Server → the container that runs in place of its own for a while."""

    @property
    def client(self) -> docker.DockerClient:
        return self._client

    @property
    def stack_id(self) -> str:
        return self._settings.stack_id

    def _container(self, server: str) -> Container:
        try:
            return self._client.containers.get(
                self.substitutes.get(server) or labels.container_name(self.stack_id, server)
            )
        except NotFound:
            raise Unreachable(f"{server} has no container.", next_step="sim status") from None
        except (DockerException, OSError) as error:
            raise RigError(
                f"The engine did not answer for {server}.", evidence=engine_message(error), next_step="sim doctor"
            ) from error

    def endpoint(self, server: str, port: str) -> Endpoint:
        """The host address of a published port."""
        number = self._plan.server(server).port(port).number
        return self.endpoints(server)[number]

    def endpoints(self, server: str) -> Mapping[int, Endpoint]:
        """Container port → published address on loopback.

        The port belongs to the pause container, so it survives restarts of the server. One call reads those of all.
        """
        pod = self._plan.server(server).pod
        if pod not in self._endpoints:
            try:
                running = published_ports(self._client, self.stack_id)
            except (DockerException, OSError) as error:
                raise Unreachable(f"{server} has no published ports.", evidence=engine_message(error)) from error
            for name, ports in running.items():
                self._endpoints[name] = {number: Endpoint(LOOPBACK, port) for number, port in ports.items()}
        if pod not in self._endpoints:
            raise Unreachable(
                f"{server} has no published ports.",
                evidence="its pod does not run",
                next_step=f"sim up --stack {self.stack_id}",
            )
        return self._endpoints[pod]

    def states(self) -> Mapping[str, str]:
        """Server → state of its main container as the engine reports it (running, exited, paused, …).

        Uses one call for all.
        """
        return server_states(self._client, self.stack_id, self._plan)

    def _act(self, server: str, action: str, **options: Any) -> None:
        container = self._container(server)
        try:
            getattr(container, action)(**options)
        except (DockerException, OSError) as error:
            raise RigError(
                f"Could not {action} {server}.", evidence=engine_message(error), next_step="sim status"
            ) from error

    def kill(self, server: str, signal: str = "SIGKILL") -> None:
        self._act(server, "kill", signal=signal)

    def start(self, server: str) -> None:
        self._act(server, "start")

    def stop(self, server: str) -> None:
        container = self._container(server)
        try:
            terminate(container, self._plan.server(server))
        except (DockerException, OSError) as error:
            raise RigError(
                f"Could not stop {server}.", evidence=engine_message(error), next_step="sim status"
            ) from error

    def pause(self, server: str) -> None:
        """Pause the container; retry when the kernel's cgroup freezer did not stop every task in time ("EBUSY")."""
        for attempt in range(_FREEZES):
            try:
                self._act(server, "pause")
                break
            except RigError as error:
                if attempt == _FREEZES - 1 or _NOT_FROZEN not in error.evidence:
                    raise

    def unpause(self, server: str) -> None:
        self._act(server, "unpause")

    def limit(self, server: str, *, memory_bytes: int | None = None, cpu_cores: float | None = None) -> None:
        change_limits(self._client, self._container(server).id, server, memory_bytes, cpu_cores)

    def usage(self, server: str) -> Usage:
        known = self._processes.get(server)
        if known is None or not (found := ask_host(self._client, cgroups.usage, *known, "")):  # it may have restarted
            container = self._container(server)
            self._processes[server] = known = str(container.id), int(container.attrs["State"]["Pid"])
            found = ask_host(self._client, cgroups.usage, *known, "")
        return Usage(*found) if found else usage(self._client, known[0], server)
