"""Everything that discovery finds in one deployment's manifests."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace

from sim.manifests.discover.connections.hosts import by_name, host_references, namespaces_of
from sim.manifests.discover.containers import ReferencedObjects, at
from sim.manifests.discover.created import (
    Created,
    as_its_operator_runs_it,
    as_written,
    with_created_backends,
    with_created_workloads,
)
from sim.manifests.discover.model import HostReference, Server, Service, Workload
from sim.manifests.discover.observed import Observed, corrected_servers
from sim.manifests.discover.operated import operated_servers
from sim.manifests.discover.secrets import learn_deployment
from sim.manifests.discover.servers import servers_of
from sim.manifests.discover.workloads import read_services, read_workloads
from sim.manifests.read.manifest_set import Beyond
from sim.manifests.read.objects import Objects
from sim.manifests.read.values import entries
from sim.result import NOWHERE, Place
from sim.servers.discovered.container import Container, FieldPath
from sim.support.marked_yaml import Plain
from sim.support.object_id import ObjectId

Locator = Callable[[ObjectId, FieldPath], Place]


@dataclass(frozen=True, slots=True)
class Inventory:
    """The workloads, Services and servers of one deployment.

    ``secrets`` are the values that discovery has registered for redaction. ``operated`` are the servers that custom
    resources ask for, and whose operator does not run. ``beyond`` names what other units of the repository define.
    """

    objects: Objects = field(repr=False)
    workloads: tuple[Workload, ...]
    services: tuple[Service, ...]
    servers: tuple[Server, ...]
    hosts: tuple[HostReference, ...]
    secrets: frozenset[str] = field(repr=False)
    locator: Locator
    operated: tuple[Server, ...] = ()
    beyond: Beyond = field(default_factory=Beyond)
    observed: tuple[Observed, ...] = field(default=(), repr=False)
    """What the running servers have shown. ``servers`` have it already."""
    created: tuple[Created, ...] = field(default=(), repr=False)
    """What running operators have created. The other fields have it already."""

    @property
    def stateful(self) -> tuple[Server, ...]:
        return (*self.servers, *self.operated)

    @property
    def scheduled(self) -> list[Workload]:
        """The CronJobs that are not suspended."""
        active = {object_id for object_id, data in self.of("CronJob") if not at(data, "spec", "suspend")}
        return [workload for workload in self.workloads if workload.id in active]

    def of(self, *kinds: str) -> Iterator[tuple[ObjectId, Mapping[str, Plain]]]:
        """Yields the id and the data of each object of these kinds."""
        for object_id, data in self.objects.items():
            if object_id.kind in kinds:
                yield object_id, data

    def locate(self, object_id: ObjectId, *path: str | int) -> Place:
        """Returns where an object is written; with ``path``, where that field is, or the nearest above it."""
        return self.locator(*as_written(self.created, object_id, path))

    def locate_variable(self, workload: Workload, container: Container, variable: str) -> Place:
        """Returns where the variable is written; the container, if it is not in its ``env``."""
        names = [at(entry, "name") for entry in entries(container.spec.get("env"))]
        path = ("env", names.index(variable)) if variable in names else ()
        return self.locate(workload.id, *container.path, *path)

    def with_objects(self, bodies: Iterable[dict[str, Plain]]) -> Inventory:
        """Repeats discovery with core objects that a cluster has made, such as the Secrets of operators."""
        added = {}
        for body in bodies:
            namespace = str(at(body, "metadata", "namespace") or "")
            kind = str(body.get("kind") or "Secret")  # the items of an API server's list have no kind
            name = str(at(body, "metadata", "name"))
            added[ObjectId(namespace, kind, name)] = body
        return self._discovered_again(added, self.created)

    def with_created(self, operands: Sequence[Created]) -> Inventory:
        """Repeats discovery with what operators have created for the custom resources."""
        added: Objects = {}
        for operand in operands:
            added.update(operand.objects)
        return self._discovered_again(added, (*self.created, *operands))

    def with_changes(
        self, changed: Objects, without: Collection[ObjectId], origins: Mapping[ObjectId, ObjectId]
    ) -> Inventory:
        """Repeats discovery with objects in place of others. Those in ``origins`` are written under another name."""
        kept = {object_id: data for object_id, data in self.objects.items() if object_id not in without}
        locate = self.locator
        renamed = replace(
            self, objects=kept | changed, locator=lambda each, path: locate(origins.get(each, each), path)
        )
        return renamed.with_objects(())

    def _discovered_again(self, added: Objects, created: tuple[Created, ...]) -> Inventory:
        discovered = discover(self.objects | added, self.locator, created)
        return replace(discovered, beyond=self.beyond).with_observed(self.observed)

    def with_observed(self, observations: Iterable[Observed]) -> Inventory:
        """Returns the inventory with its servers as they run.

        A later observation of a container replaces an earlier one.
        """
        latest = {}
        for observation in (*self.observed, *observations):
            latest[observation.workload, observation.container] = observation
        if not latest:
            return self
        observed = tuple(latest.values())
        referenced = ReferencedObjects(self.objects)
        servers = corrected_servers(self.servers, observed, self.workloads, self.services, referenced)
        return replace(self, servers=servers, observed=observed)


def discover(
    objects: Objects, locator: Locator = lambda _object_id, _path: NOWHERE, created: tuple[Created, ...] = ()
) -> Inventory:
    """Finds the workloads, Services, servers and host names in the objects, and registers their secrets for redaction.

    ``locator`` says where a field of an object is written. ``created`` is what running operators have created.
    """
    referenced = ReferencedObjects(objects if created else {})
    workloads = tuple(with_created_workloads(read_workloads(objects), created, referenced))
    services = tuple(read_services(objects, workloads))
    if created:
        services = tuple(with_created_backends(service, objects, workloads, created) for service in services)
    servers = _servers_in(workloads, services, objects, referenced)
    hosts = _hosts_named_by(workloads, services, objects)
    secrets = learn_deployment(objects, workloads, services, servers)
    return Inventory(
        objects=objects,
        workloads=workloads,
        services=services,
        servers=servers,
        hosts=hosts,
        secrets=secrets,
        locator=locator,
        operated=_servers_of_absent_operators(objects, workloads, servers),
        created=created,
    )


def _servers_in(
    workloads: Sequence[Workload], services: Sequence[Service], objects: Objects, referenced: ReferencedObjects
) -> tuple[Server, ...]:
    """The databases, brokers and other servers that sim recognises in the workloads' containers."""
    services_by_workload: dict[ObjectId, list[Service]] = defaultdict(list)
    for service in services:
        for workload in service.workloads:
            services_by_workload[workload.id].append(service)
    servers: list[Server] = []
    for workload in workloads:
        recognised = servers_of(workload, services_by_workload[workload.id])
        servers += [as_its_operator_runs_it(server, objects, referenced) for server in recognised]
    return tuple(servers)


def _hosts_named_by(
    workloads: Sequence[Workload], services: Sequence[Service], objects: Objects
) -> tuple[HostReference, ...]:
    """The hosts that the workloads' configuration names."""
    services_by_name = by_name(services)
    namespaces = namespaces_of(objects)
    hosts: list[HostReference] = []
    for workload in workloads:
        hosts += host_references(workload, services_by_name, namespaces)
    return tuple(hosts)


def _servers_of_absent_operators(
    objects: Objects, workloads: Sequence[Workload], servers: Sequence[Server]
) -> tuple[Server, ...]:
    """The servers that custom resources ask for, and for which no operator has created a workload."""
    running = {server.workload.created_for for server in servers} | {workload.id for workload in workloads}
    return tuple(server for server in operated_servers(objects) if server.workload.id not in running)
