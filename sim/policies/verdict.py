"""Decides whether policies allow a new connection, and names the policy and rule responsible.

The rules of Kubernetes (Network Policies, the API reference of networking.k8s.io/v1): policies are additive; a pod is
isolated in a direction as soon as one policy of that type selects it; both ends must allow the connection. In addition:

- a pod can always reach itself;
- a node can always reach its pods, because kubelet probes come from there. Traffic of pods with hostNetwork counts as
  the node's. Traffic from a pod to a node is checked by address: stricter than Kubernetes requires, and what most
  network plugins do;
- replies belong to their connection and need no rule of their own.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass

from sim.policies import matching
from sim.policies.matching import Address, Resolved, ResolvedRule, common_address, parsed_address
from sim.policies.objects import Direction, Pod, PolicyCluster, Protocol, RuleRef

Place = Pod | str  # a pod, its namespace/name, or any IP address


@dataclass(frozen=True, slots=True)
class DirectionResult:
    """One direction of a connection. ``rule`` is the one that allows it.

    Without a rule, ``isolated_by`` is empty if the pod is not isolated, and otherwise names the policies that deny it.
    """

    allowed: bool
    why: str
    rule: RuleRef | None = None
    isolated_by: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True)
class ConnectionResult:
    """The result for a connection: ``egress`` by the source's policies, ``ingress`` by the destination's."""

    allowed: bool
    egress: DirectionResult
    ingress: DirectionResult

    @property
    def denied(self) -> tuple[Direction, ...]:
        rulings = ((Direction.EGRESS, self.egress), (Direction.INGRESS, self.ingress))
        return tuple(direction for direction, ruling in rulings if not ruling.allowed)

    @property
    def why(self) -> str:
        """``egress: shop/gateway egress[0]; ingress: denied, isolated by shop/deny-all and no rule allows it``."""
        return f"egress: {self.egress.why}; ingress: {self.ingress.why}"


_SELF = DirectionResult(allowed=True, why="a pod always reaches itself")
_NODE = DirectionResult(allowed=True, why="a node always reaches its pods")
_OUTSIDE = DirectionResult(allowed=True, why="not a pod that policies select")
_OPEN = DirectionResult(allowed=True, why="not isolated")

_Spans = tuple[tuple[int, int, DirectionResult], ...]


@dataclass(frozen=True, slots=True)
class _Table:
    """One direction between two ends: the first range that contains the port decides, otherwise ``otherwise``."""

    otherwise: DirectionResult
    spans: dict[Protocol, _Spans]

    def ruling(self, protocol: Protocol, port: int) -> DirectionResult:
        for low, high, ruling in self.spans.get(protocol, ()):
            if low <= port <= high:
                return ruling
        return self.otherwise


@dataclass(frozen=True, slots=True)
class _End:
    """One end of a connection. ``index`` is None for anything that is not a pod subject to policies."""

    index: int | None
    pod: Pod | None
    addresses: tuple[Address, ...]
    node: bool


class Oracle:
    """Decides connections in one cluster. Each pair of ends is resolved at the first request, then cached."""

    def __init__(self, resolved: Resolved) -> None:
        self._resolved = resolved
        cluster = resolved.cluster
        self._pods = {pod.full_name: _pod_end(index, pod) for index, pod in enumerate(cluster.pods)}
        self._nodes = frozenset(map(parsed_address, cluster.node_addresses))
        self._by_address = {
            address: end for end in self._pods.values() if end.index is not None for address in end.addresses
        }
        self._pairs: dict[tuple[str, str], tuple[_Table, _Table]] = {}

    def decide(self, source: Place, destination: Place, protocol: Protocol, port: int) -> ConnectionResult:
        """Decide one connection. Raises KeyError for an end that is neither a pod of the cluster nor an IP address."""
        ends = (
            source if isinstance(source, str) else source.full_name,
            destination if isinstance(destination, str) else destination.full_name,
        )
        pair = self._pairs.get(ends)
        if pair is None:
            pair = self._pairs[ends] = self._resolve(self._end(ends[0]), self._end(ends[1]))
        egress, ingress = pair[0].ruling(protocol, port), pair[1].ruling(protocol, port)
        return ConnectionResult(egress.allowed and ingress.allowed, egress, ingress)

    def connected(self, source: str, destination: str) -> bool:
        """False if an end allows no port at all. Not cached: it is asked once, to spare ``decide`` for each port."""
        tables = self._resolve(self._end(source), self._end(destination))
        return all(table.otherwise.allowed or any(table.spans.values()) for table in tables)

    def isolated_by(self, pod: Place, direction: Direction) -> tuple[str, ...]:
        """The policies that isolate ``pod`` in ``direction``; empty if it is not isolated."""
        end = self._end(pod if isinstance(pod, str) else pod.full_name)
        side = None if end.index is None else self._resolved.sides.get((end.index, direction))
        return () if side is None else side.isolated_by

    def _end(self, place: str) -> _End:
        if place in self._pods:
            return self._pods[place]
        try:
            address = parsed_address(place)
        except ValueError as error:
            raise KeyError(place) from error
        if address in self._by_address:
            end = self._by_address[address]
            return _End(end.index, end.pod, (address,), node=False)
        return _End(None, None, (address,), node=address in self._nodes)

    def _resolve(self, source: _End, destination: _End) -> tuple[_Table, _Table]:
        if source.index is not None and source.index == destination.index:
            return _always(_SELF), _always(_SELF)
        egress = self._table(source, Direction.EGRESS, destination, destination)
        ingress = self._table(destination, Direction.INGRESS, source, destination)
        if source.node and destination.index is not None:
            ingress = _always(_NODE)
        return egress, ingress

    def _table(self, subject: _End, direction: Direction, other: _End, destination: _End) -> _Table:
        if subject.index is None:
            return _always(_OUTSIDE)
        side = self._resolved.sides.get((subject.index, direction))
        if side is None:
            return _always(_OPEN)
        address = common_address(other.addresses, subject.addresses)
        rules = [rule for rule in side.rules if rule.matches_peer(other.index, address)]
        denied = DirectionResult(
            allowed=False,
            why=f"denied, isolated by {', '.join(side.isolated_by)} and no rule allows it",
            isolated_by=side.isolated_by,
        )
        allowed = [(rule, DirectionResult(True, str(rule.ref), rule.ref, side.isolated_by)) for rule in rules]  # noqa: FBT003
        return _Table(denied, {protocol: _spans(allowed, protocol, destination.pod) for protocol in Protocol})


def oracle_of(cluster: PolicyCluster) -> Oracle:
    return Oracle(matching.resolve(cluster))


def _pod_end(index: int, pod: Pod) -> _End:
    addresses = tuple(map(parsed_address, pod.addresses))
    return _End(None if pod.host_network else index, pod, addresses, node=pod.host_network)


def _spans(
    rules: Iterable[tuple[ResolvedRule, DirectionResult]], protocol: Protocol, destination: Pod | None
) -> _Spans:
    return tuple((low, high, ruling) for rule, ruling in rules for low, high in rule.spans(protocol, destination))


def _always(ruling: DirectionResult) -> _Table:
    return _Table(ruling, {})
