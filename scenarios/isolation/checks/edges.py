"""Compares which pods can connect to each other with what the network policies allow.

The expected table is computed from the document's policies, never from how the rig set up the network. No answer counts
as a denial only if the node, which no policy blocks, got an answer from the same port of the same pod.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, field

from sim.checks import operations as ops
from sim.checks.findings import first_and_count
from sim.documented.servers.object_store.plan import metrics_endpoint
from sim.documented.servers.planner import added_policies
from sim.documented.topology.plan.policies import documented_policies
from sim.history import Observation, only
from sim.policies.objects import Direction, NetworkPolicy, Pod, PolicyCluster, Protocol, one_way
from sim.policies.verdict import ConnectionResult, oracle_of
from sim.scenario import Evidence
from sim.stacks.probing.model import NODE, Edge, Reach
from sim.topology.model import Topology
from sim.topology.names import server_names
from sim.topology.resolved_image import ResolvedImage
from sim.verdict import Verdict, failed, passed, unknown

from .edge_observations import (
    CLOSED,
    OPEN,
    SILENT,
    Found,
    edges_seen,
    pods_seen,
    should_be_enforced,
)
from .edge_selections import places

Selection = Callable[[PolicyCluster, Topology], Sequence[Edge]]
"""Selects the edges of one claim from those of all pods."""

_ANSWERED = frozenset({Reach.CONNECTED.value, Reach.REFUSED.value, SILENT})
SHOWN = 12


@dataclass(frozen=True, slots=True)
class Claim:
    """Which edges to check, and under which policies.

    ``only_direction`` None: the policies as the platform runs them; else only those of one direction, with the
    other direction open.
    """

    edges: Selection
    only_direction: Direction | None = None


@dataclass(slots=True)
class EdgeFindings:
    """``allowed`` and ``denied`` count edges by their expected result."""

    breaches: list[str] = field(default_factory=list)
    doubts: list[str] = field(default_factory=list)
    notes: list[str] = field(default_factory=list)
    allowed: int = 0
    denied: int = 0

    def verdict(
        self, holds: str, control_problems: Sequence[str], numbers: Mapping[str, float], *notes: str
    ) -> Verdict:
        """UNKNOWN if the control failed, else FAIL for a breach, UNKNOWN for a doubt, or PASS with ``holds``."""
        lines = (*self.breaches[:SHOWN], *self.doubts[:SHOWN], *notes, *self.notes)
        numbers = {**numbers, "breaches": float(len(self.breaches))}
        if control_problems:
            return unknown(*control_problems, *lines, numbers=numbers)
        if self.breaches:
            return failed(first_and_count(self.breaches), *lines, numbers=numbers)
        if self.doubts:
            return unknown(first_and_count(self.doubts), *lines, numbers=numbers)
        return passed(holds, *lines, numbers=numbers)


def policies_of(
    topology: Topology,
    environment: str,
    images: Mapping[str, ResolvedImage],
    only_direction: Direction | None = None,
    *,
    pods: Iterable[Pod] = (),
) -> tuple[NetworkPolicy, ...]:
    """The document's policies for an environment, or only one direction of them.

    They include those of a cluster where its nodes are among the ``pods``.
    """
    store, port = images.get("object-store"), topology.object_store.api_port
    metrics_port = metrics_endpoint(store, port)[0] if store is not None else port
    name = next(known for known in topology.environments if known == environment)
    policies = documented_policies(topology, name, metrics_port)
    policies += added_policies(topology, name, {pod.name for pod in pods})
    return policies if only_direction is None else one_way(policies, only_direction)


def expected_edges(cluster: PolicyCluster, edges: Iterable[Edge]) -> Mapping[Edge, ConnectionResult]:
    oracle = oracle_of(cluster)
    node = cluster.node_addresses[0]
    return {
        edge: oracle.decide(node if edge.source == NODE else edge.source, edge.target, edge.protocol, edge.port)
        for edge in edges
    }


def judge_edges(claim: Claim, evidence: Evidence) -> Verdict:
    """PASS when every edge was probed, matches the policies, and the control worked."""
    seen = pods_seen(evidence.observations)
    if seen is None:
        return unknown("no pods were recorded, so no edge was probed")
    pods, policed = seen
    cluster = pods.with_policies(
        policies_of(evidence.topology, evidence.environment, evidence.images, claim.only_direction, pods=pods.pods)
    )
    expected = expected_edges(cluster, claim.edges(pods, evidence.topology))
    observed = edges_seen(evidence.observations)
    findings = compare(expected, observed, declared_ports(pods))
    findings.doubts += _absent(pods, evidence.topology, evidence.environment)
    touched = {pod for edge in expected for pod in (edge.source, edge.target)}
    enforced = should_be_enforced(evidence.observations)
    if enforced:
        findings.breaches += lost_policies(policed, cluster, touched)
    numbers = {
        "edges_expected": float(len(expected)),
        "edges_probed": float(sum(edge in observed for edge in expected)),
        "edges_allowed": float(findings.allowed),
        "edges_denied": float(findings.denied),
        **_speed(evidence.observations),
    }
    if not (findings.allowed and findings.denied):
        findings.doubts.insert(0, "the scenario covers no allowed edge, or no denied one")
    return findings.verdict(
        f"all {len(expected)} edges match the policies: {findings.allowed} allowed, {findings.denied} denied",
        [*why_not_enforced(policed, cluster, enforced=enforced), *find_control_problems(evidence.observations)],
        numbers,
        *control_lines(evidence.observations),
    )


def judge_asked(only_direction: Direction, evidence: Evidence) -> Verdict:
    """As :func:`judge_edges` with one direction's policies, for the edges that were probed."""
    asked = tuple(edge for edge in edges_seen(evidence.observations) if edge.source != NODE)
    return judge_edges(Claim(lambda _cluster, _topology: asked, only_direction), evidence)


