"""Generates the nftables table that enforces the policies in a pod's network namespace, replaced in one transaction.

Only the table ``inet sim_policy`` is changed: the engine's NAT rules and the tables of injected faults in the same
namespace stay as they are. Each rule counts its packets, and its comment names the policy and the rule; ``counters``
reads them.

Order of the rules in an isolated direction: accept loopback, drop invalid packets, accept established connections,
accept packets from the node (ingress only), the policies' rules, drop the rest. A pod with a loopback address stands
for a server that the container engine provides inside every network namespace through NAT (its DNS). Packets to it are
checked by their original destination, before loopback is accepted.

Audited policies accept where others drop, and keep a set of who would have been denied what, with a counter for each.
"""

from __future__ import annotations

import hashlib
import ipaddress
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field
from enum import Enum

from sim.policies.matching import (
    ALL_PORTS,
    Block,
    Network,
    PodIsolation,
    Resolved,
    ResolvedPeer,
    ResolvedRule,
    Span,
    parsed_address,
    port_spans,
)
from sim.policies.objects import Direction, Pod, Protocol, RuleRef

FAMILY = "inet"
TABLE = "sim_policy"
_MAX_COMMENT = 120  # the kernel's limit is 128 bytes
_VERSIONS = (4, 6)
_ELEMENTS_PER_LINE = 6
_MOST_DENIED = 65535
"""Beyond this many distinct connections, further ones pass without being counted."""
_ESTABLISHED = "ct state established,related accept"


class Established(Enum):
    """What happens to an established connection when a changed policy denies it."""

    SURVIVES = "lax"  # the behaviour of most network plugins; Kubernetes does not specify it
    CUT = "strict"  # every packet in the connection's original direction is checked again; only replies always pass


def rule_comment(ref: RuleRef) -> str:
    """The rule's name as a comment, shortened with a hash if the kernel's limit requires it; unique per rule."""
    name = str(ref)
    if len(name) <= _MAX_COMMENT:
        return name
    digest = hashlib.sha256(name.encode()).hexdigest()[:16]
    return f"{name[: _MAX_COMMENT - len(digest) - 1]}~{digest}"


def drop_comment(direction: Direction) -> str:
    return f"drop {direction}"


def node_comment(direction: Direction) -> str:
    return f"node {direction}"


def denied_set(direction: Direction, version: int) -> str:
    """The name of the set in which audited policies record the peer, protocol and port of what they would deny."""
    return f"denied_{direction}_v{version}"


def render_removal() -> str:
    """Remove the table and so all policies; succeeds also if there is none."""
    return f"add table {FAMILY} {TABLE}\ndelete table {FAMILY} {TABLE}\n"


def render_ruleset(resolved: Resolved, pod: Pod, established: Established = Established.SURVIVES) -> str:
    """The complete table of ``pod``, for ``nft -f -`` in its network namespace. Raises KeyError for an unknown pod."""
    index = next((i for i, other in enumerate(resolved.cluster.pods) if other.full_name == pod.full_name), None)
    if index is None:
        raise KeyError(pod.full_name)
    writer = _Writer(resolved, resolved.cluster.pods[index], established)
    chains = [writer.chain(direction, resolved.sides.get((index, direction))) for direction in Direction]
    body = "".join([*writer.sets, *chains])
    return f"{render_removal()}table {FAMILY} {TABLE} {{\n{body}}}\n"


