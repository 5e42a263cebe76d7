"""Autoscalers and disruption budgets of one environment (section 12)."""

from __future__ import annotations

from collections.abc import Mapping

from sim.manifests.render.kustomize.objects import Object, kubernetes_object, recommended_labels
from sim.topology.cluster import Autoscaler
from sim.topology.model import Environment, Topology
from sim.topology.plan.pod_labels import APP
from sim.topology.references import OTHERS

_GATEWAY = "gateway"


def autoscalers(topology: Topology, environment: Environment) -> list[Object]:
    if not environment.autoscaling:
        return []
    return [
        kubernetes_object(
            "HorizontalPodAutoscaler",
            "autoscaling/v2",
            f"{deployment}-hpa",
            labels=recommended_labels(topology.name, deployment, "autoscaling"),
            spec={
                "scaleTargetRef": {"apiVersion": "apps/v1", "kind": "Deployment", "name": deployment},
                "minReplicas": row.min_replicas,
                "maxReplicas": row.max_replicas,
                "metrics": [_metric("cpu", row.cpu_percent), _metric("memory", row.memory_percent)],
            },
        )
        for key, deployment in _deployments(topology).items()
        if (row := _row(topology, key))
    ]


def disruption_budgets(topology: Topology, environment: Environment) -> list[Object]:
    """Only budgets that allow at least one eviction: any other blocks every drain (C18)."""
    found = []
    for index, deployment, pods in _budgeted(topology, environment):
        budget = topology.disruption_budgets[index]
        if pods > budget.min_available:
            spec = {
                "minAvailable": budget.min_available,
                "unhealthyPodEvictionPolicy": budget.unhealthy_pod_eviction_policy,
                "selector": {"matchLabels": {APP: deployment}},
            }
            labels = recommended_labels(topology.name, deployment, "availability")
            found.append(
                kubernetes_object("PodDisruptionBudget", "policy/v1", f"{deployment}-pdb", labels=labels, spec=spec)
            )
    return found


def blocking_budgets(topology: Topology, environment: Environment) -> list[tuple[int, str, int]]:
    """Those that ``disruption_budgets`` leaves out, as ``_budgeted`` gives them."""
    budgeted = _budgeted(topology, environment)
    return [each for each in budgeted if each[2] <= topology.disruption_budgets[each[0]].min_available]


def _budgeted(topology: Topology, environment: Environment) -> list[tuple[int, str, int]]:
    """The number of each budget in the topology, with each of its Deployments and the fewest pods that this has."""
    deployments, named = _deployments(topology), {each.service for each in topology.disruption_budgets}
    others = [key for key in deployments if key not in named]
    return [
        (index, deployments[key], _least_pods(topology, environment, key))
        for index, budget in enumerate(topology.disruption_budgets)
        for key in (others if budget.service == OTHERS else [budget.service])
    ]


def _deployments(topology: Topology) -> Mapping[str, str]:
    return {_GATEWAY: topology.gateway.name, **{key: service.name for key, service in topology.services.items()}}


def _row(topology: Topology, key: str) -> Autoscaler | None:
    rows = {row.service: row for row in topology.autoscaling}
    return rows.get(key, rows.get(OTHERS))


def _least_pods(topology: Topology, environment: Environment, key: str) -> int:
    row = _row(topology, key) if environment.autoscaling else None
    return row.min_replicas if row else environment.replicas


def _metric(name: str, percent: int) -> Object:
    target = {"type": "Utilization", "averageUtilization": percent}
    return {"type": "Resource", "resource": {"name": name, "target": target}}
