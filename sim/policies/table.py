"""The table of allowed connections: for each pair of pods, address blocks and the outside world, port by port.

The ports of a destination are those it declares, those that policies allow on it, and one that is mentioned nowhere,
which reveals rules that allow too much.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any

from sim.policies.address_ranges import OUTSIDE, AddressRange, address_ranges, outside_address
from sim.policies.matching import ALL_PORTS, Resolved, parsed_address, resolve
from sim.policies.objects import Direction, NetworkPolicy, Pod, PolicyCluster, Protocol
from sim.policies.verdict import ConnectionResult, DirectionResult, Oracle

_UNDECLARED_PORT = 61_234


@dataclass(frozen=True, slots=True, order=True)
class TablePort:
    """``declared``: the pod declares the port, or a policy names it for that pod."""

    protocol: Protocol
    port: int
    declared: bool

    def __str__(self) -> str:
        return f"{self.protocol} {self.port}" if self.declared else f"{self.protocol} {self.port} (undeclared)"


@dataclass(frozen=True, slots=True)
class PolicyEdge:
    """``source`` and ``destination`` are a pod's full name, an address range's name or the outside address."""

    source: str
    destination: str
    asked: TablePort
    decision: ConnectionResult


@dataclass(frozen=True, slots=True)
class Table:
    cluster: PolicyCluster
    places: tuple[str, ...]
    edges: tuple[PolicyEdge, ...]
    ranges: tuple[AddressRange, ...] = ()
    outside: str = OUTSIDE


def expected_table(cluster: PolicyCluster) -> Table:
    """The table for ``cluster``. It has no edge between two addresses outside the cluster, where no policy applies."""
    resolved = resolve(cluster)
    oracle = Oracle(resolved)
    ranges, outside = address_ranges(cluster), outside_address(cluster)
    pods = [pod.full_name for pod in cluster.pods]
    addresses = {each.name: each.address for each in ranges} | {outside: outside}
    places = (*pods, *addresses)
    spoken = {place: addresses.get(place, place) for place in places}
    asked = {place: asked_ports(resolved, spoken[place]) for place in places}
    edges = tuple(
        PolicyEdge(
            source, destination, port, oracle.decide(spoken[source], spoken[destination], port.protocol, port.port)
        )
        for source in places
        for destination in (pods if source in addresses else places)
        if source != destination
        for port in asked[destination]
    )
    return Table(cluster, places, edges, ranges, outside)


def asked_ports(resolved: Resolved, place: str) -> tuple[TablePort, ...]:
    """The ports to check on a pod (by its full name) or an address, sorted.

    The undeclared port is included for each protocol in use there, and always for TCP.
    """
    index = next((i for i, pod in enumerate(resolved.cluster.pods) if pod.full_name == place), None)
    pod = None if index is None else resolved.cluster.pods[index]
    known = {(port.protocol, port.port) for port in pod.ports} if pod is not None else set()
    known |= set(_named_by_policies(resolved, index, pod, place))
    protocols = {protocol for protocol, _ in known} | {Protocol.TCP}
    undeclared = next(port for port in range(_UNDECLARED_PORT, 0, -1) if all(port != other for _, other in known))
    declared = [TablePort(protocol, port, declared=True) for protocol, port in known]
    return tuple(
        sorted(declared, key=lambda asked: (asked.port, asked.protocol))
        + [TablePort(protocol, undeclared, declared=False) for protocol in Protocol if protocol in protocols]
    )


def _named_by_policies(
    resolved: Resolved, index: int | None, pod: Pod | None, place: str
) -> Iterator[tuple[Protocol, int]]:
    """The first and last port of each range that a rule allows on this pod, in its own ingress or in others' egress."""
    address = parsed_address(place if pod is None else pod.addresses[0]) if pod is None or pod.addresses else None
    for (subject, direction), side in resolved.sides.items():
        if (subject == index) is (direction is Direction.EGRESS):
            continue
        for rule in side.rules:
            if direction is Direction.EGRESS and not rule.matches_peer(index, address):
                continue
            for protocol in {port.protocol for port in rule.ports}:
                spans = (span for span in rule.spans(protocol, pod) if span != ALL_PORTS)
                yield from ((protocol, port) for span in spans for port in span)


def table_document(table: Table) -> dict[str, Any]:
    """The table as a JSON document."""
    cluster = table.cluster
    return {
        "schema": 1,
        "namespaces": [{"name": each.name, "labels": dict(each.labels)} for each in cluster.namespaces],
        "pods": [_pod_document(pod) for pod in cluster.pods],
        "policies": [_policy_document(policy, cluster) for policy in cluster.policies],
        "ranges": [{"name": e.name, "cidrs": list(e.cidrs), "address": e.address} for e in table.ranges],
        "outside": table.outside,
        "edges": [_edge_document(edge) for edge in table.edges],
    }


def _policy_document(policy: NetworkPolicy, cluster: PolicyCluster) -> dict[str, Any]:
    """A policy with each rule as text, in the order in which ``edges`` refer to them by index."""
    return {
        "name": policy.full_name,
        "selects": [pod.full_name for pod in cluster.pods if policy.selects(pod)],
        "rules": {str(direction): list(map(str, policy.rules(direction))) for direction in policy.policy_types},
        "source": policy.source,
        "added": policy.added,
    }


def _pod_document(pod: Pod) -> dict[str, Any]:
    return {
        "name": pod.full_name,
        "labels": dict(pod.labels),
        "addresses": list(pod.addresses),
        "ports": [{"port": port.port, "protocol": str(port.protocol), "name": port.name} for port in pod.ports],
        "host_network": pod.host_network,
    }


def _edge_document(edge: PolicyEdge) -> dict[str, Any]:
    decision = edge.decision
    return {
        "source": edge.source,
        "destination": edge.destination,
        "protocol": str(edge.asked.protocol),
        "port": edge.asked.port,
        "declared": edge.asked.declared,
        "allowed": decision.allowed,
        "denied": [str(direction) for direction in decision.denied],
        "egress": _ruling_document(decision.egress),
        "ingress": _ruling_document(decision.ingress),
    }


def _ruling_document(ruling: DirectionResult) -> dict[str, Any]:
    rule = None if ruling.rule is None else {"policy": ruling.rule.policy, "index": ruling.rule.index}
    return {"allowed": ruling.allowed, "rule": rule, "isolated_by": list(ruling.isolated_by)}
