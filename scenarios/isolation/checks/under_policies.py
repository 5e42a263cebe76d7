"""Checks what must keep working under network policies: DNS, the node's probes, and enforcement when a pod restarts."""

from __future__ import annotations

from collections.abc import Iterable, Mapping

from sim.checks import operations as ops
from sim.history import Observation, only
from sim.policies.objects import NetworkPolicy, PolicyCluster, Protocol
from sim.policies.verdict import oracle_of
from sim.scenario import Evidence
from sim.stacks.probing.model import NODE, Edge, Reach
from sim.topology.plan.cluster import DNS_POD
from sim.verdict import Verdict, unknown

from .edge_observations import edges_seen, pods_seen, should_be_enforced
from .edge_selections import places, service_edges
from .edges import (
    EdgeFindings,
    compare,
    control_lines,
    declared_ports,
    expected_edges,
    find_control_problems,
    lost_policies,
    policies_of,
    why_not_enforced,
)

DOCUMENTED, WITHOUT_DNS = "documented", "without a rule for names"
DNS_PORT = 53

BEFORE, DOWN, AFTER = "before", "down", "after"

_ANSWERED = frozenset({Reach.CONNECTED.value, Reach.NAME_NOT_FOUND.value, Reach.REFUSED.value})


def without_dns(policies: Iterable[NetworkPolicy]) -> tuple[NetworkPolicy, ...]:
    """The policies that do not mention port 53."""
    return tuple(
        policy
        for policy in policies
        if not any(port.port == DNS_PORT for rule in (*policy.ingress, *policy.egress) for port in rule.ports)
    )


def judge_names(evidence: Evidence) -> Verdict:
    """PASS when DNS works as the policies allow, and fails for the restricted pods once the DNS rule is removed."""
    seen = pods_seen(evidence.observations)
    if seen is None:
        return unknown("no pods were recorded, so no DNS query was sent")
    pods, policed = seen
    documented = policies_of(evidence.topology, evidence.environment, evidence.images, pods=pods.pods)
    findings = EdgeFindings()
    for phase, policies in ((DOCUMENTED, documented), (WITHOUT_DNS, without_dns(documented))):
        _judge_phase_of_names(findings, pods.with_policies(policies), phase, _answers(evidence.observations, phase))
    enforced = should_be_enforced(evidence.observations)
    if enforced:
        findings.breaches += lost_policies(policed, pods.with_policies(documented), {p.full_name for p in pods.pods})
    return findings.verdict(
        f"{findings.allowed} DNS queries were allowed and {findings.denied} denied, over UDP and TCP",
        why_not_enforced(policed, pods, enforced=enforced),
        {"questions": float(findings.allowed + findings.denied), "denied": float(findings.denied)},
    )


def _judge_phase_of_names(
    findings: EdgeFindings, cluster: PolicyCluster, phase: str, answers: Mapping[tuple[str, str], str]
) -> None:
    oracle = oracle_of(cluster)
    for pod in places(cluster):
        for protocol in (Protocol.UDP, Protocol.TCP):
            allowed = oracle.decide(pod.full_name, DNS_POD.full_name, protocol, DNS_PORT).allowed
            findings.allowed += allowed
            findings.denied += not allowed
            reach = answers.get((pod.full_name, protocol.value), "not asked")
            words = f"{pod.full_name}: DNS query over {protocol}, {phase}: {reach}"
            if reach == (Reach.CONNECTED if allowed else Reach.DROPPED):
                continue
            if reach in _ANSWERED and not allowed:
                findings.breaches.append(f"{words}, though no policy allows it")
            elif reach == Reach.DROPPED:
                findings.breaches.append(f"{words}, though a policy allows it")
            else:
                findings.doubts.append(words)


def _answers(observations: Iterable[Observation], phase: str) -> Mapping[tuple[str, str], str]:
    return {
        (o.actor, str(o.detail["protocol"])): str(o.detail["reach"])
        for o in only(observations, ops.NAME)
        if o.detail.get("phase") == phase
    }


def judge_restart(evidence: Evidence) -> Verdict:
    """PASS when the policies held before, during and after the server's outage, and no other server restarted."""
    observations = evidence.observations
    seen = pods_seen(observations)
    victims = {o.target for o in only(observations, ops.STARTED) if o.detail.get("victim")}
    if seen is None or len(victims) != 1:
        return unknown("no server to kill was recorded")
    pods, policed = seen
    (victim,) = victims
    cluster = pods.with_policies(policies_of(evidence.topology, evidence.environment, evidence.images, pods=pods.pods))
    findings = EdgeFindings()
    for phase in (BEFORE, DOWN, AFTER):
        _judge_phase(findings, cluster, victim, phase, observations)
    enforced = should_be_enforced(observations)
    if enforced:
        findings.breaches += lost_policies(policed, cluster, {p.full_name for p in pods.pods if p.name == victim})
    _judge_starts(findings, victim, observations)
    _judge_node(findings, pods, observations)
    return findings.verdict(
        f"{victim} stayed under its policies through a kill and restart, and the node reached every server throughout",
        [*why_not_enforced(policed, pods, enforced=enforced), *find_control_problems(observations)],
        {"edges_allowed": float(findings.allowed), "edges_denied": float(findings.denied)},
        *control_lines(observations),
    )


def _judge_phase(
    findings: EdgeFindings, cluster: PolicyCluster, victim: str, phase: str, observations: tuple[Observation, ...]
) -> None:
    own = tuple(o for o in observations if o.detail.get("phase") == phase)
    expected = expected_edges(cluster, service_edges(cluster, victim))
    table = compare(expected, edges_seen(own), declared_ports(cluster))
    findings.allowed += table.allowed
    findings.denied += table.denied
    findings.breaches += [f"{phase}: {breach}" for breach in table.breaches]
    findings.doubts += [f"{phase}: {doubt}" for doubt in table.doubts]


def _judge_starts(findings: EdgeFindings, victim: str, observations: tuple[Observation, ...]) -> None:
    """Checks that the killed server was restarted and that no other was."""
    times: dict[str, dict[str, str]] = {}
    for observation in only(observations, ops.STARTED):
        times.setdefault(observation.target, {})[str(observation.detail["phase"])] = str(observation.detail["at"])
    for server, at in times.items():
        if BEFORE not in at or AFTER not in at:
            findings.doubts.append(f"{server}: not seen both before and after")
        elif server == victim and at[BEFORE] == at[AFTER]:
            findings.doubts.append(f"{server} was not restarted, so nothing was tested")
        elif server != victim and at[BEFORE] != at[AFTER]:
            findings.breaches.append(f"{server} restarted meanwhile, though it was not killed")


def _judge_node(findings: EdgeFindings, pods: PolicyCluster, observations: tuple[Observation, ...]) -> None:
    """Checks that the node reaches every declared port of every server, as a kubelet's probes must."""
    observed = edges_seen(tuple(o for o in observations if o.detail.get("phase") == AFTER))
    for pod in places(pods):
        for port in pod.ports:
            edge = Edge(NODE, pod.full_name, port.protocol, port.port)
            reach = observed.get(edge, "not probed")
            if reach == Reach.DROPPED.value:
                findings.breaches.append(f"{edge}: dropped, though the node is always allowed")
            elif reach != Reach.CONNECTED.value:
                findings.doubts.append(f"{edge}: {reach}")
