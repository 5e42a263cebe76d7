"""Everything that discovery finds in one deployment's manifests."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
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

    ``secrets`` are the values that discovery has told the gate of. ``operated``: servers of absent operators.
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
        active = {known for known, data in self.of("CronJob") if not at(data, "spec", "suspend")}
        return [workload for workload in self.workloads if workload.id in active]

    def of(self, *kinds: str) -> Iterator[tuple[ObjectId, Mapping[str, Plain]]]:
        return ((known, data) for known, data in self.objects.items() if known.kind in kinds)

    def locate(self, known: ObjectId, *path: str | int) -> Place:
        """Returns where an object is written; with ``path``, where that field is, or the nearest above it."""
        return self.locator(*as_written(self.created, known, path))

    def locate_variable(self, workload: Workload, container: Container, variable: str) -> Place:
        """Returns where the variable is written; the container, if it is not in its ``env``."""
        names = [at(entry, "name") for entry in entries(container.spec.get("env"))]
        path = ("env", names.index(variable)) if variable in names else ()
        return self.locate(workload.id, *container.path, *path)

    def with_objects(self, more: Iterable[dict[str, Plain]]) -> Inventory:
        """Discovered again with core objects that a cluster has made, such as the Secrets of operators."""
        added = {
            ObjectId(
                str(at(body, "metadata", "namespace") or ""),
                str(body.get("kind") or "Secret"),  # the items of an API server's list have no kind
                str(at(body, "metadata", "name")),
            ): body
            for body in more
        }
        return self._discovered_again(added, self.created)

    def with_created(self, more: Sequence[Created]) -> Inventory:
        """Discovered again with what operators have created for its custom resources."""
        added = {object_id: body for operand in more for object_id, body in operand.objects.items()}
        return self._discovered_again(added, (*self.created, *more))

    def _discovered_again(self, added: Objects, created: tuple[Created, ...]) -> Inventory:
        discovered = discover(self.objects | added, self.locator, created)
        return replace(discovered, beyond=self.beyond).with_observed(self.observed)

    def with_observed(self, more: Iterable[Observed]) -> Inventory:
        """Returns the inventory with its servers as they run.

        A later observation of a container replaces an earlier one.
        """
        observed = tuple({(seen.workload, seen.container): seen for seen in (*self.observed, *more)}.values())
        if not observed:
            return self
        servers = corrected_servers(
            self.servers, observed, self.workloads, self.services, ReferencedObjects(self.objects)
        )
        return replace(self, servers=servers, observed=observed)


def discover(
    objects: Objects, locator: Locator = lambda _known, _path: NOWHERE, created: tuple[Created, ...] = ()
) -> Inventory:
    sources = ReferencedObjects(objects if created else {})
    workloads = tuple(with_created_workloads(read_workloads(objects), created, sources))
    services = tuple(read_services(objects, workloads))
    if created:
        services = tuple(with_created_backends(service, objects, workloads, created) for service in services)
    selecting: dict[ObjectId, list[Service]] = defaultdict(list)
    for service in services:
        for workload in service.workloads:
            selecting[workload.id].append(service)
    servers = tuple(
        as_its_operator_runs_it(server, objects, sources)
        for workload in workloads
        for server in servers_of(workload, selecting[workload.id])
    )
    named = by_name(services)
    namespaces = namespaces_of(objects)
    hosts = tuple(host for workload in workloads for host in host_references(workload, named, namespaces))
    secrets = learn_deployment(objects, workloads, services, servers)
    running = {server.workload.created_for for server in servers} | {workload.id for workload in workloads}
    operated = tuple(server for server in operated_servers(objects) if server.workload.id not in running)
    return Inventory(
        objects=objects,
        workloads=workloads,
        services=services,
        servers=servers,
        hosts=hosts,
        secrets=secrets,
        locator=locator,
        operated=operated,
        created=created,
    )
