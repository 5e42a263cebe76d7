"""Checks network policy semantics: each step's observed connections against the expected ones, and the extras."""

from __future__ import annotations

from collections.abc import Iterator, Mapping

from sim.checks import operations as ops
from sim.history import Observation, only
from sim.policies.nftables import Established
from sim.policies.objects import PolicyCluster, Protocol
from sim.policies.verdict import ConnectionResult, oracle_of
from sim.scenario import Evidence
from sim.stacks.probing.model import NODE, Edge, Reach
from sim.topology.plan.cluster import DNS_POD
from sim.verdict import Verdict, unknown

from .edge_observations import Found, edges_seen, pods_seen
from .edge_selections import node_edges
from .edges import (
    EdgeFindings,
    compare,
    control_lines,
    declared_ports,
    expected_edges,
    find_control_problems,
)
from .policy_test_case import (
    FIRST,
    FLOW,
    LOOPBACK,
    Case,
    case_edges,
    named_edge,
    step_cluster,
)

CHANGE_BOUND_S = 5.0
"""How long a change of policies or labels may take until it is in force everywhere."""


def judge_policy_test(case: Case, evidence: Evidence) -> Verdict:
    """PASS when every step matches the expected table, that table matches the case, and the control worked."""
    observations = evidence.observations
    seen = pods_seen(observations)
    if seen is None:
        return unknown("no test pods were recorded, so nothing was probed")
    base, _ = seen
    findings = EdgeFindings()
    between_pods = case_edges(case)
    asked = [*node_edges(between_pods), *between_pods]
    for number, step in enumerate(case.steps):
        cluster = step_cluster(base, step)
        expected = expected_edges(cluster, asked)
        wrong = list(_contradictions(expected, step.open, step.closed))
        if wrong:
            return unknown(f"sim's policy evaluator is wrong: {wrong[0]}", *wrong[1:])
        _judge_step(findings, case, number, cluster=cluster, expected=expected, observations=observations)
    _judge_refused(findings, case, observations)
    edges = findings.allowed + findings.denied
    numbers = {
        "edges": float(edges),
        "edges_denied": float(findings.denied),
        "slowest_change_s": max((float(o.detail["spent_s"]) for o in only(observations, ops.ENFORCED)), default=0.0),
    }
    if case.note:
        findings.notes.append(case.note)
    holds = f"{edges} edges in {len(case.steps)} steps, {findings.denied} of them denied, match the policies"
    return findings.verdict(holds, find_control_problems(observations), numbers, *control_lines(observations))


def _contradictions(
    expected: Mapping[Edge, ConnectionResult], open_: tuple[str, ...], closed: tuple[str, ...]
) -> Iterator[str]:
    for texts, allowed in ((open_, True), (closed, False)):
        for text in texts:
            decision = expected[named_edge(text)]
            if decision.allowed is not allowed:
                yield f"{text} is {'open' if allowed else 'closed'} according to the case's source; {decision.why}"


def _judge_step(
    findings: EdgeFindings,
    case: Case,
    number: int,
    *,
    cluster: PolicyCluster,
    expected: Mapping[Edge, ConnectionResult],
    observations: tuple[Observation, ...],
) -> None:
    step = f"step {number + 1}: "
    own = tuple(o for o in observations if o.detail.get("step") == number)
    observed = edges_seen(own)
    table = compare(expected, observed, declared_ports(cluster))
    earlier = _answered_before(observations, number)
    for edge in _node_lost(expected, observed, earlier):
        table.breaches.append(f"{edge}: dropped, though the node reached that port before and is always allowed")
    findings.allowed += table.allowed
    findings.denied += table.denied
    findings.breaches += [step + breach for breach in table.breaches]
    findings.doubts += [step + doubt for doubt in table.doubts]
    spent = [float(o.detail["spent_s"]) for o in only(own, ops.ENFORCED)]
    if not spent:
        findings.doubts.append(f"{step}no policies were applied")
    elif max(spent) > CHANGE_BOUND_S:
        # The rig applies the policies, so a delay says nothing about the platform.
        findings.doubts.append(
            f"{step}sim took {max(spent):.1f} s to apply the policies, more than {CHANGE_BOUND_S:g} s: "
            "the machine may be overloaded"
        )
    if "first packets" in case.extras:
        _judge_first(findings, step, expected, own)
    if "flow" in case.extras:
        _judge_flow(findings, step, case.established, expected[FLOW], own)
    if "loopback" in case.extras:
        _judge_loopback(findings, step, cluster, own)
    if "names" in case.extras:
        _judge_names(findings, step, cluster, own)


def _answered_before(observations: tuple[Observation, ...], number: int) -> Found:
    answered: dict[Edge, str] = {}
    for earlier in range(number):
        answered |= edges_seen(tuple(o for o in observations if o.detail.get("step") == earlier))
    return answered


def _node_lost(expected: Mapping[Edge, ConnectionResult], observed: Found, earlier: Found) -> list[Edge]:
    """Ports that the node reached in an earlier step but not any more: the pod runs, so a policy blocks the node."""
    return [
        edge
        for edge in expected
        if edge.source == NODE
        and observed.get(edge) == Reach.DROPPED.value
        and earlier.get(edge) in {Reach.CONNECTED.value, Reach.REFUSED.value}
    ]


