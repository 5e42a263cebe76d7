"""Finds the servers that are clusters: their replicas, what watches them, and the Services that they are written by."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace

from sim.manifests.discover.connections.hosts import resolve
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import HostReference, Server, Service, ServicePort, Workload
from sim.servers.discovered.clustering import Monitor
from sim.servers.discovered.container import Container, parse_image, text_of
from sim.servers.discovered.login import Client
from sim.servers.stores import OPERANDS
from sim.support.object_id import ObjectId

_VARIABLE = re.compile(r"\$\{(\w+)\}|\$(\w+)")
_COMMENT = re.compile(r"^[ \t]*[#%].*", re.MULTILINE)
_READING = re.compile(r"read(?:er|ers|only|s)?|ro|r|replicas?|slaves?|secondary|secondaries|standbys?|followers?")
_WRITING = re.compile(r"write[rs]?|rw")
_NO_WRITERS = re.compile(r"exporter|proxy|proxysql|haproxy|router|pgpool|pgcat|maxscale|backup|commander|insight")
"""Programs that only read, or that tell the primary from its replicas."""


@dataclass(frozen=True, slots=True)
class Watcher:
    workload: Workload
    container: Container
    monitor: Monitor


@dataclass(frozen=True, slots=True)
class ServerCluster:
    """A server with its replicas.

    ``followers``: the other workloads that replicate ``server``.
    ``text``: see :mod:`sim.servers.discovered.clustering`.
    ``has_own_replicas``: some pods of its own workload replicate another.
    """

    server: Server
    followers: tuple[Server, ...]
    watchers: tuple[Watcher, ...]
    has_own_replicas: bool
    manages_itself: bool
    text: str

    @property
    def members(self) -> tuple[Server, ...]:
        return (self.server, *self.followers)


@dataclass(frozen=True, slots=True)
class Written:
    """A Service that applications write through. ``hosts``: where they name it."""

    service: Service
    port: ServicePort
    hosts: tuple[HostReference, ...]

    @property
    def clients(self) -> list[str]:
        return sorted({f"{host.variable} of {host.workload.name}" for host in self.hosts})

    def without_clients_of(self, to_primary: Sequence[Written]) -> Written:
        """A client that also names the primary alone uses this Service for reading."""
        knowing = {host.workload.id for service in to_primary for host in service.hosts}
        return replace(self, hosts=tuple(host for host in self.hosts if host.workload.id not in knowing))


def clusters_of(inventory: Inventory) -> list[ServerCluster]:
    """Returns the clusters with two pods or more, as far as their settings or their running pods show it."""
    servers = [server for server in inventory.servers if server.workload.replicas and server.store.ledger]
    texts = {server.workload.id: _text_of(server.workload, inventory) for server in servers}
    followed = {server.workload.id: _primaries_of(server, texts[server.workload.id], inventory) for server in servers}
    found = []
    for server in servers:
        known, own, text = server.workload.id, server.store.clustering, texts[server.workload.id]
        alike = [member for member in servers if member.software == server.software and member is not server]
        if any(member.workload in (followed[known] or ()) for member in alike):
            continue
        followers = tuple(member for member in alike if server.workload in (followed[member.workload.id] or ()))
        has_own_replicas = server.workload.replicas > 1 and (followed[known] is not None or server.has_own_replicas)
        has_peers = bool(followers) or server.workload.replicas > 1
        manages = any(_matches(own.manages_itself, texts[member.workload.id]) for member in (server, *followers))
        manages |= server.fails_over_by_operator
        if followers or has_own_replicas or (has_peers and manages):
            found.append(
                ServerCluster(
                    server=server,
                    followers=followers,
                    watchers=(),
                    has_own_replicas=has_own_replicas,
                    manages_itself=manages,
                    text=text,
                )
            )
    return [replace(cluster, watchers=tuple(_watchers(cluster, found, inventory))) for cluster in found]


def _matches(pattern: str, text: str) -> list[re.Match[str]]:
    return list(re.finditer(pattern, text, re.MULTILINE | re.IGNORECASE)) if pattern else []


def _text_of(workload: Workload, inventory: Inventory) -> str:
    """Returns its settings as one text, with the variables that are no secrets put in."""

    def of(container: Container) -> str:
        known = {
            name: value.text for name, value in container.variables.items() if value.text and not value.from_secret
        }
        written = "\n".join((container.command_line, *map(text_of, container.files_in_use.values())))
        expanded = _VARIABLE.sub(lambda found: known.get(found[1] or found[2], found[0]), _COMMENT.sub("", written))
        return "\n".join((expanded, *(f"{name}={value}" for name, value in known.items())))

    texts = list(map(of, workload.containers))
    if operand := OPERANDS.get(workload.id.kind):
        texts.append(_COMMENT.sub("", operand.settings(inventory.objects[workload.id].get("spec"))))
    return "\n".join(texts)


def _primaries_of(server: Server, text: str, inventory: Inventory) -> list[Workload] | None:
    """The workloads that its settings name as its primary. None if they make no pod a replica."""
    named = [next(filter(None, match.groups()), "") for match in _matches(server.store.clustering.follows, text)]
    behind = [target for host in named for target in _behind(host, server.workload.namespace, inventory)]
    return ([server.workload] if server.workload in behind else behind) if named else None


def _behind(host: str, namespace: str, inventory: Inventory) -> list[Workload]:
    services = {(service.id.created_in, service.id.name): service for service in inventory.services}
    host = host.strip("\"'\\;)")
    if (service := resolve(host, namespace, services)) is None:
        return []
    pod = host.partition(".")[0]
    beside = (workload for workload in inventory.workloads if workload.namespace == service.id.created_in)
    owners = [target for target in beside if re.fullmatch(rf"{re.escape(target.name)}-\d+", pod)]
    return owners or list(service.workloads)


def _watchers(cluster: ServerCluster, clusters: Sequence[ServerCluster], inventory: Inventory) -> Iterator[Watcher]:
    """One that learns the address when it starts watches the server beside it, or its namespace's only one."""
    server = cluster.server
    own = [member.workload for member in cluster.members]
    alike = [cluster.server.workload.namespace for cluster in clusters if cluster.server.software == server.software]
    for workload in (
        workload for workload in inventory.workloads if workload.replicas and not workload.runs_to_completion
    ):
        is_only = workload.namespace == server.workload.namespace and alike.count(workload.namespace) == 1
        text = _text_of(workload, inventory)
        for container in workload.containers:
            for monitor in server.store.clustering.monitors(container, text):
                behind = _behind(monitor.host, workload.namespace, inventory)
                if any(target in own for target in behind or [workload]) or (is_only and not monitor.host):
                    yield Watcher(workload, container, monitor)
                    break


