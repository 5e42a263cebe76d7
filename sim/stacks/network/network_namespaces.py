"""Finds the network namespaces of a stack's pods and runs programs in them. A pause container owns each."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass

import docker
from docker.errors import DockerException, NotFound
from requests.exceptions import RequestException

from sim.engine.connection import engine_message, no_answer
from sim.engine.host_channels import Channel, open_program
from sim.engine.host_helper import helper_image, host_helper
from sim.engine.on_host.processes import run_in_network
from sim.errors import RigError
from sim.stacks.network.prober import PROGRAM, HostConnection, Prober, start
from sim.stacks.saved.state import owner_labels

_DEADLINE_S = 60


@dataclass(frozen=True, slots=True)
class PauseContainer:
    """A pause container and its process id."""

    container: str
    pid: int


class NetworkNamespaces:
    """Namespaces by server name. ``holder`` returns the name of the container that owns a server's."""

    def __init__(self, client: docker.DockerClient, stack_id: str, holder: Callable[[str], str]) -> None:
        self._holder_name = holder
        self._client = client
        self._stack_id = stack_id
        self._holders: dict[str, PauseContainer] = {}

    def pid(self, server: str) -> int:
        """Process id of the pause container, which lives as long as the pod. Raises RigError when there is none."""
        return self._holder(server).pid

    def _holder(self, server: str) -> PauseContainer:
        if server not in self._holders:
            name = self._holder_name(server)
            try:
                inspected = self._client.api.inspect_container(name)
            except NotFound as error:
                raise RigError(f"{server} has no pod.", evidence=str(error)[:200], next_step="sim status") from error
            except (DockerException, RequestException) as error:
                raise no_answer(error) from error
            pid = int(inspected["State"]["Pid"])
            if not pid:
                raise RigError(
                    f"The pod of {server} has ended; its network namespace is gone.",
                    evidence=f"pause container {inspected['State']['Status']}",
                    next_step=f"sim up --stack {self._stack_id}",
                )
            self._holders[server] = PauseContainer(str(inspected["Id"]), pid)
        return self._holders[server]

    def forget(self, servers: Iterable[str]) -> None:
        """Drop the cached containers of removed pods; new pods may reuse the names."""
        for server in servers:
            self._holders.pop(server, None)

    def run(self, server: str, argv: Sequence[str], stdin: str = "") -> tuple[int, str]:
        """Run a program in the server's network namespace: (exit code, combined output); see ``Control.in_network``."""
        for _ in range(2):  # another process may have started the pod again
            holder = self._holder(server)
            if done := host_helper(self._client).call(run_in_network, holder.container, holder.pid, argv, stdin):
                return done[0], done[1]
            self.forget([server])
        raise RigError(f"The network namespace of {server} cannot be entered.", next_step="sim doctor")

    def open_module(self, server: str, module: str) -> Channel:
        """Start a module of the host helper's, which enters the server's network namespace by itself."""
        return open_program(self._client, "-S", "-m", module, str(self.pid(server)))

    def start_container(self, server: str, argv: Sequence[str], stdin: str) -> tuple[int, str]:
        """As :meth:`run`, but in a new container of the pod, for a short input."""
        try:
            container = self._client.containers.create(
                helper_image(self._client),
                ["sh", "-c", 'printf %s "$0" | "$@"', stdin, *argv],
                network_mode=f"container:{self._holder_name(server)}",
                cap_drop=["ALL"],
                labels=owner_labels(self._stack_id),
            )
            try:
                container.start()
                return int(container.wait(timeout=_DEADLINE_S)["StatusCode"]), container.logs().decode(errors="replace")
            finally:
                container.remove(force=True)
        except (DockerException, RequestException) as error:
            what = f"No container could be run in the pod of {server}."
            raise RigError(what, evidence=engine_message(error), next_step="sim doctor") from error

    def prober(self, pods: Mapping[str, str]) -> Prober:
        """Start a prober in the namespaces of ``pods`` (the prober's name for each → server)."""
        pids = {name: self.pid(server) for name, server in pods.items()}
        return start(HostConnection(open_program(self._client, *PROGRAM)), pids)
