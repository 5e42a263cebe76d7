"""The workloads that a journey's writes may pass, from the manifests alone. Pure."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Mapping
from contextlib import suppress
from dataclasses import dataclass

from sim.errors import BadInput
from sim.manifests.discover.connections.dependencies import is_program, likely_dependencies, main_container
from sim.manifests.discover.data_signs import signs_of_a_store
from sim.manifests.discover.inventory import Inventory
from sim.support.object_id import ObjectId
from sim.support.settings.journeys import Journey, Request
from sim.verify.observers.journeys.entrances import Entrance, Entrances, workload_for
from sim.verify.supplied.sharing import keeps_apart

_Needs = Mapping[ObjectId, Collection[ObjectId]]


@dataclass(frozen=True, slots=True)
class JourneyPath:
    """``entries`` are behind the Service of its write. ``workers`` may take work from a server on the path."""

    journey: Journey
    entries: frozenset[ObjectId]
    workers: frozenset[ObjectId]
    workloads: frozenset[ObjectId]
    services: frozenset[ObjectId] = frozenset()
    """Those that its requests go to."""
    stores_without_client: frozenset[ObjectId] = frozenset()
    """If it has a ``read``: the workloads that may keep its writes, and that get no test writes of sim's."""

    @property
    def job_processors(self) -> frozenset[ObjectId]:
        """The programs that may hold a write after it was acknowledged. Without workers, the entries do the work."""
        return self.workers or self.entries

    @property
    def namespaces(self) -> set[str]:
        return {workload.created_in for workload in self.workloads}


def destination_of(request: Request, inventory: Inventory) -> Entrance:
    """The Service and port that the request leads to. Raises BadInput."""
    return Entrances(inventory).of(request.url, request.method, request.headers)


def paths_of(journeys: Iterable[Journey], inventory: Inventory) -> Iterator[JourneyPath]:
    """The paths of those journeys whose Services the manifests have."""
    for journey in journeys:
        with suppress(BadInput):
            yield path_of(journey, inventory)


def path_of(journey: Journey, inventory: Inventory) -> JourneyPath:
    """Raises BadInput if one of its steps leads to nothing in the manifests."""

    def behind(request: Request) -> set[ObjectId]:
        return {workload.id for workload in destination_of(request, inventory).service.workloads}

    needs = likely_dependencies(inventory)
    entries = behind(journey.write)
    called = {workload for request in journey.requests for workload in behind(request)}
    called.update(workload_for(command, inventory).id for command in journey.commands)
    workloads = _with_dependencies(called, needs)
    workers: set[ObjectId] = set()
    while new_workers := _workers_of(workloads, needs, inventory) - workers - entries:
        workers |= new_workers
        workloads = _with_dependencies(workloads | workers, needs)
    services = frozenset(destination_of(request, inventory).service.id for request in journey.requests)
    stores = frozenset(_stores_without_client(workloads - entries - workers, inventory) if journey.read else ())
    return JourneyPath(journey, frozenset(entries), frozenset(workers), frozenset(workloads), services, stores)


def _stores_without_client(among: Collection[ObjectId], inventory: Inventory) -> Iterator[ObjectId]:
    servers = {server.workload.id: server for server in inventory.servers}
    for workload in (workload for workload in inventory.workloads if workload.id in among):
        if server := servers.get(workload.id):
            if (server.store.ledger is None or server.obstacle) and not server.durability.is_cache:
                yield workload.id
        elif is_program(workload, inventory) and any(signs_of_a_store(main_container(workload))):
            yield workload.id


def _with_dependencies(workloads: set[ObjectId], needs: _Needs) -> set[ObjectId]:
    reached = set(workloads)
    while more := {needed for workload in reached for needed in needs.get(workload, ())} - reached:
        reached |= more
    return reached


def _workers_of(workloads: Collection[ObjectId], needs: _Needs, inventory: Inventory) -> set[ObjectId]:
    """The programs that use one of these servers which can hold a queue, or that use any of them and serve nobody."""
    servers = [server for server in inventory.servers if server.workload.id in workloads]
    brokers = {server.workload.id for server in servers if server.store.is_broker or server.store.often_a_cache}
    on_path = [workload for workload in inventory.workloads if workload.id in workloads]
    serving = {workload.id for service in inventory.services for workload in service.workloads}
    workers = set()
    for program in inventory.workloads:
        if program.runs_to_completion or not program.replicas or not is_program(program, inventory):
            continue
        shared = {server.workload.id for server in servers if not keeps_apart(server, program, on_path)}
        sources = brokers if program.id in serving else shared
        if not sources.isdisjoint(needs.get(program.id, ())):
            workers.add(program.id)
    return workers
