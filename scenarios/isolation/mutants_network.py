"""Mutants of single network policies and rules, applied in every pod: a check of the affected connections must fail.

A connection must be allowed at both ends, so a change at one end alone may have no effect. Therefore each direction's
policies are tested alone, with the other direction open. The oracle finds the connections that a change affects, and a
few of them are probed. A change that affects none is reported as equivalent, not as a mutant.
"""

from __future__ import annotations

import heapq
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from itertools import islice
from typing import NamedTuple

from sim.checks import operations as ops
from sim.history import Outcome
from sim.policies.objects import Direction, NetworkPolicy, Pod, PolicyCluster, Protocol, one_way
from sim.policies.policy_mutations import PolicyMutation, mutations_of
from sim.policies.verdict import oracle_of
from sim.scenario import Scenario, ScenarioContext
from sim.stacks.probing.model import Edge, ProbeQuestion
from sim.stacks.probing.network import PodNetwork

from .checks.edge_observations import pods_detail
from .checks.edge_selections import every_edge, node_edges
from .checks.edges import expected_edges, judge_asked, policies_of
from .checks.mutations import Mutations
from .edge_probes import ask, write
from .edges import EVERYONE, extra_pods, run_control
from .mutant import Mutant, play

_TIMEOUT_S = 0.7
_EDGES_PER_MUTANT = 3
_OTHER_NAMESPACE = "default"
_CHECKS = {Direction.INGRESS: "edges, ingress alone", Direction.EGRESS: "edges, egress alone"}


class _DecidedEdge(NamedTuple):
    """An edge, its position in the shuffled order, and whether the documented policies allow it."""

    position: int
    edge: Edge
    allowed: bool


@dataclass(frozen=True, slots=True)
class _PolicyScope:
    """One direction's policies in a running network. ``base`` is the cluster with all of them unchanged."""

    context: ScenarioContext
    network: PodNetwork
    direction: Direction
    base: PolicyCluster

    def changed(self, policies: Sequence[NetworkPolicy]) -> PolicyCluster:
        return self.base.with_policies(one_way(policies, self.direction))

    def probe(self, edges: Sequence[Edge], context: ScenarioContext) -> None:
        questions = [ProbeQuestion(edge) for edge in (*node_edges(edges), *edges)]
        write(context, ask(context, self.network, questions, _TIMEOUT_S))

    def control(self, edges: Sequence[Edge], context: ScenarioContext) -> None:
        """The control without changes: one connection blocked, then allowed, and all those that mutants affect."""
        self.network.enforce(self.base)
        context.record(ops.PODS, "", Outcome.OK, **pods_detail(self.network.cluster, self.network.counters()))
        run_control(context, self.network, _TIMEOUT_S)
        self.probe(edges, context)


def _decoy_pods(context: ScenarioContext) -> tuple[Pod, ...]:
    """Extra pods without which some changes would have no effect; the stack's network has a few spare addresses.

    One pod in the main namespace matches no rule, so only the default deny isolates it. A service and a database with
    the original labels are in another namespace, so only a namespace selector distinguishes them.
    """
    newcomer = Pod("newcomer", context.plan.namespace, {"app": "newcomer"})
    owner = next(service for service in context.topology.services.values() if service.database)
    database = context.topology.databases[str(owner.database)].deployment
    copied_labels = {
        server.app: server.labels for server in context.plan.servers if server.app in {owner.name, database}
    }
    return (newcomer, *(Pod(f"like-{app}", _OTHER_NAMESPACE, labels) for app, labels in copied_labels.items()))


def run(context: ScenarioContext) -> None:
    with context.control.network((*extra_pods(context), *_decoy_pods(context))) as network:
        policed = network.cluster
        if not network.enforced:
            context.record(ops.PODS, "", Outcome.OK, **pods_detail(policed, (), enforced=False))
            return
        images = {server.image.component: server.image for server in context.plan.servers}
        policies = policies_of(context.topology, context.plan.environment, images, pods=policed.pods)
        network.remove_policies()  # a cluster has further ones, for its Jobs, which would hide mutants
        for direction in Direction:
            scope = _PolicyScope(context, network, direction, policed.with_policies(one_way(policies, direction)))
            _mutate_direction(scope, policies)


