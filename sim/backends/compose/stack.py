"""A running Compose project as a platform to verify: read-only, its containers are never changed."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from functools import partial
from typing import TYPE_CHECKING, Any, NoReturn

from docker.errors import DockerException, NotFound
from docker.models.containers import Container
from requests.exceptions import RequestException

from sim.backends.compose.project import ComposeProject
from sim.backends.containers.container_limits import usage
from sim.backends.containers.container_view import ContainerView
from sim.backends.containers.engine import engine_message
from sim.backends.containers.host import describe
from sim.backends.containers.host import load as host_load
from sim.backends.containers.rows import server_row
from sim.backends.control import HostLoad, Usage
from sim.errors import RigError, Unreachable
from sim.record import Host, ServerRow, StartupSpan
from sim.servers.clients import LiveServers
from sim.servers.endpoint import Endpoint
from sim.servers.readiness import ready_probe
from sim.topology.plan.model import Plan

if TYPE_CHECKING:
    import docker


class ComposeControl(ContainerView):
    """Read-only access to the project's containers. Every method that would change one raises RigError."""

    def __init__(self, client: docker.DockerClient, project: ComposeProject, plan: Plan) -> None:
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

    def release(self) -> None:
        """Nothing to release: no pod network is kept between scenarios."""

    def _untouched(self, *_arguments: Any, **_options: Any) -> NoReturn:
        raise RigError(
            "Containers of a Compose project are not stopped, changed or replaced.",
            next_step="without --compose, on a stack of the run's own",
        )

    def _unenforced(self, *_arguments: Any, **_options: Any) -> NoReturn:
        raise RigError(
            "A Compose project enforces no network policies.",
            next_step="without --compose, on a stack of the run's own",
        )

    kill = start = stop = pause = unpause = limit = replace = retag_image = spare_database = _untouched
    reserve_pods = release_pods = add = renew = remove = ready = run_one_off = record_fault = clear_fault = _untouched
    restore_access = _untouched
    network = bare_network = in_network = _unenforced


@dataclass(slots=True)
class ComposeStack:
    """A running project as a :class:`sim.backends.stack_under_test.StackUnderTest`."""

    client: docker.DockerClient
    project: ComposeProject
    plan: Plan
    secrets: Mapping[str, str]
    control: ComposeControl = field(init=False)
    servers: LiveServers = field(init=False)

    def __post_init__(self) -> None:
        self.control = ComposeControl(self.client, self.project, self.plan)
        self.servers = LiveServers(
            self.plan, self.control.endpoint, self.secrets, self.control.execute, self.control.stream
        )

    @property
    def id(self) -> str:
        return self.project.name

    def rows(self) -> tuple[ServerRow, ...]:
        """Each server's current state."""
        return tuple(
            server_row(
                server,
                self.control.state(server.name).state,
                partial(self.control.endpoints, server.name),
                ready_probe(server, partial(self.control.endpoint, server.name), self.secrets, self.control.execute),
            )
            for server in self.plan.servers
        )

    def timeline(self) -> tuple[StartupSpan, ...]:
        """Empty: the startup was not observed."""
        return ()

    def logs(self, server: str) -> str:
        return self.control.logs(server)

    def machine(self) -> Host:
        return describe(self.client)

    def reset(self) -> NoReturn:
        """Always refused: the data belongs to the user."""
        raise RigError("A Compose project is not reset.", next_step="docker compose down -v, then up --wait")
