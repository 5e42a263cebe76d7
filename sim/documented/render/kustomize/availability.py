"""Autoscalers and disruption budgets of one environment (section 12)."""

from __future__ import annotations

from sim.cluster.builders import Object, kubernetes_object, recommended_labels
from sim.documented.topology.budgets import autoscaler_of, budgeted_deployments, deployment_names
from sim.topology.model import Environment, Topology
from sim.topology.plan.pod_labels import APP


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
        for key, deployment in deployment_names(topology).items()
        if (row := autoscaler_of(topology, key))
    ]


def disruption_budgets(topology: Topology, environment: Environment) -> list[Object]:
    """Returns only budgets that allow at least one eviction: any other blocks every drain (C18)."""
    found = []
    for budgeted in budgeted_deployments(topology, environment):
        budget = budgeted.budget
        deployment = budgeted.deployment
        if not budgeted.blocks_drains:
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


def _metric(name: str, percent: int) -> Object:
    target = {"type": "Utilization", "averageUtilization": percent}
    return {"type": "Resource", "resource": {"name": name, "target": target}}
