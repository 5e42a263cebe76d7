"""The history format for network edges between pods: one observation per pair of pods, the pods, and the control."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Any

from sim.checks import operations as ops
from sim.history import Observation, only
from sim.policies.objects import Namespace, Pod, PodPort, PolicyCluster, Protocol
from sim.policies.verdict import ConnectionResult
from sim.stacks.probing.model import NO_GREETING, NO_REPLY, Edge, ProbeAnswer, Reach

OPEN, CLOSED = "open", "closed"
SILENT = "silent"
"""Reached without a reply: a server sent no greeting, or a datagram got no answer."""

Found = Mapping[Edge, str]
"""Edge → outcome: the value of a Reach, or ``silent``."""


def pods_detail(cluster: PolicyCluster, policed: Iterable[str], *, enforced: bool | None = None) -> dict[str, Any]:
    return {
        **({} if enforced is None else {"enforced": enforced}),
        "pods": [
            {
                "name": pod.name,
                "namespace": pod.namespace,
                "labels": dict(pod.labels),
                "addresses": list(pod.addresses),
                "ports": [[port.port, port.protocol.value, port.name] for port in pod.ports],
            }
            for pod in cluster.pods
        ],
        "namespaces": {namespace.name: dict(namespace.labels) for namespace in cluster.namespaces},
        "nodes": list(cluster.node_addresses),
        "policed": sorted(policed),
    }


def pods_seen(observations: Iterable[Observation]) -> tuple[PolicyCluster, frozenset[str]] | None:
    """Pods (without policies) and the names of those with policies in force, as last recorded; None if never."""
    seen = only(observations, ops.PODS)
    if not seen:
        return None
    detail = seen[-1].detail
    pods = tuple(
        Pod(
            p["name"],
            p["namespace"],
            p["labels"],
            tuple(p["addresses"]),
            tuple(PodPort(number, Protocol(protocol), name) for number, protocol, name in p["ports"]),
        )
        for p in detail["pods"]
    )
    namespaces = tuple(Namespace(name, labels) for name, labels in detail["namespaces"].items())
    return PolicyCluster(namespaces, pods, (), tuple(detail["nodes"])), frozenset(detail["policed"])


def should_be_enforced(observations: Iterable[Observation]) -> bool | None:
    """Whether policies should have been in force on the stack; None when that was not recorded."""
    seen = only(observations, ops.PODS)
    found = seen[-1].detail.get("enforced") if seen else None
    return None if found is None else bool(found)


def outcome_of(answer: ProbeAnswer) -> str:
    return SILENT if answer.evidence in {NO_GREETING, NO_REPLY} else answer.reach.value


def found_detail(answers: Mapping[Edge, ProbeAnswer]) -> dict[str, Any]:
    """The results for the edges of one pair of pods."""
    found: dict[str, list[str]] = {}
    for edge, answer in answers.items():
        found.setdefault(outcome_of(answer), []).append(f"{edge.protocol.value} {edge.port}")
    evidence = {answer.evidence for answer in answers.values() if answer.reach is Reach.PROBER_FAILED}
    return {"found": found, **({"evidence": min(evidence)[:200]} if evidence else {})}


def rules_detail(decisions: Mapping[Edge, ConnectionResult]) -> dict[str, Any]:
    """Which rules decided about one pair's edges: ``allowed: <out>; <in>`` or ``denied: <directions>`` → ports."""
    rules: dict[str, list[str]] = {}
    for edge, decision in decisions.items():
        if decision.allowed:
            rule = f"allowed: {decision.egress.rule or 'every way out'}; {decision.ingress.rule or 'every way in'}"
        else:
            rule = f"denied: {'; '.join(decision.denied)}"
        rules.setdefault(rule, []).append(f"{edge.protocol.value} {edge.port}")
    return {"rules": rules}


def edges_seen(observations: Iterable[Observation]) -> Found:
    """The observed outcome of each edge. If it was probed twice, the outcome that got further counts."""
    table: dict[Edge, str] = {}
    for observation in only(observations, ops.EDGES):
        for seen, places in observation.detail["found"].items():
            for place in places:
                protocol, _, port = place.partition(" ")
                edge = Edge(observation.actor, observation.target, Protocol(protocol), int(port))
                table[edge] = max(table.get(edge, seen), seen, key=_FURTHEST.index)
    return table


_FURTHEST = (
    Reach.PROBER_FAILED.value,
    Reach.NAME_NOT_FOUND.value,
    Reach.NO_ROUTE.value,
    Reach.DROPPED.value,
    Reach.REFUSED.value,
    SILENT,
    Reach.CONNECTED.value,
)
