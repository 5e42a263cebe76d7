"""The control of every network isolation test: a connection must fail while it is blocked, and then work."""

from __future__ import annotations

from sim.checks import operations as ops
from sim.history import Outcome
from sim.policies.objects import LabelSelector, NetworkPolicy
from sim.scenario import ScenarioContext
from sim.stacks.probing.model import Edge, Listener, ProbeQuestion, Reach
from sim.stacks.probing.network import PodNetwork

from .checks.edge_observations import CLOSED, OPEN


def close_and_open(context: ScenarioContext, network: PodNetwork, edge: Edge, timeout_s: float) -> None:
    """Test a connection between two pods that no policy separates. The previous policies are restored afterwards."""
    before = network.cluster
    target = before.pod(edge.target)
    deny_ingress = NetworkPolicy("sim-canary", target.namespace, LabelSelector.of(target.labels))
    with network.listening([Listener(edge.target, edge.protocol, edge.port)]):
        for phase, cluster in ((CLOSED, before.with_policies((*before.policies, deny_ingress))), (OPEN, before)):
            network.enforce(cluster)
            (answer,) = network.probe([ProbeQuestion(edge)], timeout_s)
            context.record(
                ops.CANARY,
                edge.target,
                Outcome.OK if (answer.reach is Reach.CONNECTED) is (phase == OPEN) else Outcome.FAILED,
                phase=phase,
                edge=str(edge),
                reach=answer.reach.value,
                evidence=answer.evidence,
            )
