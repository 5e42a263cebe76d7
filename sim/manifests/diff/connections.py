"""The connections that a change of manifests opens or closes, decided by the policies of both versions."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import cache

from sim.manifests.policies.implied_pods import is_implied
from sim.manifests.policies.loading import PolicyManifests
from sim.policies.address_ranges import address_ranges, outside_address
from sim.policies.matching import Resolved, resolve
from sim.policies.objects import NetworkPolicy, PolicyCluster, Protocol
from sim.policies.table import asked_ports
from sim.policies.verdict import Oracle

_Port = tuple[Protocol, int]


@dataclass(frozen=True, slots=True, order=True)
class PolicyConnection:
    """A connection that policies allow or block.

    ``source`` and ``destination`` are workloads, pods or addresses. ``port`` may stand for all undeclared ones.
    """

    destination: str
    port: str
    source: str


@dataclass(frozen=True, slots=True)
class ConnectionChanges:
    """The connections that a change opens and closes. ``places`` are all that were compared, changed or not."""

    opened: tuple[PolicyConnection, ...]
    closed: tuple[PolicyConnection, ...]
    places: tuple[str, ...]


def connection_changes(old: PolicyManifests, new: PolicyManifests) -> ConnectionChanges:
    """Compare every pair of workloads and address ranges. A workload that a version lacks is unreachable in it."""
    clusters = [_with_placeholders(old.cluster, new.cluster), _with_placeholders(new.cluster, old.cluster)]
    both = PolicyCluster(
        pods=tuple(pod for cluster in clusters for pod in cluster.pods),
        policies=tuple(policy for cluster in clusters for policy in cluster.policies),
        node_addresses=new.cluster.node_addresses,
    )
    outside = outside_address(both)
    addresses = {block.address: block.name for block in address_ranges(both)} | {outside: f"outside ({outside})"}
    workloads = _workload_of(old) | _workload_of(new)
    resolved = [resolve(cluster) for cluster in clusters]
    places = [_pod_names(cluster) | set(addresses) for cluster in clusters]
    touched = {workloads.get(pod, pod) for pod in _differing(clusters)}
    affected = {pod for pod in places[0] | places[1] if workloads.get(pod, pod) in touched}
    ports = cache(lambda place: _ports(place, resolved, places))
    before, after = (
        _allowed_connections(Oracle(policies), _names(policies.cluster, addresses, workloads), ports, affected)
        for policies in resolved
    )
    alone = _single(clusters[0], workloads) ^ _single(clusters[1], workloads)
    possible = {
        connection
        for connection in before ^ after
        if connection.source != connection.destination or connection.source not in alone
    }
    opened = tuple(sorted(possible & after))
    closed = tuple(sorted(possible & before))
    compared = {workloads.get(place, addresses.get(place, place)) for place in places[0] | places[1]}
    return ConnectionChanges(opened, closed, tuple(sorted(compared)))


def _pod_names(cluster: PolicyCluster) -> set[str]:
    return {pod.full_name for pod in cluster.pods}


def _policies_without_source(cluster: PolicyCluster) -> set[NetworkPolicy]:
    return {replace(policy, source="") for policy in cluster.policies}


def _differing(clusters: Sequence[PolicyCluster]) -> set[str]:
    """The pods that differ, or that a policy selects which differs: other pairs cannot have changed."""
    changed = _policies_without_source(clusters[0]) ^ _policies_without_source(clusters[1])
    described = []
    for cluster in clusters:
        labels = {namespace.name: namespace.labels for namespace in cluster.namespaces}
        described.append(
            {
                pod.full_name: (pod.labels, pod.ports, pod.host_network, labels.get(pod.namespace))
                for pod in cluster.pods
            }
        )
    different = {pod for pod in described[0] | described[1] if described[0].get(pod) != described[1].get(pod)}
    selected: set[str] = set()
    for policy in changed:
        selected.update(pod.full_name for cluster in clusters for pod in cluster.pods if policy.selects(pod))
    return different | selected


def _ports(place: str, resolved: Sequence[Resolved], places: Sequence[Collection[str]]) -> dict[_Port, str]:
    """The ports to compare on ``place``, with the names that they are shown by."""
    asked = {
        port
        for policies, known in zip(resolved, places, strict=True)
        if place in known
        for port in asked_ports(policies, place)
    }
    return {
        (port.protocol, port.port): str(port) if port.declared else f"other {port.protocol} ports"
        for port in sorted(asked, key=lambda port: port.declared)
    }


def _with_placeholders(cluster: PolicyCluster, other: PolicyCluster) -> PolicyCluster:
    """Returns ``cluster`` with the pods that only the policies of ``other`` mention.

    They exist elsewhere, in both versions.
    """
    known = {pod.full_name for pod in cluster.pods}
    missing = [pod for pod in other.pods if is_implied(pod) and pod.full_name not in known]
    present = {namespace.name for namespace in cluster.namespaces}
    used = {pod.namespace for pod in missing} - present
    namespaces = [namespace for namespace in other.namespaces if namespace.name in used]
    return replace(cluster, namespaces=(*cluster.namespaces, *namespaces), pods=(*cluster.pods, *missing))


def _workload_of(manifests: PolicyManifests) -> dict[str, str]:
    """Pod → its workload, both with their namespace."""
    return {
        pod.full_name: f"{workload.namespace}/{workload.name}"
        for workload in manifests.workloads
        for pod in workload.pods
    }


def _single(cluster: PolicyCluster, workloads: Mapping[str, str]) -> set[str]:
    """The workloads with one pod, which has no other of its kind to connect to."""
    counted = Counter(workloads.get(pod.full_name, pod.full_name) for pod in cluster.pods)
    return {workload for workload, pods in counted.items() if pods == 1}


def _names(cluster: PolicyCluster, addresses: Mapping[str, str], workloads: Mapping[str, str]) -> dict[str, str]:
    """Pods and addresses, with the names that they are shown by."""
    return {pod.full_name: workloads.get(pod.full_name, pod.full_name) for pod in cluster.pods} | dict(addresses)


def _allowed_connections(
    oracle: Oracle, names: Mapping[str, str], ports: Callable[[str], Mapping[_Port, str]], affected: Collection[str]
) -> set[PolicyConnection]:
    """The connections that are allowed from or to the ``affected`` pods."""
    reached = [place for place in names if place in affected]
    allowed = set()
    for source, name in names.items():
        for destination in names if source in affected else reached:
            if source == destination or not oracle.connected(source, destination):
                continue
            for (protocol, number), port in ports(destination).items():
                if oracle.decide(source, destination, protocol, number).allowed:
                    allowed.add(PolicyConnection(names[destination], port, name))
    return allowed