@dataclass(slots=True)
class _Writer:
    """Generates chains and collects the named sets they use: one per peer, IP family and named port."""

    resolved: Resolved
    pod: Pod
    established: Established
    sets: list[str] = field(default_factory=list)
    _names: dict[tuple[object, ...], str | None] = field(default_factory=dict)

    def chain(self, direction: Direction, side: PodIsolation | None) -> str:
        hook = "input" if direction is Direction.INGRESS else "output"
        lines = [f"type filter hook {hook} priority filter; policy accept;"]
        if side is not None:
            lines += self._before(direction, side)
            lines += [line for rule in side.rules for line in self._rule(direction, rule)]
            lines += self._deny(direction)
        else:
            # A conntrack match turns on connection tracking here. So connections that began before a pod was isolated
            # are known.
            lines.append(_ESTABLISHED)
        return f"  chain {direction} {{\n" + "".join(f"    {line}\n" for line in lines) + "  }\n"

    def _before(self, direction: Direction, side: PodIsolation) -> list[str]:
        lines = []
        if direction is Direction.EGRESS:
            lines += self._to_loopback_servers(side)
        lines.append(f'{"iifname" if direction is Direction.INGRESS else "oifname"} "lo" accept')
        if not self.resolved.cluster.audited:
            lines.append("ct state invalid drop")
        if self.established is Established.CUT:
            lines += ["ct state established ct direction reply accept", "ct state related accept"]
        else:
            lines.append(_ESTABLISHED)
        if any(parsed_address(address).version == 6 for address in self.pod.addresses):
            # IPv6 neighbour discovery uses ICMPv6, which passes these hooks; without it the pod reaches nothing. IPv4's
            # ARP does not pass them.
            kinds = "nd-router-solicit, nd-router-advert, nd-neighbor-solicit, nd-neighbor-advert"
            lines.append(f"icmpv6 type {{ {kinds} }} accept")
        if direction is Direction.INGRESS:
            for version in _VERSIONS:
                nodes = [
                    node for node in self.resolved.cluster.node_addresses if parsed_address(node).version == version
                ]
                if nodes:
                    match = f"{_ip(version)} saddr {{ {', '.join(nodes)} }}"
                    lines.append(f'{match} counter accept comment "{node_comment(direction)}"')
        return lines

    def _to_loopback_servers(self, side: PodIsolation) -> list[str]:
        lines = []
        for index, server in enumerate(self.resolved.cluster.pods):
            for address in map(parsed_address, server.addresses):
                if not address.is_loopback:
                    continue
                to = f'oifname "lo" ct direction original ct original {_ip(address.version)} daddr {address} '
                for rule in side.rules:
                    if rule.matches_peer(index, address):
                        lines += [f"{to}{match}{_accept(rule)}" for match in _original_ports(rule, server)]
                lines += self._deny(Direction.EGRESS, to)
        return lines

    def _deny(self, direction: Direction, match: str = "") -> list[str]:
        """Drop the packets that ``match``, or count them if the policies are only audited."""
        ending = f'comment "{drop_comment(direction)}"'
        if not self.resolved.cluster.audited:
            return [f"{match}counter drop {ending}"]
        lines = []
        for version in _VERSIONS:
            name = denied_set(direction, version)
            kind = f"ipv{version}_addr . inet_proto . inet_service"
            declared = (
                f"  set {name} {{\n    type {kind}\n    size {_MOST_DENIED}\n    flags dynamic\n    counter\n  }}\n"
            )
            if declared not in self.sets:
                self.sets.append(declared)
            # By the original destination: the engine's DNS is reached through NAT.
            end = f"{_ip(version)} saddr" if direction is Direction.INGRESS else f"ct original {_ip(version)} daddr"
            port = "th dport" if direction is Direction.INGRESS else "ct original proto-dst"
            family = f"meta nfproto ipv{version} meta l4proto {{ tcp, udp, sctp }}"
            lines.append(f"{match}{family} update @{name} {{ {end} . meta l4proto . {port} }}")
        return [*lines, f"{match}counter accept {ending}"]

    def _rule(self, direction: Direction, rule: ResolvedRule) -> list[str]:
        peers: Sequence[ResolvedPeer | None] = rule.peers or (None,)
        matches = [match for peer in peers for match in self._matches(direction, rule, peer)]
        return [f"{match}{_accept(rule)}" for match in matches]

    def _matches(self, direction: Direction, rule: ResolvedRule, peer: ResolvedPeer | None) -> list[str]:
        """The match expressions for a rule and peer: empty for any packet, otherwise text that ends in a space."""
        ends = [""] if peer is None else list(self._addresses(direction, peer))
        if not rule.ports:
            return ends
        matches = []
        for protocol in Protocol:
            ports = [port for port in rule.ports if port.protocol is protocol]
            named = [port for port in ports if isinstance(port.port, str)]
            # A port name refers to the ports of the destination: this pod for ingress, the peer for egress.
            fixed = ports if direction is Direction.INGRESS else [port for port in ports if port not in named]
            spans = _merged(span for port in fixed for span in port_spans(port, self.pod))
            if spans:
                matches += [f"{end}{_ports(protocol, spans)} " for end in ends]
            if direction is Direction.EGRESS:
                matches += [match for port in named for match in self._pairs(protocol, str(port.port), peer)]
        return matches

    def _addresses(self, direction: Direction, peer: ResolvedPeer) -> Iterable[str]:
        field_name = "saddr" if direction is Direction.INGRESS else "daddr"
        for version in _VERSIONS:
            name = self._set_of("peer", version, peer)
            if name is not None:
                yield f"{_ip(version)} {field_name} @{name} "

    def _pairs(self, protocol: Protocol, port_name: str, peer: ResolvedPeer | None) -> Iterable[str]:
        for version in _VERSIONS:
            name = self._set_of("named", version, peer, protocol, port_name)
            if name is not None:
                yield f"{_ip(version)} daddr . {protocol.lower()} dport @{name} "

    def _set_of(
        self,
        prefix: str,
        version: int,
        peer: ResolvedPeer | None,
        protocol: Protocol | None = None,
        port_name: str = "",
    ) -> str | None:
        """The name of the nftables set with the peer's addresses; None if it has none in this IP family."""
        key = (prefix, version, None if peer is None else (peer.peer, peer.pods), protocol, port_name)
        if key not in self._names:
            name = f"{prefix}{len(self.sets) + 1}_v{version}"
            kind = f"ipv{version}_addr"
            if prefix == "named":
                kind, elements, flags = f"{kind} . inet_service", self._named(version, peer, protocol, port_name), ""
            elif peer is not None and peer.block is not None:
                elements, flags = _intervals(peer.block, version), "    flags interval\n"
            else:
                pods = () if peer is None else peer.pods
                elements, flags = _sorted({a for i in pods for a in self._addresses_of(i, version)}), ""
            if elements:
                self.sets.append(f"  set {name} {{\n    type {kind}\n{flags}    elements = {_listed(elements)}\n  }}\n")
            self._names[key] = name if elements else None
        return self._names[key]

    def _named(self, version: int, peer: ResolvedPeer | None, protocol: Protocol | None, port_name: str) -> list[str]:
        pairs = []
        for index, pod in enumerate(self.resolved.cluster.pods):
            numbers = sorted({own.port for own in pod.ports if own.name == port_name and own.protocol is protocol})
            for address in self._addresses_of(index, version) if numbers and not pod.host_network else ():
                if peer is None or peer.matches(index, parsed_address(address)):
                    pairs += [f"{address} . {number}" for number in numbers]
        return pairs

    def _addresses_of(self, index: int, version: int) -> list[str]:
        addresses = map(parsed_address, self.resolved.cluster.pods[index].addresses)
        return [str(address) for address in addresses if address.version == version]


