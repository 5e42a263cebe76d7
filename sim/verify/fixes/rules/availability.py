"""Update strategies, PodDisruptionBudgets and spreading."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from sim.facts import Problem
from sim.manifests.discover.model import Workload
from sim.manifests.discover.scaling import is_declared_cache, replica_obstacle, surge_obstacle
from sim.manifests.pods import Pods
from sim.manifests.read.budgets import forbids_eviction
from sim.manifests.read.values import mapping, selector
from sim.support.object_id import ObjectId
from sim.verify.events.drill_names import DRAINED, EVICTED
from sim.verify.fixes.change import (
    NO_RISK,
    OWN_NAME,
    OWN_SELECTOR,
    Change,
    Edit,
    Finding,
    NoPatchError,
    Verb,
    listed_at,
    value_at,
)
from sim.verify.fixes.costs import loses_data_with_pod
from sim.verify.fixes.rules.lifecycle import pause_before_stop
from sim.verify.fixes.rules.ports_and_selectors import labels_of, meant_workload
from sim.verify.fixes.yaml_editor import flow

_STRATEGY = ("spec", "strategy")
_ANTI_AFFINITY = ("affinity", "podAntiAffinity")


def surge_first(finding: Finding) -> Change:
    """Makes a rolling update start the new pod first, or stop the old one first where both would use the same data."""
    workload = finding.workload
    is_rolling = finding.object_id.kind == "Deployment" and value_at(finding.data, (*_STRATEGY, "type")) != "Recreate"
    obstacle = surge_obstacle(finding.inventory, workload)
    has_pvc = any(mount.claim for container in workload.containers for mount in container.mounts)
    if is_rolling and obstacle and obstacle.is_about_data and has_pvc:
        return recreate(finding)
    if obstacle or finding.servers:
        raise NoPatchError(finding.result.fix)
    if not is_rolling:
        raise NoPatchError("If two versions can run side by side, use a RollingUpdate with maxUnavailable: 0.")
    edits = [finding.set((*_STRATEGY, "rollingUpdate", "maxUnavailable"), 0, suits_all=True)]
    risk = NO_RISK
    if any(quota.created_in == workload.namespace for quota, _ in finding.inventory.of("ResourceQuota")):
        risk = "a rollout stalls if the ResourceQuota has no room for one more pod"
    if str(value_at(finding.data, (*_STRATEGY, "rollingUpdate", "maxSurge"))) in {"0", "0%"}:
        edits.append(finding.set((*_STRATEGY, "rollingUpdate", "maxSurge"), 1, suits_all=True))
        risk = "two versions would run side by side, which maxSurge: 0 has prevented"
    return Change("Start the new pod before the old one stops", tuple(edits), risk=risk)


def recreate(finding: Finding) -> Change:
    if finding.object_id.kind != "Deployment" or finding.workload.replicas > 1:
        raise NoPatchError("Run one replica with strategy Recreate, or a StatefulSet with volumeClaimTemplates.")
    edits = tuple(finding.turn_into(_STRATEGY, {"type": "Recreate"}))
    title = "Stop the old pod before the new one mounts its volume"
    return Change(title, edits, "Each update has downtime.", risk=NO_RISK)


def release_volume(finding: Finding) -> Change | None:
    """Changes to strategy Recreate, if the new pod waited for the old one's volume.

    A driver without an attach step refuses the second node only when it mounts, as FailedMount.
    """
    facts = finding.result.facts
    is_held = facts.reason == "FailedAttachVolume" or any("Multi-Attach" in event for event in facts.quotes)
    return recreate(finding) if is_held else None


def allow_eviction(finding: Finding) -> Change:
    """Sets ``maxUnavailable: 1`` in the one PDB that blocks. Step 1 names that PDB, and the drain its workload."""
    pdbs = list(_pdbs_about(finding))
    if len(pdbs) != 1 or finding.result.facts.problem is Problem.TWO_PDBS:
        raise NoPatchError(finding.result.fix)
    pdb, selected = pdbs[0]
    is_meant = forbids_eviction(mapping(finding.inventory.objects[pdb].get("spec")))
    if is_meant or any(workload.runs_to_completion for workload in selected):
        raise NoPatchError(finding.result.fix)
    edits = [Edit(pdb, Verb.SET, ("spec", "maxUnavailable"), 1)]
    if value_at(finding.inventory.objects[pdb], ("spec", "minAvailable")) is not None:
        edits.append(Edit(pdb, Verb.REMOVE, ("spec", "minAvailable")))
    servers = [server for server in finding.inventory.servers if server.workload in selected]
    if any(loses_data_with_pod(server) and not is_declared_cache(server) for server in servers):
        raise NoPatchError("Keep its data on a PVC first: today only this PDB keeps a drain from deleting it.")
    return Change("Let PDBs allow one eviction", tuple(edits), _cost_of_eviction(selected), risk=NO_RISK)


def _cost_of_eviction(selected: Sequence[Workload]) -> str:
    if sum(workload.replicas for workload in selected) != 1:
        return ""
    return "A drain now stops the only pod, with downtime until the next one is Ready."


def _pdbs_about(finding: Finding) -> Iterator[tuple[ObjectId, Sequence[Workload]]]:
    """The PDBs that are the finding's object or select it, each with the workloads that it selects."""
    for pdb, _, selected in _pods(finding).under_budgets():
        if finding.object_id == pdb or any(workload.id == finding.object_id for workload in selected):
            yield pdb, selected


