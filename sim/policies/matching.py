"""Resolves policies against a cluster once: finds the pods and addresses that each rule selects.

Both the decision on a connection (``verdict``) and the enforcement (``nftables``) use the result.
"""

from __future__ import annotations

import functools
import ipaddress
from collections.abc import Sequence
from dataclasses import dataclass

from sim.policies.label_index import LabelIndex
from sim.policies.objects import (
    EVERYTHING,
    Direction,
    IPBlock,
    Namespace,
    Peer,
    Pod,
    PolicyCluster,
    PortRule,
    Protocol,
    RuleRef,
)

Address = ipaddress.IPv4Address | ipaddress.IPv6Address
Network = ipaddress.IPv4Network | ipaddress.IPv6Network
Span = tuple[int, int]  # first and last port, inclusive

ALL_PORTS: Span = (0, 65535)


@dataclass(frozen=True, slots=True)
class Block:
    """A parsed IPBlock."""

    network: Network
    excluded: tuple[Network, ...]

    def __contains__(self, address: Address) -> bool:
        return address in self.network and not any(address in network for network in self.excluded)


@dataclass(frozen=True, slots=True)
class ResolvedPeer:
    """``pods`` are indices into ``PolicyCluster.pods``; a peer with an IP block has a ``block`` instead."""

    peer: Peer
    pods: frozenset[int]
    block: Block | None = None

    def matches(self, pod: int | None, address: Address | None) -> bool:
        """``pod`` is None for anything that is not a pod of the cluster; ``address`` is None if unknown."""
        if self.block is not None:
            return address is not None and address in self.block
        return pod is not None and pod in self.pods


@dataclass(frozen=True, slots=True)
class ResolvedRule:
    """Without ``peers`` the rule allows every address, without ``ports`` every port of every protocol."""

    ref: RuleRef
    peers: tuple[ResolvedPeer, ...]
    ports: tuple[PortRule, ...]

    def matches_peer(self, pod: int | None, address: Address | None) -> bool:
        return not self.peers or any(peer.matches(pod, address) for peer in self.peers)

    def spans(self, protocol: Protocol, destination: Pod | None) -> tuple[Span, ...]:
        """The ports of ``protocol`` that the rule allows on ``destination``, which is None outside the cluster."""
        if not self.ports:
            return (ALL_PORTS,)
        return tuple(span for port in self.ports if port.protocol is protocol for span in port_spans(port, destination))


@dataclass(frozen=True, slots=True)
class PodIsolation:
    """The policies that isolate a pod in one direction, and their rules. Traffic is allowed if any rule allows it."""

    isolated_by: tuple[str, ...]  # full names of the policies, at least one
    rules: tuple[ResolvedRule, ...]


@dataclass(frozen=True, slots=True)
class Resolved:
    """``sides`` has an entry for a pod's index and a direction only if the pod is isolated in that direction."""

    cluster: PolicyCluster
    sides: dict[tuple[int, Direction], PodIsolation]


def port_spans(port: PortRule, destination: Pod | None) -> tuple[Span, ...]:
    """The port numbers of a rule on ``destination``. A name is looked up in that pod's ports of the same protocol."""
    match port.port:
        case None:
            return (ALL_PORTS,)
        case int(number):
            return ((number, number if port.end_port is None else port.end_port),)
        case name:
            declared = () if destination is None or destination.host_network else destination.ports
            numbers = {own.port for own in declared if own.name == name and own.protocol is port.protocol}
            return tuple((number, number) for number in sorted(numbers))


def resolve(cluster: PolicyCluster) -> Resolved:
    resolver = _Resolver(cluster)
    by_policy = {
        (number, direction): resolver.rules(number, direction)
        for number in range(len(cluster.policies))
        for direction in cluster.policies[number].policy_types
    }
    sides: dict[tuple[int, Direction], PodIsolation] = {}
    selected_by: list[list[int]] = [[] for _ in cluster.pods]
    for number, policy in enumerate(cluster.policies):
        for index in resolver.pods.select(policy.namespace, policy.pod_selector):
            selected_by[index].append(number)
    for index, selecting in enumerate(selected_by):
        for direction in Direction:
            found = [number for number in selecting if direction in cluster.policies[number].policy_types]
            if found:
                sides[index, direction] = PodIsolation(
                    tuple(cluster.policies[number].full_name for number in found),
                    tuple(rule for number in found for rule in by_policy[number, direction]),
                )
    return Resolved(cluster, sides)


class _Resolver:
    """Resolves each distinct peer only once, because many rules repeat the same peers."""

    def __init__(self, cluster: PolicyCluster) -> None:
        self._cluster = cluster
        self._namespaces = {namespace.name: namespace for namespace in cluster.namespaces}
        self._peers: dict[tuple[str, Peer], ResolvedPeer] = {}
        numbered = enumerate(cluster.pods)
        self.pods = LabelIndex((pod.namespace, pod.labels, index) for index, pod in numbered if not pod.host_network)

    def rules(self, number: int, direction: Direction) -> tuple[ResolvedRule, ...]:
        policy = self._cluster.policies[number]
        return tuple(
            ResolvedRule(
                RuleRef(policy.full_name, direction, index),
                tuple(self._peer(policy.namespace, peer) for peer in rule.peers),
                rule.ports,
            )
            for index, rule in enumerate(policy.rules(direction))
        )

    def _peer(self, namespace: str, peer: Peer) -> ResolvedPeer:
        # Only a peer without a namespace selector depends on the policy's own namespace.
        key = (namespace if peer.namespace_selector is None else "", peer)
        if key not in self._peers:
            self._peers[key] = self._looked_up(namespace, peer)
        return self._peers[key]

    def _looked_up(self, namespace: str, peer: Peer) -> ResolvedPeer:
        if peer.ip_block is not None:
            return ResolvedPeer(peer, frozenset(), parsed_block(peer.ip_block))
        names = self._selected_namespaces(namespace, peer)
        pods = frozenset(index for name in names for index in self.pods.select(name, peer.pod_selector or EVERYTHING))
        return ResolvedPeer(peer, pods)

    def _selected_namespaces(self, namespace: str, peer: Peer) -> frozenset[str]:
        if peer.namespace_selector is None:
            return frozenset({namespace})
        selector = peer.namespace_selector
        names = {pod.namespace for pod in self._cluster.pods}
        return frozenset(name for name in names if selector.matches(self._namespace(name).labels))

    def _namespace(self, name: str) -> Namespace:
        """The namespace; one that is missing in the manifests gets the name label that the API server would add."""
        return self._namespaces.get(name) or Namespace.named(name)


@functools.lru_cache(maxsize=4096)
def parsed_block(block: IPBlock) -> Block:
    """Parse an IPBlock. Bits beyond the mask are ignored, as by the API server."""
    return Block(
        ipaddress.ip_network(block.cidr, strict=False),
        tuple(ipaddress.ip_network(cidr, strict=False) for cidr in block.excluded),
    )


@functools.lru_cache(maxsize=16384)
def parsed_address(address: str) -> Address:
    return ipaddress.ip_address(address)


def common_address(own: Sequence[Address], other: Sequence[Address]) -> Address | None:
    """The address of ``own`` that a peer with ``other`` connects to: of a common IP family, otherwise the first."""
    versions = {address.version for address in other}
    return next((address for address in own if address.version in versions), own[0] if own else None)