def _accept(rule: ResolvedRule) -> str:
    return f'counter accept comment "{rule_comment(rule.ref)}"'


def _original_ports(rule: ResolvedRule, server: Pod) -> list[str]:
    """Like ``_matches``, but by the original destination port, before NAT."""
    if not rule.ports:
        return [""]
    found = {protocol: _merged(rule.spans(protocol, server)) for protocol in Protocol}
    return [
        f"meta l4proto {protocol.lower()} "
        + ("" if ALL_PORTS in spans else f"ct original proto-dst {_numbers(spans)} ")
        for protocol, spans in found.items()
        if spans
    ]


def _ip(version: int) -> str:
    return "ip" if version == 4 else "ip6"


def _ports(protocol: Protocol, spans: Sequence[Span]) -> str:
    if ALL_PORTS in spans:
        return f"meta l4proto {protocol.lower()}"
    return f"{protocol.lower()} dport {_numbers(spans)}"


def _numbers(spans: Sequence[Span]) -> str:
    texts = [f"{low}" if low == high else f"{low}-{high}" for low, high in spans]
    return texts[0] if len(texts) == 1 else f"{{ {', '.join(texts)} }}"


def _merged(spans: Iterable[Span]) -> list[Span]:
    """The port ranges, sorted and merged, because nftables refuses sets with overlapping intervals."""
    merged: list[Span] = []
    for low, high in sorted(spans):
        if merged and low <= merged[-1][1] + 1:
            merged[-1] = (merged[-1][0], max(high, merged[-1][1]))
        else:
            merged.append((low, high))
    return merged


def _intervals(block: Block, version: int) -> list[str]:
    """The block's network without its exceptions, as nftables ranges."""
    if block.network.version != version:
        return []
    if not block.excluded:
        return [str(block.network)]
    spans, start = [], int(block.network.network_address)
    for excluded in sorted(block.excluded, key=lambda network: int(network.network_address)):
        if start < int(excluded.network_address):
            spans.append((start, int(excluded.network_address) - 1))
        start = max(start, int(excluded.broadcast_address) + 1)
    if start <= int(block.network.broadcast_address):
        spans.append((start, int(block.network.broadcast_address)))
    return [_range(low, high, block.network) for low, high in spans]


def _range(low: int, high: int, network: Network) -> str:
    kind = type(network.network_address)
    return f"{kind(low)}" if low == high else f"{kind(low)}-{kind(high)}"


def _sorted(addresses: Iterable[str]) -> list[str]:
    return sorted(addresses, key=lambda address: int(ipaddress.ip_address(address)))


def _listed(elements: Sequence[str]) -> str:
    rows = [", ".join(elements[i : i + _ELEMENTS_PER_LINE]) for i in range(0, len(elements), _ELEMENTS_PER_LINE)]
    return "{ " + ",\n                 ".join(rows) + " }"
