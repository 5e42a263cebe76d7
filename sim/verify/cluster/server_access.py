"""The way from sim to a user's server: through its Service, or to the pod that takes its writes."""

from __future__ import annotations

import itertools
from collections.abc import Collection
from functools import partial

from sim.cluster.resources import name_of
from sim.cluster.shared.consent import NEVER, label_of
from sim.errors import Unreachable
from sim.manifests.discover.clusters import clients_of
from sim.manifests.discover.model import Server, Service, ServicePort
from sim.servers.discovered.login import Login, Route
from sim.servers.endpoint import Endpoint
from sim.support.waiting import poll
from sim.verify.cluster.deployed import Deployed
from sim.verify.cluster.view import ServiceBackend, controller_of

_ENDPOINT_TIMEOUT_S = 0.2
"""For how long a connection waits for an endpoint: writers would otherwise spin while a server is down."""


def backends_of(platform: Deployed, server: Server) -> list[ServiceBackend]:
    """The pods that take its writes now: its primary, or those to which its Service leads, or those that are ready."""
    if server.has_write_service and (service_port := _service_of(server)):
        return platform.view.backends(*service_port)
    if (primary := platform.replication.primary(server)) is not None:
        return primary
    if service_port := _service_of(server):
        pods = set(map(name_of, platform.view.pods(server.workload)))
        backends = [backend for backend in platform.view.backends(*service_port) if backend.pod in pods]
    else:
        backends = platform.replication.ready(server)
    # None of them says that it is a replica. They may be shards, or replicas that are not set read-only.
    ledger = server.store.ledger
    kind, _ = controller_of(server.workload)
    if kind == "StatefulSet" and ledger and ledger.access.is_replica:
        return [backend for backend in backends if backend.pod.endswith("-0")]
    return backends


def _service_of(server: Server) -> tuple[Service, ServicePort] | None:
    """The first Service with an address that leads to the server's port, and its port for that."""
    for service in server.services:
        for port in service.ports:
            if not service.headless and port.target_in(server.workload) == server.port:
                return service, port
    return None


def route_to(platform: Deployed, server: Server, pod: str = "", *, direct: bool = False) -> Route:
    """Returns a function that gives the endpoint for each new connection to the server.

    The first goes to the first backend, which is the one that drills hit, and later ones through the Service. With
    ``pod`` all go to that. ``direct``: from this process, so that no port-forward slows it.
    """
    turns = itertools.count()
    service_port = _service_of(server)

    def route() -> Endpoint:
        backends = poll(
            lambda: [backend for backend in backends_of(platform, server) if pod in {"", backend.pod}],
            platform.recorder.clock,
            deadline_s=_ENDPOINT_TIMEOUT_S,
        )
        if not backends:
            raise Unreachable(f"{server.workload.name} has no ready pod that accepts writes.")
        turn = next(turns)
        backend = backends[turn % len(backends)]
        if direct and (endpoint := platform.cluster.endpoint(backend.address, backend.port)):
            return endpoint
        if (turn or server.has_write_service) and service_port and backends == platform.view.backends(*service_port):
            service, port = service_port
            return platform.relay.endpoint(platform.view.address_of(service), port.number)
        return platform.relay.endpoint(backend.address, backend.port)

    return route


def login_to(platform: Deployed, server: Server, pod: str = "", *, direct: bool = False) -> Login:
    """A login to the server, over :func:`route_to`.

    A ``direct`` one has no queue type, so that a rate does not depend on whether step 5 has read the user's queues.
    """
    route = route_to(platform, server, pod, direct=direct)
    queue_type = "" if direct else platform.replication.queue_types.get(server.workload.id, "")
    peers = partial(_peers_of, platform, server)
    clock, clients = platform.recorder.clock, clients_of(server, platform.inventory)
    name = server.workload.name
    return Login(name, route, server.credentials, clock, queue_type, peers, clients, workload=name)


def _peers_of(platform: Deployed, server: Server, addresses: Collection[str]) -> list[Endpoint]:
    """The server's ready pods, and those of the same software at these addresses or names. No other is dialled."""

    def is_named(peer: Server, backend: ServiceBackend) -> bool:
        names = {backend.pod, *(service.id.name for service in peer.services)}
        is_beside = peer.workload.namespace == server.workload.namespace
        return backend.address in addresses or (is_beside and any(host.split(".")[0] in names for host in addresses))

    backends = platform.replication.ready(server)
    for peer in platform.real_servers():
        if peer.software == server.software and peer.workload.id != server.workload.id:
            backends += [backend for backend in _open_backends(platform, peer) if is_named(peer, backend)]
    return [platform.relay.endpoint(backend.address, backend.port) for backend in backends]


def _open_backends(platform: Deployed, server: Server) -> list[ServiceBackend]:
    """Its ready pods, unless its label keeps sim out."""
    labelled = (platform.view.controller(server.workload), *platform.view.pods(server.workload))
    return [] if NEVER in map(label_of, labelled) else platform.replication.ready(server)
