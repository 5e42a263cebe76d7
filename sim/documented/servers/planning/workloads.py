"""The pod that each server of a plan runs in, and the Kubernetes workload that owns it."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import NamedTuple

from sim.documented.servers.kinds import KINDS
from sim.topology.plan.model import ServerSpec


class OwnedPod(NamedTuple):
    name: str
    owner_kind: str
    owner: str


def owned_pods(servers: Iterable[ServerSpec]) -> Mapping[str, OwnedPod]:
    """Server name → its pod. A sidecar is in the pod of its main container."""
    by_name = {server.name: server for server in servers}
    mains = {name: by_name[server.pod] for name, server in by_name.items()}
    return {name: OwnedPod(main.hostname, KINDS[main.kind].workload, main.app) for name, main in mains.items()}
