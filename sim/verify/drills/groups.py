"""Splits the workloads into drill groups: a fault in one group cannot be seen in another."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass

from sim.errors import RigError
from sim.manifests.discover.connections.dependencies import dependencies
from sim.manifests.discover.supplied import is_supplied
from sim.support.object_id import ObjectId
from sim.support.wording import some
from sim.verify.cluster.deployed import Deployed
from sim.verify.observers.clients import needs_of
from sim.verify.observers.sockets import Socket, list_sockets, peers_since

Members = frozenset[ObjectId]


@dataclass(frozen=True, slots=True)
class Grouping:
    """The groups that the manifests predict, and the sockets from before sim's first requests and journeys."""

    platform: Deployed
    predicted: Sequence[Members]
    sockets: Collection[Socket] = ()

    @classmethod
    def as_one(cls, platform: Deployed) -> Grouping:
        return cls(platform, [_all_of(platform)])

    @classmethod
    def predict(cls, platform: Deployed) -> Grouping:
        predicted = connected_groups(platform.provided, _links_in_manifests(platform)) if _may_split(platform) else ()
        if len(predicted) > 1:
            with suppress(RigError):  # without evidence, all may depend on each other
                return cls(platform, predicted, list_sockets(platform))
        return cls.as_one(platform)

    def observed(self, journey_paths: Iterable[Collection[ObjectId]]) -> Sequence[Members]:
        """The predicted groups, joined wherever a journey or a connection has led from one to another."""
        if len(self.predicted) > 1:
            with suppress(RigError):
                peers = peers_since(self.platform, self.sockets)
                return connected_groups(self.platform.provided, [*self.predicted, *journey_paths, *peers])
        return [_all_of(self.platform)]


def group_name(members: Members) -> str:
    """Names a group after its namespaces."""
    return some(sorted({member.created_in for member in members if not is_supplied(member)}), most=1)


def _all_of(platform: Deployed) -> Members:
    return frozenset(platform.provided)


def _may_split(platform: Deployed) -> bool:
    """Whether groups may be drilled apart: only on sim's own nodes.

    An operator reacts to any cordon, and its webhook may stand before any new pod.
    """
    has_webhooks = any(applied.kind.endswith("WebhookConfiguration") for applied in platform.applied)
    return platform.cluster.capabilities.controls_nodes and not platform.operators and not has_webhooks


def _links_in_manifests(platform: Deployed) -> Iterator[Collection[ObjectId]]:
    """Workloads of one namespace belong together, since images often have their neighbours' names as defaults."""
    by_namespace: dict[str, list[ObjectId]] = defaultdict(list)
    for workload_id in platform.provided:
        if not is_supplied(workload_id):
            by_namespace[workload_id.created_in].append(workload_id)
    yield from by_namespace.values()
    for client, needed in (*dependencies(platform.inventory).items(), *needs_of(platform).items()):
        yield {client, *needed}


def connected_groups(workloads: Iterable[ObjectId], links: Iterable[Collection[ObjectId]]) -> list[Members]:
    """The smallest groups that no link leaves."""
    group_of = {workload_id: frozenset({workload_id}) for workload_id in workloads}
    for link in links:
        groups = {group_of[member] for member in link if member in group_of}
        if len(groups) > 1:
            merged = frozenset[ObjectId]().union(*groups)
            group_of |= dict.fromkeys(merged, merged)
    # A supplied server without a client gets no drill.
    return sorted((group for group in set(group_of.values()) if not all(map(is_supplied, group))), key=min)
