"""The platform under its policies: DNS works, the node's probes succeed, and a restart does not disable isolation."""

from __future__ import annotations

from collections.abc import Iterable

from sim.checks import operations as ops
from sim.faults.kill import Kill
from sim.history import Outcome
from sim.policies.objects import Protocol
from sim.scenario import Capability, Scenario, ScenarioContext
from sim.stacks.probing.model import NODE, Edge, Reach
from sim.stacks.probing.network import PodNetwork
from sim.topology.names import cache_of, service_fqdn

from .checks.edge_observations import pods_detail
from .checks.edge_selections import node_edges, places, service_edges
from .checks.under_policies import (
    AFTER,
    BEFORE,
    DOCUMENTED,
    DOWN,
    WITHOUT_DNS,
    judge_names,
    judge_restart,
    without_dns,
)
from .edge_probes import ask, write
from .edges import EVERYONE, FirstBytes, extra_pods, has_own_policies, run_control

_TIMEOUT_S = 1.0
_NAME_TIMEOUT_S = 0.3


def observe_names(context: ScenarioContext) -> None:
    """Resolve names under the policies in force; then, as the control, without the rule that allows DNS."""
    with context.control.network() as network:
        found = pods_detail(network.cluster, network.counters(), enforced=network.enforced)
        context.record(ops.PODS, "", Outcome.OK, own_policies=has_own_policies(context), **found)
        if not network.enforced:
            return
        _ask_names(context, network, DOCUMENTED)
        network.enforce(network.cluster.with_policies(without_dns(network.cluster.policies)))
        _ask_names(context, network, WITHOUT_DNS)


def _ask_names(context: ScenarioContext, network: PodNetwork, phase: str) -> None:
    """Resolve the cache's full name: every environment has exactly one such pod, and no search domain is involved."""
    name = service_fqdn(cache_of(context.topology).name, context.plan.namespace, context.topology.cluster_domain)
    for pod in places(network.cluster):
        for protocol in (Protocol.UDP, Protocol.TCP):
            answer = network.resolve(pod.full_name, name, protocol, _NAME_TIMEOUT_S)
            context.record(
                ops.NAME,
                name,
                Outcome.INDETERMINATE if answer.reach is Reach.PROBER_FAILED else Outcome.OK,
                actor=pod.full_name,
                protocol=protocol.value,
                reach=answer.reach.value,
                evidence=answer.evidence,
                phase=phase,
            )


def observe_restart(context: ScenarioContext) -> None:
    victim = context.rng.choice([server.name for server in context.plan.of_kind("service")])

    def ready() -> bool:
        if not context.plan.server(victim).keeps_contract:
            return context.control.ready(victim)
        return context.servers.service(victim).health("ready").status == 200

    with context.control.network(extra_pods(context)) as network:
        found = pods_detail(network.cluster, network.counters(), enforced=network.enforced)
        context.record(ops.PODS, "", Outcome.OK, own_policies=has_own_policies(context), **found)
        if not network.enforced:
            return
        _probe_phase(context, network, victim, BEFORE)
        with Kill(victim, ready=ready).inject(context):
            _probe_phase(context, network, victim, DOWN)
        _probe_phase(context, network, victim, AFTER)
        run_control(context, network, _TIMEOUT_S)


def _probe_phase(context: ScenarioContext, network: PodNetwork, victim: str, phase: str) -> None:
    """Probe from the victim's network to all pods; before and after the kill also start times and the node's probes."""
    edges = service_edges(network.cluster, victim)
    asked = [*node_edges(edges), *edges]
    if phase != DOWN:
        asked += _kubelet_edges(network)
        for server in context.plan.servers:
            at = context.control.state(server.name).started_at
            context.record(ops.STARTED, server.name, Outcome.OK, at=at, phase=phase, victim=server.name == victim)
    served = FirstBytes.of(context.plan)
    questions = [served.question(edge) for edge in dict.fromkeys(asked)]
    write(context, ask(context, network, questions, _TIMEOUT_S), phase=phase)


def _kubelet_edges(network: PodNetwork) -> Iterable[Edge]:
    return [
        Edge(NODE, pod.full_name, port.protocol, port.port) for pod in places(network.cluster) for port in pod.ports
    ]


SCENARIOS: tuple[Scenario, ...] = (
    Scenario(
        name="isolation/names-under-policies",
        claim="Every pod can resolve names under the policies; without the DNS rule, the pods that they "
        "restrict cannot.",
        section="10",
        needs=EVERYONE,
        run=observe_names,
        judge=judge_names,
        source="cyclonus, default-deny egress and DNS, adapted: the engine's server inside each pod counts as DNS",
        essential=False,
        capabilities=(Capability.PLANNED_SERVERS,),
    ),
    Scenario(
        name="isolation/restart-under-policies",
        claim="A service that is killed and restarted stays under its policies, and the node's probes still succeed.",
        section="10",
        needs=EVERYONE,
        run=observe_restart,
        judge=judge_restart,
        source="Kubernetes documentation, Network Policies, Pod lifecycle; kubernetes-sigs/kube-network-policies",
        essential=False,
        capabilities=(Capability.FAULTS,),
    ),
)
