"""Advice on replicas, update strategies and PDBs that fits the workload. The audit and the drills share it."""

from __future__ import annotations

from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Workload
from sim.manifests.discover.scaling import (
    Obstacle,
    ScalingLimit,
    placement_obstacle,
    replica_obstacle,
    surge_obstacle,
    volume_obstacle,
)
from sim.manifests.pods import Pods
from sim.manifests.read.budgets import budget_over

PATCH_STRATEGY = (
    "With server-side apply, first run once: kubectl patch deploy NAME -p "
    """'{"spec":{"strategy":{"type":"Recreate","rollingUpdate":null}}}'"""
)
"""Such an apply keeps the ``rollingUpdate`` that the API server has defaulted, which is invalid beside Recreate."""
RECREATE = f"Set strategy to {{type: Recreate}}. {PATCH_STRATEGY}"
ALLOW_ONE_EVICTION = "Give the PDB maxUnavailable: 1, and no minAvailable."
_REPLICATE = "set up replication with failover, as an operator does"
_SHARE_THE_DATA = "first move that data to a ReadWriteMany volume or to object storage"


def second_pod_fix(inventory: Inventory, workload: Workload) -> str:
    """How a workload with one pod can avoid downtime."""
    if obstacle := replica_obstacle(inventory, workload):
        return _without_second_pod(obstacle)
    if workload.id.kind == "DaemonSet":
        return "Let it run on a second node, or accept the downtime."
    additions = "a PodDisruptionBudget with maxUnavailable: 1"
    if workload.traits.lacks_readiness_probe:
        additions = f"a readinessProbe and {additions}"
    fix = f"If two copies can run at once, {_raise_replicas(workload)}, and add {additions}."
    if placement := placement_obstacle(workload):
        fix += f" With {placement.what}, each pod needs a node of its own."
    return fix


def database_file_fix(path: str) -> str:
    """The same for an application with a database such as SQLite, which no kind of volume lets two pods share."""
    return f"Two pods cannot share the database {path}: move its data to a database server, or accept the downtime."


def _without_second_pod(obstacle: Obstacle) -> str:
    if obstacle.limit is ScalingLimit.SERVER:
        return f"A second {obstacle.what} pod would have other data: {_REPLICATE}, or accept the downtime."
    return f"Pods on two nodes cannot share {obstacle.what}: {_SHARE_THE_DATA}, or accept the downtime."


def _raise_replicas(workload: Workload) -> str:
    if workload.id.kind == "Pod":
        return "make it a Deployment with replicas: 2"
    if workload.traits.is_autoscaled:
        return "set its HPA's minReplicas to 2 (with KEDA, minReplicaCount)"
    return "set replicas to 2"


def rolling_update_fix(inventory: Inventory, workload: Workload) -> str:
    """How a Deployment can be updated without stopping all its pods at once, or else safely."""
    obstacle = surge_obstacle(inventory, workload)
    if obstacle is None:
        return "Use the strategy RollingUpdate with maxUnavailable: 0."
    if workload.replicas > 1:
        if volume := volume_obstacle(workload):
            return _without_second_pod(volume)
        return "Replace one pod at a time: use the strategy RollingUpdate with maxUnavailable: 1 and maxSurge: 0."
    if obstacle.is_about_data:
        return f"With {obstacle.what}, the old pod must stop first, so accept the downtime. {RECREATE}"
    return f"With {obstacle.what}, a new pod needs a free node. Without one, accept the downtime. {RECREATE}"


def one_replica_fix(inventory: Inventory, workload: Workload) -> str:
    """How to go back to one pod, with what its HPA, its PDB and its volume then need."""
    steps = ["Remove its HPA, and set replicas to 1." if workload.traits.is_autoscaled else "Set replicas to 1."]
    if _has_pdb_that_needs_a_pod(inventory, workload):
        steps.append(ALLOW_ONE_EVICTION)
    if volume_obstacle(workload) and is_updated_by_surge(workload):
        steps.append(RECREATE)
    return " ".join(steps)


def single_writer_fix(inventory: Inventory, workload: Workload) -> str:
    """What to do about several pods that have one volume."""
    obstacle = replica_obstacle(inventory, workload)
    if obstacle and obstacle.limit is ScalingLimit.SERVER:
        for_several = f"For several pods, give each its own volume and {_REPLICATE}."
    else:
        for_several = f"For several pods, {_SHARE_THE_DATA}."
    return f"{for_several} Until then: {one_replica_fix(inventory, workload)}"


def diverging_fix(inventory: Inventory, workload: Workload) -> str:
    """What to do about pods of a server that each have other data."""
    return f"Dump each pod's data first. Then {_REPLICATE}, or keep one pod: {one_replica_fix(inventory, workload)}"


def is_updated_by_surge(workload: Workload) -> bool:
    return workload.id.kind == "Deployment" and not workload.traits.is_recreated


def _has_pdb_that_needs_a_pod(inventory: Inventory, workload: Workload) -> bool:
    """Whether a PDB would block drains if the workload had one pod."""
    pdbs = Pods(inventory.objects, inventory.workloads).under_budgets()
    return any(workload in selected and not budget_over(spec, 1).evictable for _, spec, selected in pdbs)
