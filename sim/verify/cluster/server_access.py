"""The way from sim to a user's server: through its Service, or to the pod that takes its writes."""

from __future__ import annotations

import itertools

from sim.backends.kubernetes.resources import name_of
from sim.errors import Unreachable
from sim.manifests.discover.model import Server, Service, ServicePort
from sim.servers.endpoint import Endpoint
from sim.servers.login import Login, Route
from sim.support.waiting import poll
from sim.verify.cluster.deployed import Deployed
from sim.verify.cluster.view import Backend, controller_of

_NO_BACKEND_S = 0.2
"""For how long a connection waits for an endpoint: writers would otherwise spin while a server is down."""


def backends_of(platform: Deployed, server: Server) -> list[Backend]:
    """The pods that take its writes now: its primary, or those to which its Service leads, or those that are ready."""
    if (primary := platform.replication.primary(server)) is not None:
        return primary
    if leading := _service_of(server):
        pods = set(map(name_of, platform.view.pods(server.workload)))
        found = [each for each in platform.view.backends(*leading) if each.pod in pods]
    else:
        found = platform.replication.ready(server)
    # None of them says that it is a replica. They may be shards, or replicas that are not set read-only.
    ledger, is_stateful = server.store.ledger, controller_of(server.workload)[0] == "StatefulSet"
    has_one_writer = is_stateful and ledger and ledger.access.is_replica
    return [each for each in found if each.pod.endswith("-0")] if has_one_writer else found


def _service_of(server: Server) -> tuple[Service, ServicePort] | None:
    ports = ((service, port) for service in server.services for port in service.ports if not service.headless)
    return next((each for each in ports if each[1].target_in(server.workload) == server.port), None)


def route_to(platform: Deployed, server: Server, pod: str = "", *, direct: bool = False) -> Route:
    """First to the first backend, which is the one that drills hit, and then through the Service; or only to ``pod``.

    ``direct``: from this process, so that no port-forward slows it.
    """
    turns, leading = itertools.count(), _service_of(server)

    def route() -> Endpoint:
        found = poll(
            lambda: [each for each in backends_of(platform, server) if pod in {"", each.pod}],
            platform.recorder.clock,
            deadline_s=_NO_BACKEND_S,
        )
        if not found:
            raise Unreachable(f"{server.workload.name} has no ready pod that accepts writes.")
        turn = next(turns)
        backend = found[turn % len(found)]
        if direct and (endpoint := platform.cluster.endpoint(backend.address, backend.port)):
            return endpoint
        if turn and leading and found == platform.view.backends(*leading):
            return platform.relay.endpoint(platform.view.address_of(leading[0]), leading[1].number)
        return platform.relay.endpoint(backend.address, backend.port)

    return route


def login_to(platform: Deployed, server: Server, pod: str = "", *, direct: bool = False) -> Login:
    """A rate, which is measured ``direct``, does not depend on whether step 5 has read the user's queues."""
    route = route_to(platform, server, pod, direct=direct)
    queue_type = "" if direct else platform.replication.queue_types.get(server.workload.id, "")
    return Login(server.workload.name, route, server.credentials, platform.recorder.clock, queue_type)
