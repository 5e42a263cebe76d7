"""Pod networks in memory: packets pass as the applied policies allow, unless a test sets a flaw."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field

from sim.errors import RigError
from sim.policies.counters import Counters, Tally
from sim.policies.nftables import Established
from sim.policies.objects import Direction, PolicyCluster, Protocol, RuleRef, one_way
from sim.policies.verdict import ConnectionResult, Oracle, oracle_of
from sim.stacks.probing.calls import Called, CallTarget, Series
from sim.stacks.probing.model import NO_GREETING, NODE, Edge, Listener, ProbeAnswer, ProbeQuestion, Reach
from sim.topology.plan.cluster import DNS_POD
from tests.memory.calls import Call, unanswered

Distort = Callable[[PolicyCluster], PolicyCluster]
_DEAD = ProbeAnswer(Reach.PROBER_FAILED, 0.0, "The prober has died.")


@dataclass(slots=True)
class Flaws:
    """Faulty behaviour of the modelled networks; none by default.

    ``distort`` changes policies as they are applied. ``unfiltered`` pods let everything in and out, as if their table
    was lost; ``fresh_unfiltered`` does so for a container's first packets. ``cut_established`` and ``keep_established``
    treat established connections the same way whatever was requested. ``prober_lives`` is the number of probes until
    the prober dies.

    ``by_hand`` changes the policies found in force, and ``deleted`` pods are found without a table: manual changes to a
    running stack, which disappear when sim applies policies again.
    """

    distort: Distort | None = None
    by_hand: Distort | None = None
    deleted: Collection[str] = ()
    unfiltered: Collection[str] = ()
    fresh_unfiltered: bool = False
    replies_lost: bool = False
    cut_established: bool = False
    keep_established: bool = False
    dns_unruled: bool = False
    node_shut_out_by_policies: bool = False
    loopback_shut: bool = False
    prober_lives: int | None = None


@dataclass(slots=True)
class FakePodNetwork:
    """``answers``: whether the stack listens on (pod, port).

    ``silent``: whether the pod accepts connections without answering.
    """

    cluster: PolicyCluster
    flaws: Flaws
    answers: Callable[[str, int], bool]
    silent: Callable[[str], bool] = lambda _: False
    enforced: bool = True
    answer_calls: Call = unanswered
    in_force: PolicyCluster | None = None
    _deleted: frozenset[str] = frozenset()
    _established: Established = Established.SURVIVES
    _listeners: set[Listener] = field(default_factory=set)
    _flows: dict[Edge, ProbeAnswer] = field(default_factory=dict)
    _oracle: Oracle | None = None
    _allowed: dict[str, dict[RuleRef, int]] = field(default_factory=dict)
    _dropped: dict[str, dict[Direction, int]] = field(default_factory=dict)

    def begin(self, cluster: PolicyCluster) -> None:
        """The state of a running stack: ``cluster``'s policies plus the manual changes in ``flaws``."""
        self.enforce(cluster)
        if self.flaws.by_hand and self.in_force is not None:
            self._rule(self.flaws.by_hand(self.in_force))
        self._deleted = frozenset(self.flaws.deleted)

    def enforce(self, cluster: PolicyCluster, established: Established = Established.SURVIVES) -> None:
        self.cluster, self._established = cluster, established
        self._deleted = frozenset()
        self._rule(self.flaws.distort(cluster) if self.flaws.distort else cluster)

    def _rule(self, in_force: PolicyCluster) -> None:
        self.in_force, self._oracle = in_force, oracle_of(in_force)
        self._allowed, self._dropped = {}, {}

    def leave_open(self, direction: Direction) -> None:
        (other,) = set(Direction) - {direction}
        self.cluster = self.cluster.with_policies(one_way(self.cluster.policies, other))
        if self.in_force is not None:
            self._rule(self.in_force.with_policies(one_way(self.in_force.policies, other)))

    def remove_policies(self) -> None:
        self.in_force = self._oracle = None

    def counters(self) -> Mapping[str, Counters]:
        if self.in_force is None or self._oracle is None:
            return {}
        pods = [pod.full_name for pod in self.in_force.pods if pod is not DNS_POD]
        return {pod: self._counters(pod) for pod in pods if pod not in self._deleted}

    def _counters(self, pod: str) -> Counters:
        oracle = self._oracle or oracle_of(self.cluster)
        dropped = self._dropped.get(pod, {})
        return Counters(
            {ref: Tally(packets) for ref, packets in self._allowed.get(pod, {}).items()},
            {d: Tally(dropped.get(d, 0)) for d in Direction if oracle.isolated_by(pod, d)},
            Tally(),
        )

    def probe(self, questions: Sequence[ProbeQuestion], timeout_s: float) -> tuple[ProbeAnswer, ...]:
        del timeout_s
        return tuple(self._answer(question.edge, question.hello) for question in questions)

    def first_packets(self, pod: str, questions: Sequence[ProbeQuestion], timeout_s: float) -> tuple[ProbeAnswer, ...]:
        del pod
        return tuple(self._answer(q.edge, q.hello, fresh=True) for q in questions) if timeout_s else ()

    def call(self, pod: str, target: CallTarget, series: Sequence[Series]) -> tuple[tuple[Called, ...], ...]:
        return self.answer_calls(self.cluster.pod(pod).addresses[0], target, series)

    def _answer(self, edge: Edge, hello: str | None, *, fresh: bool = False) -> ProbeAnswer:
        if self._prober_is_dead():
            return _DEAD
        loopback = edge.target.startswith("127.")
        passes = not self.flaws.loopback_shut if loopback else self._passes(edge, fresh=fresh)
        if not passes or (self.flaws.replies_lost and edge.source != NODE and not loopback):
            return ProbeAnswer(Reach.DROPPED, 1000.0, "no answer")
        target = self._target(edge)
        listening = Listener(target, edge.protocol, edge.port) in self._listeners
        if listening or (edge.protocol is Protocol.TCP and self.answers(target, edge.port)):
            said = NO_GREETING if self.silent(target) else "greeting"
            return ProbeAnswer(Reach.CONNECTED, 0.2, "" if hello is None else said)
        return ProbeAnswer(Reach.REFUSED, 0.2, "Connection refused")

    def _prober_is_dead(self) -> bool:
        if self.flaws.prober_lives is not None:
            self.flaws.prober_lives -= 1
        return self.flaws.prober_lives is not None and self.flaws.prober_lives < 0

    def _target(self, edge: Edge) -> str:
        if edge.target.startswith("127."):
            return edge.source
        if "/" in edge.target:
            return edge.target
        return next((p.full_name for p in self.cluster.pods if edge.target in p.addresses), edge.target)

    def _passes(self, edge: Edge, *, fresh: bool = False) -> bool:
        if self._oracle is None or self.in_force is None:
            return True
        node = edge.source == NODE
        if node and self.flaws.node_shut_out_by_policies and self._oracle.isolated_by(edge.target, Direction.INGRESS):
            return False
        source = self.in_force.node_addresses[0] if node else edge.source
        decision = self._oracle.decide(source, edge.target, edge.protocol, edge.port)
        self._count(edge, decision)
        untouched = {edge.source, edge.target} & set(self.flaws.unfiltered)
        out = decision.egress.allowed or edge.source in self._deleted
        let_in = decision.ingress.allowed or edge.target in self._deleted
        return decision.allowed or (out and let_in) or bool(untouched) or (fresh and self.flaws.fresh_unfiltered)

    def _count(self, edge: Edge, decision: ConnectionResult) -> None:
        for pod, direction, ruling in (
            (edge.source, Direction.EGRESS, decision.egress),
            (edge.target, Direction.INGRESS, decision.ingress),
        ):
            if ruling.rule is not None:
                counted = self._allowed.setdefault(pod, {})
                counted[ruling.rule] = counted.get(ruling.rule, 0) + 1
            if not ruling.allowed:
                drops = self._dropped.setdefault(pod, {})
                drops[direction] = drops.get(direction, 0) + 1
                return  # packets dropped by the source's filter never reach the target's

    @contextmanager
    def listening(self, listeners: Sequence[Listener]) -> Iterator[None]:
        taken = [x for x in listeners if x.protocol is Protocol.TCP and self.answers(x.pod, x.port)]
        if taken:
            raise RigError(f"No listener in {taken[0].pod} on {taken[0].protocol} {taken[0].port}.")
        self._listeners = set(listeners)
        try:
            yield
        finally:
            self._listeners = set()

    def resolve(self, pod: str, name: str, protocol: Protocol, timeout_s: float) -> ProbeAnswer:
        if self._prober_is_dead():
            return _DEAD
        if not self.flaws.dns_unruled and not self._passes(Edge(pod, DNS_POD.full_name, protocol, 53)):
            return ProbeAnswer(Reach.DROPPED, timeout_s * 1000, "no answer")
        wanted = ".".join(name.split(".")[:2])
        found = [p.addresses[0] for p in self.cluster.pods if f"{p.name}.{p.namespace}" == wanted]
        return ProbeAnswer(Reach.CONNECTED if found else Reach.NAME_NOT_FOUND, 1.0, " ".join(found))

    def open_flow(self, edge: Edge, timeout_s: float) -> ProbeAnswer:
        del timeout_s
        self._flows[edge] = self._answer(edge, "")
        return self._flows[edge]

    def ask_flow(self, edge: Edge, timeout_s: float) -> ProbeAnswer:
        if edge not in self._flows:
            return ProbeAnswer(Reach.PROBER_FAILED, 0.0, f"no open connection {edge}")
        strict = (self._established is Established.CUT or self.flaws.cut_established) and not (
            self.flaws.keep_established
        )
        if strict and not self._passes(edge):
            return ProbeAnswer(Reach.DROPPED, timeout_s * 1000, "no answer")
        return ProbeAnswer(Reach.CONNECTED, 0.1, "still there?")