def _judge_first(
    findings: EdgeFindings, step: str, expected: Mapping[Edge, ConnectionResult], own: tuple[Observation, ...]
) -> None:
    """Checks the first connections of a container, both at its start and at its restart."""
    for attempt in (1, 2):
        seen = tuple(o for o in only(own, ops.FIRST_PACKETS) if o.detail.get("attempt") == attempt)
        if not seen:
            findings.doubts.append(f"{step}no container was started the {_ORDINAL[attempt]} time")
        for observation in seen:
            edge = Edge(FIRST, observation.target, Protocol(observation.detail["protocol"]), observation.detail["port"])
            reach, allowed = str(observation.detail["reach"]), expected[edge].allowed
            if reach in {Reach.CONNECTED.value, Reach.REFUSED.value} and not allowed:
                findings.breaches.append(f"{step}{edge}: {reach} by the first packet of start {attempt}")
            elif reach == Reach.DROPPED.value and allowed:
                findings.breaches.append(f"{step}{edge}: {reach} at start {attempt}, though allowed")
            elif reach not in {Reach.CONNECTED.value, Reach.REFUSED.value, Reach.DROPPED.value}:
                findings.doubts.append(f"{step}{edge}: {reach} at start {attempt}")


def _judge_flow(
    findings: EdgeFindings,
    step: str,
    established: Established,
    decision: ConnectionResult,
    own: tuple[Observation, ...],
) -> None:
    asked = only(own, ops.FLOW)
    if not asked:
        findings.doubts.append(f"{step}the established connection was not probed")
    for observation in asked:
        reach = str(observation.detail["reach"])
        survives = decision.allowed or established is Established.SURVIVES
        wanted = Reach.CONNECTED if survives else Reach.DROPPED
        if reach == wanted:
            findings.notes.append(f"{step}the established connection {'goes on' if survives else 'is cut'}")
        elif reach in {Reach.CONNECTED, Reach.DROPPED, Reach.REFUSED}:
            declared = established.value
            findings.breaches.append(f"{step}{FLOW}, established earlier: {reach}, declared {declared} ({wanted})")
        else:
            findings.doubts.append(f"{step}{FLOW}, established earlier: {reach}")


def _judge_loopback(findings: EdgeFindings, step: str, cluster: PolicyCluster, own: tuple[Observation, ...]) -> None:
    """Checks each pod's loopback. Its own address is only noted: network plugins differ there."""
    seen = {o.actor: o for o in only(own, ops.ITSELF)}
    for pod in cluster.pods:
        if pod is DNS_POD or pod.addresses == DNS_POD.addresses:
            continue
        found = seen.get(pod.full_name)
        reach = str(found.detail["loopback"]) if found else "not probed"
        if reach in {Reach.DROPPED, Reach.REFUSED}:
            findings.breaches.append(f"{step}{pod.full_name} → {LOOPBACK}: {reach}")
        elif reach != Reach.CONNECTED:
            findings.doubts.append(f"{step}{pod.full_name} → {LOOPBACK}: {reach}")
    own_reach = sorted({str(o.detail["own"]) for o in seen.values()})
    if own_reach:
        findings.notes.append(
            f"{step}a pod to itself by its own address: {', '.join(own_reach)} (reported, not evaluated)"
        )


def _judge_names(findings: EdgeFindings, step: str, cluster: PolicyCluster, own: tuple[Observation, ...]) -> None:
    oracle = oracle_of(cluster)
    seen = {(o.actor, str(o.detail["protocol"])): str(o.detail["reach"]) for o in only(own, ops.NAME)}
    for pod in (FIRST, FLOW.source):
        for protocol in (Protocol.UDP, Protocol.TCP):
            allowed = oracle.decide(pod, DNS_POD.full_name, protocol, 53).allowed
            reach = seen.get((pod, protocol.value), "not asked")
            words = f"{step}{pod}: DNS query over {protocol}: {reach}"
            if reach == (Reach.CONNECTED if allowed else Reach.DROPPED):
                continue
            if reach in {Reach.CONNECTED, Reach.DROPPED, Reach.REFUSED, Reach.NAME_NOT_FOUND}:
                findings.breaches.append(f"{words}, {'allowed' if allowed else 'denied'} by the policies")
            else:
                findings.doubts.append(words)


def _judge_refused(findings: EdgeFindings, case: Case, observations: tuple[Observation, ...]) -> None:
    if case.refused is None:
        return
    path, named = case.refused
    seen = only(observations, ops.REFUSED_MANIFESTS)
    if not seen:
        findings.doubts.append(f"{path.name}: loading it was not tried")
        return
    message = str(seen[-1].detail["message"])
    if named not in message:
        findings.breaches.append(f"{path.name}: should be refused for {named}; {message or 'it was accepted'}")
    else:
        findings.notes.append(f"{path.name} is refused: {named}")


_ORDINAL = {1: "first", 2: "second"}