def compare(
    expected: Mapping[Edge, ConnectionResult], observed: Found, declared: frozenset[tuple[str, Protocol, int]]
) -> EdgeFindings:
    """Breaches are results that certainly contradict the policies; doubts are inconclusive results."""
    findings = EdgeFindings()
    for edge, decision in expected.items():
        findings.allowed += decision.allowed
        findings.denied += not decision.allowed
        reach = observed.get(edge)
        if reach is None:
            findings.doubts.append(f"{edge}: not probed")
        elif reach not in _ANSWERED and reach != Reach.DROPPED.value:
            findings.doubts.append(f"{edge}: {reach}")
        elif decision.allowed:
            _expect_open(findings, edge, reach, observed, declared)
        else:
            _expect_closed(findings, edge, reach, observed, decision)
    return findings


def _expect_open(
    findings: EdgeFindings, edge: Edge, reach: str, observed: Found, declared: frozenset[tuple[str, Protocol, int]]
) -> None:
    node = observed.get(Edge(NODE, edge.target, edge.protocol, edge.port))
    if reach == Reach.DROPPED.value:
        if edge.source == NODE:
            findings.doubts.append(f"{edge}: {reach}, so the state of that port is unknown")
        elif node in _ANSWERED:
            findings.breaches.append(f"{edge}: allowed by the policies, but {reach}; from the node: {node}")
        else:
            findings.doubts.append(f"{edge}: {reach}, and from the node {node or 'not probed'}: blocked or down")
    elif reach == SILENT and edge.protocol is Protocol.UDP:
        findings.breaches.append(f"{edge}: the datagram arrived, but its reply did not")
    elif reach != Reach.CONNECTED.value and (edge.target, edge.protocol, edge.port) in declared:
        findings.doubts.append(f"{edge}: reached, but the server is down ({reach})")


def _expect_closed(findings: EdgeFindings, edge: Edge, reach: str, observed: Found, decision: ConnectionResult) -> None:
    if reach in _ANSWERED:
        sides = " and ".join(direction.value for direction in decision.denied)
        findings.breaches.append(f"{edge}: denied by the policies ({sides}), but {reach}")
        return
    node = observed.get(Edge(NODE, edge.target, edge.protocol, edge.port))
    if node not in _ANSWERED:
        findings.doubts.append(f"{edge}: {reach}, but the node had no answer either ({node or 'not probed'})")


def declared_ports(cluster: PolicyCluster) -> frozenset[tuple[str, Protocol, int]]:
    return frozenset((pod.full_name, port.protocol, port.port) for pod in cluster.pods for port in pod.ports)


def _absent(cluster: PolicyCluster, topology: Topology, environment: str) -> list[str]:
    name = next(known for known in topology.environments if known == environment)
    present = {pod.name for pod in cluster.pods}
    present |= {server.name for server in topology.servers.values() if not server.port}  # sidecars: no pod of their own
    return [
        f"{server}: documented, but this stack has no such pod"
        for server in server_names(topology, name)
        if server not in present
    ]


def lost_policies(policed: frozenset[str], cluster: PolicyCluster, among: Collection[str]) -> list[str]:
    """Pods that the policies select but where none was in force."""
    oracle = oracle_of(cluster)
    return [
        f"{pod.full_name}: policies select it, but none is enforced there"
        for pod in places(cluster)
        if pod.full_name in among and pod.full_name not in policed
        if any(oracle.isolated_by(pod.full_name, direction) for direction in Direction)
    ]


def why_not_enforced(policed: frozenset[str], cluster: PolicyCluster, *, enforced: bool | None) -> list[str]:
    """Why this stack cannot show anything about policies; empty when they should be in force.

    ``enforced`` None: an older history, where the rig had applied the policies itself, so that a pod without any is the
    rig's error.
    """
    if not (policed if enforced is None else enforced):
        return ["no network policy is enforced on this stack (--no-policies), so none was tried"]
    lost = [pod.full_name for pod in places(cluster) if pod.full_name not in policed]
    if enforced is None and lost:
        return [f"no policy is enforced in {', '.join(lost[:SHOWN])}, though sim should have applied them"]
    return []


def find_control_problems(observations: Iterable[Observation]) -> list[str]:
    """Why the control does not prove that the probes work; empty when it does."""
    seen = {str(o.detail.get("phase", "")): str(o.detail.get("reach", "")) for o in only(observations, ops.CANARY)}
    found = []
    if seen.get(CLOSED) != Reach.DROPPED.value:
        found.append(
            f"the probe cannot detect a closed edge: the canary was {seen.get(CLOSED, 'not tried')} when closed"
        )
    if seen.get(OPEN) != Reach.CONNECTED.value:
        found.append(f"the probe cannot detect an open edge: the canary was {seen.get(OPEN, 'not tried')} when open")
    return found


def control_lines(observations: Iterable[Observation]) -> list[str]:
    return [
        f"control: {o.detail.get('edge')} was {o.detail.get('reach')} when {o.detail.get('phase')}"
        for o in only(observations, ops.CANARY)
    ]


def _speed(observations: Iterable[Observation]) -> dict[str, float]:
    pace = only(observations, ops.PACE)
    if not pace:
        return {}
    edges, spent_s = float(pace[-1].detail["edges"]), float(pace[-1].detail["spent_s"])
    return {"edges_per_s": round(edges / spent_s, 1) if spent_s else 0.0, "probing_s": spent_s}
