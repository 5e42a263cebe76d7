"""Kills all servers of a zone, or drains a node: the rest of the platform must continue to work."""

from __future__ import annotations

from dataclasses import replace

from sim.checks import operations as ops
from sim.faults.drain import Drain
from sim.faults.table import budgets
from sim.faults.zone_loss import ZoneLoss
from sim.history import Outcome
from sim.scenario import Evidence, Scenario, ScenarioContext
from sim.topology.plan.zones import zones
from sim.verdict import Verdict

from .broker.broker_drills import MIXED, Drill, broker_drill, wait
from .checks.broker_drills import Promise
from .checks.partitions import with_checks
from .checks.zones import budgets_kept, check_blast_radius
from .serving import ready, serves

_ASK_DEADLINE_S = 20.0
_SERVICE_KINDS = frozenset({"gateway", "service", "mysql-exporter", "node-exporter"})


def _lose_the_leaders_zone(drill: Drill) -> None:
    context = drill.context
    found = zones(context.plan, context.topology.spread)
    leader = drill.leader
    zone = next(name for name, servers in found.items() if leader in servers)
    with ZoneLoss(zone, found[zone], ready(context)).inject(context) as effective:
        if effective:
            _probe_other_zones(context, found[zone])
            drill.recover()
    for server in found[zone]:
        context.record(ops.RETURNED, server, Outcome.OK if serves(context, server) else Outcome.FAILED, zone=zone)


def _probe_other_zones(context: ScenarioContext, lost: tuple[str, ...]) -> None:
    """Check databases and brokers in other zones. Services are not checked: their databases may be lost."""
    for spec in context.plan.servers:
        if spec.name not in lost and spec.kind not in _SERVICE_KINDS:
            stands = wait(context, lambda name=spec.name: serves(context, name), _ASK_DEADLINE_S)  # type: ignore[misc]
            context.record(ops.STANDING, spec.name, Outcome.OK if stands else Outcome.FAILED)


def _drain_the_budgets_node(drill: Drill) -> None:
    """Drain the node that runs a pod with a disruption budget."""
    context = drill.context
    kept = budgets(context.topology)
    found = zones(context.plan, context.topology.spread)
    pods = [spec.name for spec in context.plan.servers if spec.app in kept]
    node, servers = next((zone, servers) for zone, servers in found.items() if pods and pods[0] in servers)
    # Evict only what the budget and RabbitMQ checks are about: whatever answers requests for the pod here must stay up.
    leaving = tuple(s for s in servers if s in pods or context.plan.server(s).kind in {"rabbitmq", "redis"})
    with Drain(node, leaving, kept, ready(context)).inject(context) as effective:
        if effective:
            drill.recover()
            for pod in pods:
                up = context.control.state(pod).state == "running" and _alive(context, pod)
                context.record(ops.KEPT_SERVING, pod, Outcome.OK if up else Outcome.FAILED)


def _alive(context: ScenarioContext, pod: str) -> bool:
    if not context.plan.server(pod).keeps_contract:
        return context.control.ready(pod)
    return context.servers.service(pod).health("live").accepted


def _with_blast_radius(drill: Scenario) -> Scenario:
    """Add the blast radius check.

    All servers die at once, so the drill's judge may take any one's death as the start.
    """
    return replace(drill, needs=("rabbitmq", "mysql", "redis"), judge=with_checks(drill.judge, check_blast_radius))


def _judge_drain(drill: Scenario) -> Scenario:
    def judge(evidence: Evidence) -> Verdict:
        return with_checks(drill.judge, budgets_kept(budgets(evidence.topology)))(evidence)

    return replace(drill, needs=("rabbitmq", "service"), judge=judge)


SCENARIOS: tuple[Scenario, ...] = (
    _with_blast_radius(
        broker_drill(
            "zone-loss",
            "When a whole zone is lost, no acknowledged message is lost and the servers in other zones keep serving.",
            _lose_the_leaders_zone,
            Promise(),
            consumers=MIXED,
            section="12",
            source="Kubernetes documentation, Pod Topology Spread Constraints",
        )
    ),
    _judge_drain(
        broker_drill(
            "drain-budget",
            "Draining a node violates no PodDisruptionBudget, and no acknowledged message is lost.",
            _drain_the_budgets_node,
            Promise(),
            consumers=MIXED,
            section="12",
            source="Kubernetes documentation, API-initiated Eviction; Specifying a Disruption Budget",
        )
    ),
)