def _mutate_direction(scope: _PolicyScope, policies: Sequence[NetworkPolicy]) -> None:
    """Run the control, each mutant of one direction, and the control again."""
    edges = [e for e in every_edge(scope.base, scope.context.topology) if e.protocol is Protocol.TCP]
    scope.context.rng.shuffle(edges)
    by_subject = _edges_by_subject(scope, edges)
    affected = [
        (change, _affected_edges(scope, change, by_subject)) for change in _mutations_in(scope.direction, policies)
    ]
    live = [(change, asked) for change, asked in affected if asked]
    names = [change.name for change, asked in affected if not asked]
    scope.context.record(ops.EQUIVALENT, scope.direction.value, Outcome.OK, names=names)
    everything = tuple(dict.fromkeys(edge for _, asked in live for edge in asked))
    check = _CHECKS[scope.direction]
    mutants = (_mutant(scope, check, change, asked) for change, asked in live)
    play(scope.context, {check: partial(scope.control, everything)}, mutants)


def _mutations_in(direction: Direction, policies: Sequence[NetworkPolicy]) -> Iterator[PolicyMutation]:
    """Changes to the policies of one direction. A changed pod selector counts once for each direction."""
    alone = one_way(policies, direction)
    for change in mutations_of(alone):
        yield PolicyMutation(f"{change.name} ({direction})", change.operator, change.policies)


def _edges_by_subject(scope: _PolicyScope, edges: Sequence[Edge]) -> Mapping[str, Sequence[_DecidedEdge]]:
    """The edges by the pod whose policies of this direction decide them: a mutant changes only a few pods' edges."""
    by_subject: dict[str, list[_DecidedEdge]] = {}
    for position, (edge, decision) in enumerate(expected_edges(scope.base, edges).items()):
        subject = edge.target if scope.direction is Direction.INGRESS else edge.source
        by_subject.setdefault(subject, []).append(_DecidedEdge(position, edge, decision.allowed))
    return by_subject


def _affected_edges(
    scope: _PolicyScope, change: PolicyMutation, by_subject: Mapping[str, Sequence[_DecidedEdge]]
) -> tuple[Edge, ...]:
    """The first few connections, in random order, that the change affects; empty if there are none."""
    kept = set(scope.base.policies) & set(change.policies)
    differing = [policy for policy in (*scope.base.policies, *change.policies) if policy not in kept]
    selected = {pod.full_name for pod in scope.base.pods if any(policy.selects(pod) for policy in differing)}
    touched = heapq.merge(*(by_subject.get(pod, ()) for pod in selected))
    oracle = oracle_of(scope.changed(change.policies))
    flipped = (
        edge
        for _, edge, allowed_before in touched
        if allowed_before is not oracle.decide(edge.source, edge.target, edge.protocol, edge.port).allowed
    )
    return tuple(islice(flipped, _EDGES_PER_MUTANT))


def _mutant(scope: _PolicyScope, check: str, change: PolicyMutation, edges: Sequence[Edge]) -> Mutant:
    return Mutant(
        change.name,
        change.operator,
        scope.direction.value,
        partial(scope.network.enforce, scope.changed(change.policies)),
        _replaced,
        {check: partial(scope.probe, edges)},
    )


def _replaced() -> None:
    """Do nothing: the next mutant or the control replaces all policies in one step."""


NETWORK_MUTATIONS = Scenario(
    name="isolation/mutations-network",
    claim="Changing any single network policy or rule makes a probe of the affected connections FAIL.",
    section="10",
    needs=EVERYONE,
    run=run,
    judge=Mutations({check: partial(judge_asked, direction) for direction, check in _CHECKS.items()}),
    essential=False,
    source="mutation testing; Kubernetes documentation, Network Policies",
)
