"""Tests policy semantics on a small group of pods: applies each step of a test case and probes all connections."""

from __future__ import annotations

from functools import partial
from pathlib import Path

from sim.checks import operations as ops
from sim.errors import BadInput
from sim.history import Outcome
from sim.manifests.read.policies import load_manifests
from sim.policies.objects import PolicyCluster, Protocol
from sim.scenario import Scenario, ScenarioContext
from sim.stacks.probing.model import Edge, ProbeQuestion, Reach
from sim.stacks.probing.network import PodNetwork

from .canary import close_and_open
from .checks.edge_observations import pods_detail
from .checks.edge_selections import node_edges
from .checks.policy_test_case import (
    FIRST,
    FLOW,
    LOOPBACK,
    TEST_PODS,
    Case,
    case_edges,
    case_listeners,
    step_cluster,
)
from .checks.policy_tests import judge_policy_test
from .edge_probes import ask, write
from .policy_test_cases import CASES, Described

_TIMEOUT_S = 0.3
_CANARY = Edge("z/a", "z/c", Protocol.TCP, 99)


def run(case: Case, context: ScenarioContext) -> None:
    if case.refused is not None:
        _try_to_read(context, case.refused[0])
    with context.control.bare_network(TEST_PODS) as network:
        base = network.cluster
        network.enforce(base.with_policies(()))
        context.record(ops.PODS, "", Outcome.OK, **pods_detail(base, network.counters()))
        close_and_open(context, network, _CANARY, _TIMEOUT_S)
        with network.listening(case_listeners()):
            for number in range(len(case.steps)):
                _play(context, network, base, case, number)


def _play(context: ScenarioContext, network: PodNetwork, base: PolicyCluster, case: Case, number: int) -> None:
    began_s = context.clock.now_s()
    network.enforce(step_cluster(base, case.steps[number]), case.established)
    context.record(ops.ENFORCED, "", Outcome.OK, step=number, spent_s=round(context.clock.now_s() - began_s, 3))
    if "flow" in case.extras:
        _flow(context, network, number)
    _matrix(context, network, case, number)
    if "first packets" in case.extras:
        _first_packets(context, network, number)
    if "loopback" in case.extras:
        _probe_loopback(context, network, number)
    if "names" in case.extras:
        _names(context, network, number)


def _matrix(context: ScenarioContext, network: PodNetwork, case: Case, number: int) -> None:
    edges = [*node_edges(case_edges(case)), *case_edges(case)]
    write(context, ask(context, network, [ProbeQuestion(edge) for edge in edges], _TIMEOUT_S), step=number)


def _first_packets(context: ScenarioContext, network: PodNetwork, number: int) -> None:
    """Start a container that opens connections at once; twice, as at the first start and after a crash."""
    edges = [Edge(FIRST, target, Protocol.TCP, 80) for target in ("x/b", "x/c", "y/b", "z/a")]
    for attempt in (1, 2):
        answers = network.first_packets(FIRST, [ProbeQuestion(edge) for edge in edges], _TIMEOUT_S)
        for edge, answer in zip(edges, answers, strict=True):
            context.record(
                ops.FIRST_PACKETS,
                edge.target,
                Outcome.INDETERMINATE if answer.reach is Reach.PROBER_FAILED else Outcome.OK,
                actor=FIRST,
                step=number,
                attempt=attempt,
                protocol=edge.protocol.value,
                port=edge.port,
                reach=answer.reach.value,
                evidence=answer.evidence,
            )


def _flow(context: ScenarioContext, network: PodNetwork, number: int) -> None:
    """Open a connection in the first step, and test in every step whether it still works."""
    answer = network.open_flow(FLOW, _TIMEOUT_S) if number == 0 else network.ask_flow(FLOW, _TIMEOUT_S)
    context.record(
        ops.FLOW,
        FLOW.target,
        Outcome.OK,
        actor=FLOW.source,
        step=number,
        phase="opened" if number == 0 else "asked",
        reach=answer.reach.value,
        evidence=answer.evidence,
    )


def _probe_loopback(context: ScenarioContext, network: PodNetwork, number: int) -> None:
    for pod in (pod.full_name for pod in TEST_PODS):
        ends = (LOOPBACK, network.cluster.pod(pod).addresses[0])
        loopback, own = network.probe([ProbeQuestion(Edge(pod, end, Protocol.TCP, 80)) for end in ends], _TIMEOUT_S)
        context.record(
            ops.ITSELF, pod, Outcome.OK, actor=pod, step=number, loopback=loopback.reach.value, own=own.reach.value
        )


def _names(context: ScenarioContext, network: PodNetwork, number: int) -> None:
    name = f"a.z.svc.{context.topology.cluster_domain}"
    for pod in (FIRST, FLOW.source):
        for protocol in (Protocol.UDP, Protocol.TCP):
            answer = network.resolve(pod, name, protocol, _TIMEOUT_S)
            context.record(
                ops.NAME,
                name,
                Outcome.OK,
                actor=pod,
                step=number,
                protocol=protocol.value,
                reach=answer.reach.value,
                evidence=answer.evidence,
            )


def _try_to_read(context: ScenarioContext, path: Path) -> None:
    message = ""
    try:
        load_manifests(path)
    except BadInput as error:
        message = str(error)
    outcome = Outcome.FAILED if message else Outcome.OK
    context.record(ops.REFUSED_MANIFESTS, path.name, outcome, message=message.replace(f"{path.parent}/", ""))


_ESSENTIAL = frozenset({"no-policies", "default-deny-both", "deny-and-allow", "first-packet", "dns", "replies"})
"""The cases on which the platform's own policies depend. The short run has only these, a full run has all."""


def _scenario(described: Described) -> Scenario:
    return Scenario(
        name=f"isolation/policy-{described.name}",
        claim=described.claim,
        section="10",
        needs=(),
        run=partial(run, described.case),
        judge=partial(judge_policy_test, described.case),
        source=described.source,
        essential=described.name in _ESSENTIAL,
    )


SCENARIOS: tuple[Scenario, ...] = tuple(_scenario(described) for described in CASES)
