"""Writes to a replicated server through each Service that the applications name for it."""

from __future__ import annotations

import re
import secrets
from collections.abc import Collection, Sequence
from contextlib import closing, suppress
from dataclasses import dataclass, replace

from sim.errors import SimError
from sim.history import Outcome, only
from sim.manifests.discover.clusters import Written, writers_to
from sim.manifests.discover.model import Server, Workload
from sim.servers.discovered.login import Login
from sim.servers.endpoint import Endpoint
from sim.servers.protocols.messaging_protocol import OperationResult
from sim.support.waiting import poll
from sim.verify.cluster.deployed import Deployed
from sim.verify.cluster.recorder import Recorder
from sim.verify.events import operations as ops
from sim.verify.events.servers import WriteCounts, WrittenThrough
from sim.verify.observers.servers.ledgers import access_to, open_ledger

_LEDGER = "service"
_ADDRESS = re.compile(r"\d+(?:\.\d+){3}")
_CONNECTIONS = 20
"""With one replica among two pods, all miss it once in a million runs."""
_SERVICE_UPDATE_TIMEOUT_S = 30.0
"""How long a controller gets to move a Service to the new primary."""


@dataclass(frozen=True, slots=True)
class _Endpoints:
    primaries: list[str]
    replicas: list[str]


def try_services(platform: Deployed, recorder: Recorder, server: Server) -> list[Written]:
    """Records where each Service for writes leads before any fault. Returns those that lead only to the primary.

    One that leads only to replicas is for reading, unless an operator has one for writes that nobody names.
    """
    services = [(written, _endpoints(platform, server, written)) for written in writers_to(server, platform.inventory)]
    to_primary = [written for written, pods in services if pods.primaries and not pods.replicas]
    for written, pods in services:
        for_writing = written if written in to_primary else written.without_clients_of(to_primary)
        if (pods.primaries or (pods.replicas and server.has_write_service)) and for_writing.hosts:
            _record_service(platform, recorder, server, for_writing, pods)
    return to_primary


def try_services_of_rejected_writes(
    platform: Deployed, recorder: Recorder, server: Server, primaries_so_far: Collection[str]
) -> None:
    """Records each Service that seems to be for reading, but whose clients' writes are rejected in a replica's log.

    A client that also names the primary may have met a pod while its role changed, so that pod's log does not count.
    """
    all_named = writers_to(server, platform.inventory, with_readers=True)
    services = [(written, _endpoints(platform, server, written)) for written in all_named]
    to_primary = [written for written, pods in services if pods.primaries and not pods.replicas]
    all_pods = [backend.pod for backend in platform.replication.ready(server)]
    recorded = {observation.target for observation in only(recorder.history, ops.WRITTEN_THROUGH)}
    for written, pods in services:
        if str(written.service.id) in recorded or not pods.replicas:
            continue
        for host in written.hosts:
            knows_the_primary = host not in written.without_clients_of(to_primary).hosts
            asked = [pod for pod in all_pods if not (knows_the_primary and pod in primaries_so_far)]
            if rejection := _rejected_write(platform, server, asked, host.workload):
                _record_service(platform, recorder, server, replace(written, hosts=(host,)), pods, log=rejection)
                break


def _rejected_write(platform: Deployed, server: Server, pods: Sequence[str], client: Workload) -> str:
    """The server's words, from a line of its log that has the address of one of the client's pods; else empty."""
    pattern = server.store.clustering.rejected_write
    addresses = {pod["status"].get("podIP") for pod in platform.view.pods(client)}
    for pod in pods if pattern else ():
        for line in platform.log_lines(server.workload, pod, server.container.name, previous=False):
            if (rejection := re.search(pattern, line)) and addresses.intersection(_ADDRESS.findall(line)):
                return rejection[0]
    return ""


def follow_failover(
    platform: Deployed, recorder: Recorder, server: Server, services: Sequence[Written]
) -> list[Written]:
    """Waits until the Services lead to no replica, and records those that still do. Returns the others."""

    def look() -> list[_Endpoints]:
        return [_endpoints(platform, server, written) for written in services]

    def have_followed(endpoints: Sequence[_Endpoints]) -> bool:
        return not any(pods.replicas for pods in endpoints)

    endpoints = poll(look, recorder.clock, deadline_s=_SERVICE_UPDATE_TIMEOUT_S, satisfied=have_followed, poll_s=1.0)
    for written, pods in zip(services, endpoints, strict=True):
        if pods.replicas:
            _record_service(platform, recorder, server, written, pods)
    return [written for written, pods in zip(services, endpoints, strict=True) if not pods.replicas]


def _endpoints(platform: Deployed, server: Server, written: Written) -> _Endpoints:
    """The pods behind a Service, by their role."""
    roles = platform.replication.roles(server)
    pods = [backend.pod for backend in platform.view.backends(written.service, written.port)]
    if written.service.id.created_in not in {
        member.workload.namespace for member in platform.replication.members(server)
    }:
        pods = []
    return _Endpoints(
        primaries=[pod for pod in pods if roles.get(pod) is False],
        replicas=[pod for pod in pods if roles.get(pod) is True],
    )


def _record_service(
    platform: Deployed, recorder: Recorder, server: Server, written: Written, pods: _Endpoints, *, log: str = ""
) -> None:
    """Records where a Service leads, and on sim's own cluster what becomes of writes through it.

    In the user's cluster the pods' roles have to do: an administrator's write to a replica would stay there.
    """
    may_write = platform.cluster.capabilities.may_change_workloads
    recorder.record(
        WrittenThrough(
            target=str(written.service.id),
            outcome=Outcome.OK,
            server=str(server.workload.id),
            clients=tuple(written.clients),
            primaries=tuple(pods.primaries),
            replicas=tuple(pods.replicas),
            log=log,
            writes=_count_writes(platform, server, written) if may_write else None,
        )
    )


def _count_writes(platform: Deployed, server: Server, written: Written) -> WriteCounts:
    """Writes through the Service, and counts the outcomes."""
    results = _write_on_new_connections(platform, server, written)
    acknowledged = {result.id for result in results if result.outcome is Outcome.OK}
    astray: set[str] = set()
    with suppress(SimError), closing(open_ledger(platform, server, _LEDGER)) as store:
        astray = acknowledged - store.inventory().keys()
        store.clear()
    refused = [result.message for result in results if result.outcome is Outcome.FAILED]
    return WriteCounts(
        sent=len(results),
        acknowledged=len(acknowledged),
        refused=len(refused),
        astray=len(astray),
        message=refused[0] if refused else "",
    )


def _write_on_new_connections(platform: Deployed, server: Server, written: Written) -> list[OperationResult]:
    """One write on each connection. Those to a headless Service go to its pods in turn."""
    address = platform.view.address_of(written.service)
    backends = platform.view.backends(written.service, written.port)
    if not backends:
        return []
    results = []
    for turn in range(_CONNECTIONS):
        if address:
            destination = platform.relay.endpoint(address, written.port.number)
        else:
            backend = backends[turn % len(backends)]
            destination = platform.relay.endpoint(backend.address, backend.port)

        def route(endpoint: Endpoint = destination) -> Endpoint:
            return endpoint

        login = Login(written.service.id.name, route, server.credentials, platform.recorder.clock)
        with closing(access_to(server).open(login, _LEDGER)) as store:
            results.append(store.write(secrets.token_hex(8)))
    return results