def writers_to(server: Server, inventory: Inventory, *, with_readers: bool = False) -> list[Written]:
    """The Services that may lead to this server, and that an application names without evidently only reading.

    An operator's Service for reading is no such evidence if nobody names the one for writes.
    """
    trusts_service_names = not server.has_write_service or _has_another_writer(server, inventory)
    no_writers = {other.workload.id for other in inventory.servers if other.software == server.software}
    # One that names a pod writes to that.
    no_writers |= {
        host.workload.id for host in inventory.hosts if _names_a_pod(host) and server.workload in host.targets
    }
    found: dict[ObjectId, Written] = {}
    for host in inventory.hosts:
        service, client = host.service, host.workload
        if service is None or client.id in no_writers or client.runs_to_completion or _names_a_pod(host):
            continue
        ports = (
            port for port in service.ports if host.port in {None, server.port if service.headless else port.number}
        )
        port = next((port for port in ports if port.target_in(server.workload) == server.port), None)
        container = next(container for container in client.containers if container.name == host.container)
        only_reads = _only_reads(host, service.id.name if trusts_service_names else "", container)
        if port and (with_readers or not only_reads) and not _finds_the_primary(container, server):
            before = found[service.id].hosts if service.id in found else ()
            found[service.id] = Written(service, port, (*before, host))
    return list(found.values())


def clients_of(server: Server, inventory: Inventory) -> list[Client]:
    """The containers of the applications that name this server. Its peers and Jobs are none."""
    peers = {other.workload.id for other in inventory.servers if other.software == server.software}
    return [
        Client(container, host.variable)
        for host in inventory.hosts
        if server.workload in host.targets and host.workload.id not in peers and not host.workload.runs_to_completion
        for container in host.workload.containers
        if container.name == host.container
    ]


def asked_by_clients(server: Server, inventory: Inventory) -> object:
    """When its clients want a write acknowledged; None for a server that decides that alone."""
    tuning = server.store.tuning
    return tuning.asked_by(clients_of(server, inventory)) if tuning and tuning.asked_by else None


def is_used_pod_by_pod(server: Server, inventory: Inventory) -> bool:
    """Whether it has clients, and each of their variables leads to just one of its pods."""
    hosts = [host for host in inventory.hosts if server.workload in host.targets and host.workload != server.workload]
    variables = {(host.workload.id, host.container, host.variable) for host in hosts}
    to_one = (_names_a_pod(host) or (host.service and host.service.selects_one_pod) for host in hosts)
    return bool(hosts) and len(variables) == len(hosts) and all(to_one)


def _has_another_writer(server: Server, inventory: Inventory) -> bool:
    """Whether anything names its Service for writes, or may reach the primary by a pooler or another Service."""
    resource = server.workload.created_for or server.workload.id
    beside = (
        other for other in inventory.objects if (other.group, other.created_in) == (resource.group, resource.created_in)
    )
    if any(other.kind == "Pooler" for other in beside):
        return True
    for_writes = [
        service.id.name for service in server.services if not _READING.fullmatch(service.id.name.rpartition("-")[2])
    ]
    containers = (
        container for workload in inventory.workloads if not workload.created_for for container in workload.containers
    )
    values = (
        value
        for container in containers
        for value in (*container.words, *container.variables.values(), *container.files.values())
    )
    return any(name in text_of(value) for value in values for name in for_writes)


def _names_a_pod(host: HostReference) -> bool:
    """Whether it names a single pod, as ``db-0.db`` does, and ``db.db`` in the namespace db does not."""
    service = host.service
    return bool(
        service and service.headless and re.match(rf"[^.]+-\d+\.{re.escape(service.id.name)}(?:\.|$)", host.host)
    )


def _only_reads(host: HostReference, service_name: str, container: Container) -> bool:
    words = re.split(r"[^a-z0-9]+", f"{service_name} {host.variable}".lower())
    if any(map(_READING.fullmatch, words)) and not any(map(_WRITING.fullmatch, words)):
        return True
    named = f"{parse_image(container.image).name} {container.name} {host.workload.name}"
    return any(map(_NO_WRITERS.fullmatch, re.split(r"[^a-z0-9]+", named.lower())))


def _finds_the_primary(container: Container, server: Server) -> bool:
    variables = "\n".join(f"{name}={text_of(value)}" for name, value in container.variables.items())
    clustering = server.store.clustering
    if clustering.stays_with_its_seed(container):
        return False
    return bool(_matches(clustering.monitor_sign, variables) or clustering.monitors(container, ""))