def aim_budget(finding: Finding) -> Change:
    """Lets a PDB select the workload that was meant."""
    path = ("spec", "selector", "matchLabels")
    if value_at(finding.data, ("spec", "selector", "matchExpressions")):
        raise NoPatchError(finding.result.fix)
    wanted = value_at(finding.data, path) or {}
    edits = finding.turn_into(path, labels_of(meant_workload(finding, wanted), finding, wanted))
    return Change("Let PDBs select their workload's pods", tuple(edits), risk=NO_RISK)


def aim_spreading(finding: Finding) -> Change:
    """Lets the spreading terms that match no pod select the workload's own."""
    workload, pods = finding.workload, _pods(finding)
    edits: list[Edit] = []
    for path, term in _spreading_terms(finding, workload):
        label_selector = term.get("labelSelector")
        if label_selector is None:
            edits.append(finding.set((*path, "labelSelector"), OWN_SELECTOR))
        elif not pods.select(workload.namespace, selector(label_selector)) and not term.get("namespaces"):
            if label_selector.get("matchExpressions"):
                raise NoPatchError(f"Select its own pods: matchLabels: {flow(labels_of(workload, finding, {}))}.")
            labels = labels_of(workload, finding, label_selector.get("matchLabels") or {})
            edits += finding.turn_into((*path, "labelSelector", "matchLabels"), labels)
    if not edits or any("required" in str(edit.path) for edit in edits):  # with too few nodes, pods would stay Pending
        raise NoPatchError(finding.result.fix)
    is_binding = any(
        term.get("whenUnsatisfiable") == "DoNotSchedule" for _, term in _spreading_terms(finding, workload)
    )
    risk = "with DoNotSchedule, pods may stay Pending" if is_binding else NO_RISK
    return Change("Spread pods by their own labels", tuple(edits), risk=risk)


def keep_a_pod(finding: Finding) -> Change:
    """Fixes downtime by its reason: all pods went at once, or the one that was left did not get the requests."""
    if finding.result.facts.problem is not Problem.ALL_PODS_DOWN:
        return pause_before_stop(finding)
    if finding.result.aspect not in {DRAINED, EVICTED}:
        return surge_first(finding)
    if not (edits := tuple(_protection(finding))):
        raise NoPatchError(finding.result.fix)
    return Change("Spread pods over nodes, under a PDB", edits, risk=NO_RISK)


def second_replica(finding: Finding) -> Change | None:
    """Only advises: whether two copies of an application can run at once is not in its manifests."""
    has_database_file = bool(finding.result.facts.data_directory)
    if has_database_file or replica_obstacle(finding.inventory, finding.workload):
        return None
    raise NoPatchError(
        "If two copies of the application can run at once: set replicas to 2, add a PodDisruptionBudget with"
        " maxUnavailable: 1, and a topologySpreadConstraint on kubernetes.io/hostname with ScheduleAnyway."
    )


def _protection(finding: Finding) -> Iterator[Edit]:
    """Adds a PDB and a topology spread constraint, where the workload has none."""
    workload = finding.workload
    if not any(_pdbs_about(finding)):
        head = {"apiVersion": "policy/v1", "kind": "PodDisruptionBudget", "metadata": {"name": OWN_NAME}}
        yield Edit(
            finding.object_id, Verb.ADD_OBJECT, (), head | {"spec": {"maxUnavailable": 1, "selector": OWN_SELECTOR}}
        )
    if not any(_spreading_terms(finding, workload)):
        spread = {"maxSkew": 1, "topologyKey": "kubernetes.io/hostname", "whenUnsatisfiable": "ScheduleAnyway"}
        path = (*workload.path, "topologySpreadConstraints")
        yield Edit(finding.object_id, Verb.APPEND, path, [spread | {"labelSelector": OWN_SELECTOR}])


def _spreading_terms(finding: Finding, workload: Workload) -> Iterator[tuple[tuple[str | int, ...], Mapping[str, Any]]]:
    yield from listed_at(finding.data, (*workload.path, "topologySpreadConstraints"))
    anti_affinity = (*workload.path, *_ANTI_AFFINITY)
    yield from listed_at(finding.data, (*anti_affinity, "requiredDuringSchedulingIgnoredDuringExecution"))
    for path, preference in listed_at(
        finding.data, (*anti_affinity, "preferredDuringSchedulingIgnoredDuringExecution")
    ):
        yield (*path, "podAffinityTerm"), preference.get("podAffinityTerm") or {}


def _pods(finding: Finding) -> Pods:
    return Pods(finding.inventory.objects, finding.inventory.workloads)
