"""A running Compose project as a platform to verify: read-only, its containers are never changed."""

from __future__ import annotations

from collections.abc import Mapping
from contextlib import suppress
from dataclasses import dataclass, field
from functools import partial
from typing import TYPE_CHECKING, NoReturn

from docker.errors import DockerException, NotFound
from docker.models.containers import Container
from requests.exceptions import RequestException

from sim.documented.compose.capabilities import LACKS
from sim.documented.compose.project import ComposeProject
from sim.documented.servers.clients import LiveServers
from sim.documented.servers.readiness import ready_probe
from sim.engine.connection import engine_message
from sim.engine.container.container_limits import usage
from sim.engine.container.container_view import ContainerView
from sim.engine.container.state import Usage
from sim.engine.host import describe
from sim.engine.host import load as host_load
from sim.engine.host_facts import Host, HostLoad
from sim.errors import RigError, Unreachable
from sim.servers.endpoint import Endpoint
from sim.stacks.control import Control, without
from sim.stacks.rows import server_row
from sim.stacks.server_rows import ServerRow, StartupSpan
from sim.topology.plan.model import Plan

if TYPE_CHECKING:
    import docker


class ComposeControl(ContainerView):
    """Implements :class:`sim.stacks.control.Inspection`, and no part that would change a container."""

    def __init__(
        self, client: docker.DockerClient, project: ComposeProject, plan: Plan, secrets: Mapping[str, str]
    ) -> None:
        self._secrets = secrets
        self._client = client
        self._project = project
        self._plan = plan

    def _container(self, server: str) -> Container:
        try:
            return self._client.containers.get(self._project.containers[server]["Id"])
        except (KeyError, NotFound):
            raise Unreachable(f"{server} has no container.", next_step="docker compose ps --all") from None
        except (DockerException, RequestException) as error:
            raise RigError(
                f"The engine did not answer for {server}.", evidence=engine_message(error), next_step="sim doctor"
            ) from error

    def endpoints(self, server: str) -> Mapping[int, Endpoint]:
        """Container port → published address. Never cached: a restart can change it."""
        bound = self._container(server).attrs["NetworkSettings"]["Ports"] or {}
        return {
            int(port.split("/")[0]): Endpoint(places[0]["HostIp"], int(places[0]["HostPort"]))
            for port, places in bound.items()
            if places
        }

    def endpoint(self, server: str, port: str) -> Endpoint:
        """Raises Unreachable when the port is not published."""
        found = self.endpoints(server).get(self._plan.server(server).port(port).number)
        if found is None:
            raise Unreachable(f"{server} does not publish its port {port!r}.", next_step="docker compose ps --all")
        return found

    def usage(self, server: str) -> Usage:
        return usage(self._client, str(self._container(server).id), server)

    def host(self) -> HostLoad | None:
        return host_load(self._client)

    def ready(self, server: str) -> bool:
        with suppress(Unreachable):
            return (
                ready_probe(self._plan.server(server), partial(self.endpoint, server), self._secrets, self.execute)()
                is None
            )
        return False

    def release(self) -> None:
        """Nothing to release: no pod network is kept between scenarios."""


@dataclass(slots=True)
class ComposeStack:
    """A running project as a :class:`sim.documented.backends.stack_under_test.StackUnderTest`."""

    client: docker.DockerClient
    project: ComposeProject
    plan: Plan
    secrets: Mapping[str, str]
    control: Control = field(init=False)
    _view: ComposeControl = field(init=False)
    servers: LiveServers = field(init=False)

    def __post_init__(self) -> None:
        self._view = ComposeControl(self.client, self.project, self.plan, self.secrets)
        self.control = without(self._view, LACKS)
        self.servers = LiveServers(self.plan, self._view.endpoint, self.secrets, self._view.execute, self._view.stream)

    @property
    def id(self) -> str:
        return self.project.name

    def rows(self) -> tuple[ServerRow, ...]:
        """Each server's current state."""
        return tuple(
            server_row(
                server,
                self._view.state(server.name).state,
                partial(self._view.endpoints, server.name),
                ready_probe(server, partial(self._view.endpoint, server.name), self.secrets, self._view.execute),
            )
            for server in self.plan.servers
        )

    def timeline(self) -> tuple[StartupSpan, ...]:
        """Empty: the startup was not observed."""
        return ()

    def logs(self, server: str) -> str:
        return self._view.logs(server)

    def machine(self) -> Host:
        return describe(self.client)

    def reset(self) -> NoReturn:
        """Always refused: the data belongs to the user."""
        raise RigError("A Compose project is not reset.", next_step="docker compose down -v, then up --wait")
