"""Manages pods in a container engine.

A pause container owns a pod's address and DNS name, and the server's container joins its network. A server that is
killed and started again keeps its address, its network namespace and the firewall rules in it, as in Kubernetes.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from contextlib import AbstractContextManager, contextmanager, suppress
from dataclasses import replace
from functools import partial
from threading import Event, Lock

import docker
from docker.errors import DockerException, ImageNotFound, NotFound

from sim.clock import SystemClock
from sim.documented.containers.data.spare_database import spare_database
from sim.documented.containers.pod.migration import migrate
from sim.documented.containers.pod.pod_containers import PodContainers
from sim.documented.containers.pod.pod_names import write_pod_names
from sim.documented.containers.pod.stock_server import StockContainer, stock_server
from sim.documented.containers.stack_disks import StackDisks
from sim.documented.containers.stack_network import StackNetworking
from sim.documented.servers.clients import LiveServers
from sim.documented.servers.mysql.backup.dumping import MySqlDumpClient
from sim.documented.servers.planning.fixed_ports import fixed_ports
from sim.documented.servers.rabbitmq.balanced import balanced_ports
from sim.documented.servers.readiness import ready_probe
from sim.documented.servers.restoring import restore_access
from sim.documented.topology.plan.replicas import pods_of, with_replicas
from sim.engine import labels
from sim.engine.connection import engine_message
from sim.engine.container.container_limits import make_variant
from sim.engine.container.one_off_container import run_one_off
from sim.engine.container.state import Limits, OneOffResult
from sim.engine.network.host_ports import HostPorts
from sim.engine.network.subnets import create_pod_network
from sim.errors import Refused, RigError, Unreachable
from sim.policies.objects import Pod
from sim.stacks.control import ContainerManifest
from sim.stacks.inventory import refuse_stopped
from sim.stacks.network.pod_network import EnginePodNetwork
from sim.stacks.saved.state import resume_marker
from sim.stacks.stack_containers import PodSettings
from sim.stacks.stack_engine import StackEngine
from sim.stacks.termination import terminate
from sim.support.waiting import poll
from sim.topology.plan.model import Plan, ServerSpec

_STARTED_S = 60.0


class PodEngine(StackEngine):
    """Creates, replaces and removes the pods of one stack. Every ``server`` argument is a server name from the plan."""

    def __init__(self, client: docker.DockerClient, plan: Plan, settings: PodSettings) -> None:
        super().__init__(client, plan, settings)
        self._own = plan.servers
        self._containers = PodContainers(client, settings)
        self._host_ports = HostPorts(client, fixed_ports(plan).values())
        self._naming = Lock()
        self._cancelled = Event()
        self._starting: dict[str, Lock] = {}
        self._started: set[str] = set()
        self.networking = StackNetworking(client, settings.stack_id, plan, enforced=settings.enforce_policies)

    def create_network(self) -> None:
        """Create the pod network. Raises RigError when its subnet has been taken in the meantime."""
        name = labels.network_name(self.stack_id)
        create_pod_network(self._client, name, self._plan.subnet, self._containers.stack_labels())

    def prepare(self, server: ServerSpec) -> None:
        """Give the server's pod its address and its policies. Raises as :meth:`create` does."""
        with _creating(server):
            self._start_pod(self._plan.server(server.pod))

    def create(self, server: ServerSpec) -> None:
        """Create and start one pod. Raises RigError with the engine's error message."""
        self.prepare(server)
        with _creating(server):
            migrate(self._containers, server, self._cancelled)
            self._containers.server(server).start()

    def cancel(self) -> None:
        """End the migrations that other threads wait for."""
        self._cancelled.set()

    def _start_pod(self, server: ServerSpec) -> None:
        """Start the pause container, once for all containers of the pod."""
        with self._starting.setdefault(server.name, Lock()):
            if server.name not in self._started:
                self._host_ports.publish(partial(self._containers.pause, self._plan, server), _wanted_ports(server))
                self.networking.apply_to_pod(server)
                self._started.add(server.name)

    def forget_pods(self) -> None:
        """Drop what is known about the pause containers: one that starts again has a new network namespace."""
        self._started.clear()
        self._endpoints.clear()
        self.networking.namespaces.forget(server.name for server in self._plan.servers)

    def protect(self, server: str) -> None:
        """Apply the policies in the server's pod if a resume, perhaps an interrupted one, has started it without."""
        pod = self._plan.server(server).pod
        if pod not in self._started and resume_marker(self.stack_id).exists():
            self.networking.apply_if_missing(self._plan.server(pod))
            self._started.add(pod)

    def start(self, server: str) -> None:
        try:
            self.protect(server)
            super().start(server)
        except RigError:
            refuse_stopped(self._client, self.stack_id)
            raise

    def reserve_pods(self, app: str, most: int) -> tuple[str, ...]:
        self._plan = with_replicas(self._plan, app, most)
        self.networking.update_plan(self._plan)
        return tuple(server.name for server in pods_of(self._plan, app))

    def release_pods(self, app: str) -> None:
        for server in self._reserved():
            if server.app == app:
                self.remove(server.name)
        self._plan = replace(self._plan, servers=tuple(s for s in self._plan.servers if s.app != app or s in self._own))
        self.networking.update_plan(self._plan)

    def _reserved(self) -> tuple[ServerSpec, ...]:
        return tuple(server for server in self._plan.servers if server not in self._own)

    def add(self, server: str, variables: Mapping[str, str] | None = None) -> None:
        self.create(self._spec_with(server, variables))
        self.write_pod_names()

    def write_pod_names(self) -> None:
        """Update the container-to-pod mapping that restart counting needs, after containers were created."""
        with self._naming:  # the last caller sees all containers
            write_pod_names(self._client, self.stack_id, self._plan)

    def remove(self, server: str) -> None:
        """Remove the pod's containers; no error when they do not exist."""
        spec = self._plan.server(server)
        main, pause = labels.container_name(self.stack_id, server), labels.pause_name(self.stack_id, server)
        try:
            with suppress(NotFound):
                terminate(self._client.containers.get(main), spec)
            for name in (main, pause):
                with suppress(NotFound):
                    self._client.api.remove_container(name, v=True, force=True)
        except (DockerException, OSError) as error:
            raise RigError(
                f"{server} could not be removed.", evidence=engine_message(error), next_step="sim status"
            ) from error
        self._started.discard(server)
        self._endpoints.pop(server, None)
        self._processes.pop(server, None)
        self.write_pod_names()

    def ready(self, server: str) -> bool:
        try:
            probe = ready_probe(
                self._plan.server(server), partial(self.endpoint, server), self._settings.secrets, self.execute
            )
            return probe() is None
        except Unreachable:
            return False

    def run_one_off(
        self, server: str, command: Sequence[str], limits: Limits, ready: Sequence[str], within_s: float
    ) -> OneOffResult:
        image = self._plan.server(server).image.reference
        return run_one_off(
            self._client, image, command, limits, (ready, within_s), labels=self._containers.stack_labels()
        )

    def spare_database(self, server: str) -> AbstractContextManager[MySqlDumpClient]:
        return spare_database(self._client, self._plan.server(server), self._containers.stack_labels())

    def stock_server(self, server: str, manifest: ContainerManifest) -> AbstractContextManager[StockContainer]:
        return stock_server(self._client, self._plan.server(server), manifest, self._containers.stack_labels())

    def volatile_disks(self, servers: Sequence[str]) -> StackDisks:
        image = self._plan.tools_image
        disks = StackDisks(self, self._containers, image.reference if image else "")
        try:
            disks.move_onto_disks([self._plan.server(each) for each in servers])
        except BaseException:
            disks.close()
            raise
        return disks

    def retag_image(self, server: str) -> str:
        return make_variant(self._client, self.stack_id, server, self._plan.server(server).image.reference)

    def replace(self, server: str, image: str) -> None:
        """Recreate the container with another image.

        Files, environment, limits and volume come from the plan again; other files that the server wrote are lost.
        """
        spec = self._plan.server(server)
        if self._runs(server, image or spec.image.reference):
            return
        self._recreate(replace(spec, image=replace(spec.image, reference=image or spec.image.reference)))

    def renew(self, server: str, variables: Mapping[str, str] | None = None) -> None:
        """Replace the server's container with a new one from the plan's image.

        Raises RigError with the engine's error message.
        """
        self._recreate(self._spec_with(server, variables))

    def _spec_with(self, server: str, variables: Mapping[str, str] | None) -> ServerSpec:
        spec = self._plan.server(server)
        return replace(spec, environment={**spec.environment, **(variables or {})})

    def restore_access(self, server: str, arguments: Sequence[str]) -> None:
        """Retries while the server starts. Its readiness probe is of no use: it may log in with a revoked password."""
        servers = LiveServers(self._plan, self.endpoint, self._settings.secrets, self.execute, self.stream)
        restore = partial(restore_access, servers, self._plan.server(server), arguments)
        poll(restore, SystemClock(), deadline_s=_STARTED_S, satisfied=lambda _: True, retry=(Unreachable, Refused))

    def _recreate(self, chosen: ServerSpec) -> None:
        self.protect(chosen.name)
        try:
            with suppress(NotFound):
                name = labels.container_name(self.stack_id, chosen.name)
                self._client.api.remove_container(name, v=True, force=True)
            self._containers.server(chosen).start()
            self.write_pod_names()
        except (DockerException, OSError) as error:
            raise RigError(
                f"{chosen.name} could not be recreated from {chosen.image.reference}.",
                evidence=engine_message(error),
                next_step="sim status",
            ) from error

    def _runs(self, server: str, reference: str) -> bool:
        try:
            attributes = self._container(server).attrs
        except Unreachable:
            return False
        return bool(attributes["State"]["Running"]) and attributes["Config"]["Image"] == reference

    def in_network(self, server: str, argv: Sequence[str], stdin: str = "") -> tuple[int, str]:
        self._plan.server(server)
        return self.networking.namespaces.run(server, argv, stdin)

    def network(self, extra_pods: Sequence[Pod] = ()) -> AbstractContextManager[EnginePodNetwork]:
        return self.networking.network(extra_pods)

    def bare_network(self, pods: Sequence[Pod]) -> AbstractContextManager[EnginePodNetwork]:
        return self.networking.bare_network(pods)

    def release(self) -> None:
        self.networking.release()


def _wanted_ports(server: ServerSpec) -> dict[int, int | None]:
    """Container port → fixed host port, unless the load balancer has that one."""
    balanced = balanced_ports(server)
    return {port.number: None if port.name in balanced else port.host_port for port in server.ports if port.published}


@contextmanager
def _creating(server: ServerSpec) -> Iterator[None]:
    try:
        yield
    except ImageNotFound as error:
        raise RigError(
            f"{server.name}: the image {server.image.reference} is gone.",
            evidence=engine_message(error),
            next_step="sim images ensure",
        ) from error
    except DockerException as error:
        raise RigError(
            f"{server.name} could not be created.", evidence=engine_message(error), next_step="sim doctor"
        ) from error
