"""Finds the servers' processes in the running containers, and what they show of their ports and their data."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from pathlib import PurePosixPath

from sim.cluster.processes import ContainerState, PodContainer
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Server, Workload
from sim.manifests.discover.recognition import Recognition
from sim.manifests.discover.servers import server_in
from sim.servers.discovered.container import Container
from sim.servers.discovered.inspection import Process
from sim.servers.discovered.store import Store
from sim.servers.stores import OPERANDS, STORES
from sim.verify.cluster.deployed import Deployed

_PROGRAMS = sorted({name for store in STORES.values() if store.inspection for name in store.inspection.programs})


@dataclass(frozen=True, slots=True)
class RunningServer:
    """A server in the first ready pod of its workload. ``guess`` has only what the manifests say.

    ``process`` is None if sim has not seen it. ``service_ports``: the pod's ports to which Services lead.
    """

    guess: Server
    place: PodContainer
    process: Process | None = None
    state: ContainerState = field(default_factory=ContainerState)
    service_ports: frozenset[int] = frozenset()

    @property
    def ports(self) -> list[int]:
        """Those on which it may serve clients, the likeliest first."""
        guess, store = self.guess, self.guess.store
        if self.process is None:
            return [guess.port]
        ports = (port for port in self.process.ports if port not in store.other_ports or port == guess.port)
        return sorted(ports, key=lambda port: (port != guess.port, port != store.port, port not in self.service_ports))

    @property
    def data_directory(self) -> tuple[str, str]:
        """Its path and the mount point that it is on; both empty unless that tells the volume."""
        process, inspection = self.process, self.guess.store.inspection
        if process is None or inspection is None or self.guess.workload.id.kind in OPERANDS:
            return "", ""
        path = inspection.data_directory(process)
        holding = [point for point in process.mount_points if PurePosixPath(path).is_relative_to(point)]
        if not holding:
            return "", ""
        mount_point = max(holding, key=len)
        declared = {mount.path for mount in self.guess.container.mounts}
        # The kernel shows a mountPath without its symbolic links, and so may show one of those under another name.
        is_certain = mount_point in declared | {"/"} or declared.issubset(process.mount_points)
        return (path, mount_point) if is_certain else ("", "")


def running_servers(platform: Deployed, workloads: Sequence[Workload]) -> list[RunningServer]:
    """The servers of the manifests that sim has a client for, and those that only their process reveals.

    Raises SimError.
    """
    places = dict(_real_containers(platform, workloads))
    states = platform.cluster.process_reader().read_processes(list(places), _PROGRAMS)
    found = (
        server_at(place, states.get(place, ContainerState()), workload, container, platform.inventory)
        for place, (workload, container) in places.items()
    )
    return list(filter(None, found))


def _real_containers(
    platform: Deployed, workloads: Sequence[Workload]
) -> Iterator[tuple[PodContainer, tuple[Workload, Container]]]:
    for workload in workloads:
        for pod in platform.view.ready_pods(workload)[:1]:
            for container in workload.containers:
                if not container.init and platform.provided[workload.id].get(container.name):
                    yield PodContainer(pod, container.name), (workload, container)


def server_at(
    place: PodContainer, state: ContainerState, workload: Workload, container: Container, inventory: Inventory
) -> RunningServer | None:
    """The server in that container, if it has one that sim could drill."""
    services = [service for service in inventory.services if service.leads_to(workload)]
    targets = frozenset(filter(None, (port.target_in(workload) for service in services for port in service.ports)))
    known = {server.container.name: server for server in inventory.servers if server.workload.id == workload.id}
    recognised = list(_recognised(state))
    if guess := known.get(container.name):
        process = next((process for store, process in recognised if store.kind == guess.kind), None)
        return RunningServer(guess, place, process, state, targets) if guess.store.ledger else None
    for store, process in recognised:
        is_new = all(server.kind != store.kind for server in known.values())
        if is_new and _is_offered(store, process, targets, workload):
            guess = server_in(Recognition(store, ""), workload, container, services)
            return RunningServer(guess, place, process, state, targets)
    return None


def _recognised(state: ContainerState) -> Iterator[tuple[Store, Process]]:
    for process in state.processes:
        for store in STORES.values():
            if store.inspection and process.name in store.inspection.programs and store.inspection.is_server(process):
                yield store, process
                break


def _is_offered(store: Store, process: Process, service_ports: frozenset[int], workload: Workload) -> bool:
    """Whether a Service leads to it. One that runs beside an application, in its container, is a part of that."""
    own = set(process.ports).difference(store.other_ports)
    others = set(process.ports_of_pod).difference(process.ports, store.other_ports)
    has_sidecar = sum(not container.init for container in workload.containers) > 1
    return bool(own & service_ports) and (has_sidecar or not others & service_ports)
