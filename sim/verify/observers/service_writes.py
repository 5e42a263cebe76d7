"""Writes to a replicated server through each Service that the applications name for it."""

from __future__ import annotations

import secrets
from collections.abc import Sequence
from contextlib import closing, suppress
from dataclasses import dataclass
from typing import Any

from sim.errors import SimError
from sim.history import Outcome
from sim.manifests.discover.clusters import Written, writers_to
from sim.manifests.discover.model import Server
from sim.servers.endpoint import Endpoint
from sim.servers.login import Login
from sim.support.waiting import poll
from sim.verify.cluster.deployed import Deployed
from sim.verify.cluster.recorder import Recorder
from sim.verify.events import operations as ops
from sim.verify.observers.ledgers import access_to, open_ledger

_LEDGER = "service"
_CONNECTIONS = 20
"""With one replica among two pods, all miss it once in a million runs."""
_FOLLOWS_S = 30.0
"""How long a controller gets to move a Service to the new primary."""


@dataclass(frozen=True, slots=True)
class _Endpoints:
    primaries: list[str]
    replicas: list[str]


def try_services(platform: Deployed, recorder: Recorder, server: Server) -> list[Written]:
    """Before any fault. Returns those that lead only to the primary. One that leads only to replicas is for reading."""
    found = [(each, _endpoints(platform, server, each)) for each in writers_to(server, platform.inventory)]
    right = [each for each, pods in found if pods.primaries and not pods.replicas]
    for written, pods in found:
        for_writing = written if written in right else written.without_clients_of(right)
        if pods.primaries and for_writing.hosts:
            _record(platform, recorder, server, for_writing, pods)
    return right


def follow_failover(platform: Deployed, recorder: Recorder, server: Server, right: Sequence[Written]) -> list[Written]:
    """Returns those that still lead only to the primary."""

    def look() -> list[_Endpoints]:
        return [_endpoints(platform, server, each) for each in right]

    def have_followed(found: Sequence[_Endpoints]) -> bool:
        return not any(each.replicas for each in found)

    found = poll(look, recorder.clock, deadline_s=_FOLLOWS_S, satisfied=have_followed, poll_s=1.0)
    for written, pods in zip(right, found, strict=True):
        if pods.replicas:
            _record(platform, recorder, server, written, pods)
    return [written for written, pods in zip(right, found, strict=True) if not pods.replicas]


def _endpoints(platform: Deployed, server: Server, written: Written) -> _Endpoints:
    roles = platform.replication.roles(server)
    pods = [each.pod for each in platform.view.backends(written.service, written.port)]
    if written.service.id.created_in not in {each.workload.namespace for each in platform.replication.members(server)}:
        pods = []
    return _Endpoints(*([pod for pod in pods if roles.get(pod) is wanted] for wanted in (False, True)))


def _record(platform: Deployed, recorder: Recorder, server: Server, written: Written, pods: _Endpoints) -> None:
    """In the user's cluster the pods' roles have to do: an administrator's write to a replica would stay there."""
    recorder.record(
        ops.WRITTEN_THROUGH,
        str(written.service.id),
        Outcome.OK,
        server=str(server.workload.id),
        clients=written.clients,
        primaries=pods.primaries,
        replicas=pods.replicas,
        **(_write(platform, server, written) if platform.cluster.capabilities.may_change_workloads else {}),
    )


def _write(platform: Deployed, server: Server, written: Written) -> dict[str, Any]:
    """Each on a new connection. ``astray``: acknowledged, but not by the primary."""
    address, backends = platform.view.address_of(written.service), platform.view.backends(written.service, written.port)
    results = []
    for turn in range(_CONNECTIONS if backends else 0):
        backend = backends[turn % len(backends)]
        to = platform.relay.endpoint(*((address, written.port.number) if address else (backend.address, backend.port)))

        def route(endpoint: Endpoint = to) -> Endpoint:
            return endpoint

        login = Login(written.service.id.name, route, server.credentials, platform.recorder.clock)
        with closing(access_to(server).open(login, _LEDGER)) as store:
            results.append(store.write(secrets.token_hex(8)))
    acknowledged, astray = {each.id for each in results if each.outcome is Outcome.OK}, set[str]()
    with suppress(SimError), closing(open_ledger(platform, server, _LEDGER)) as store:
        astray = acknowledged - store.inventory().keys()
        store.clear()
    refused = [each.message for each in results if each.outcome is Outcome.FAILED]
    counts = {"sent": len(results), "acknowledged": len(acknowledged), "refused": len(refused), "astray": len(astray)}
    return {**counts, "message": next(iter(refused), "")}
