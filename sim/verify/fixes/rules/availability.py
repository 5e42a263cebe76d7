"""Update strategies, PodDisruptionBudgets and spreading."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any

from sim.facts import Problem
from sim.manifests.discover.model import Workload
from sim.manifests.pods import Pods
from sim.manifests.read.values import selector
from sim.verify.checks.survives.availability import DRAINED, EVICTED
from sim.verify.fixes.change import (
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
from sim.verify.fixes.rules.lifecycle import pause_before_stop
from sim.verify.fixes.rules.ports_and_selectors import labels_of, meant_workload
from sim.verify.fixes.yaml_editor import flow

_STRATEGY = ("spec", "strategy")
_ANTI_AFFINITY = ("affinity", "podAntiAffinity")


def surge_first(found: Finding) -> Change:
    workload = found.workload
    if found.servers or any(mount.claim for each in workload.containers for mount in each.mounts):
        raise NoPatchError("Two of its pods must not use the same data: set strategy.type to Recreate.")
    if found.known.kind != "Deployment" or value_at(found.data, (*_STRATEGY, "type")) == "Recreate":
        raise NoPatchError("If two versions can run side by side, use a RollingUpdate with maxUnavailable: 0.")
    edits = [found.set((*_STRATEGY, "rollingUpdate", "maxUnavailable"), 0, suits_all=True)]
    if str(value_at(found.data, (*_STRATEGY, "rollingUpdate", "maxSurge"))) in {"0", "0%"}:
        edits.append(found.set((*_STRATEGY, "rollingUpdate", "maxSurge"), 1, suits_all=True))
    return Change("Start the new pod before the old one stops", tuple(edits))


def recreate(found: Finding) -> Change:
    if found.known.kind != "Deployment" or found.workload.replicas > 1:
        raise NoPatchError("Run one replica with strategy Recreate, or a StatefulSet with volumeClaimTemplates.")
    edits = tuple(found.turn_into(_STRATEGY, {"type": "Recreate"}))
    return Change("Stop the old pod before the new one mounts its volume", edits, "Each update has downtime.")


def release_volume(found: Finding) -> Change | None:
    """A driver without an attach step refuses the second node only when it mounts, as FailedMount."""
    facts = found.result.facts
    is_held = facts.reason == "FailedAttachVolume" or any("Multi-Attach" in event for event in facts.quotes)
    return recreate(found) if is_held else None


def allow_eviction(found: Finding) -> Change:
    """Step 1 names the budget, and the drain its workload."""
    budgets = [
        (known, selected)
        for known, _, selected in _pods(found).under_budgets()
        if found.known in (known, *(each.id for each in selected))
    ]
    has_two_pdbs = found.result.facts.problem is Problem.TWO_PDBS
    if len(budgets) != 1 or has_two_pdbs or any(each.runs_to_completion for each in budgets[0][1]):
        raise NoPatchError(found.result.mend)
    ((known, selected),) = budgets
    edits = [Edit(known, Verb.SET, ("spec", "maxUnavailable"), 1)]
    if value_at(found.inventory.objects[known], ("spec", "minAvailable")) is not None:
        edits.append(Edit(known, Verb.REMOVE, ("spec", "minAvailable")))
    cost = "A drain now stops the only pod: run two replicas to avoid that downtime."
    return Change("Let PDBs allow one eviction", tuple(edits), cost * (sum(each.replicas for each in selected) == 1))


def aim_budget(found: Finding) -> Change:
    path = ("spec", "selector", "matchLabels")
    if value_at(found.data, ("spec", "selector", "matchExpressions")):
        raise NoPatchError(found.result.mend)
    wanted = value_at(found.data, path) or {}
    edits = found.turn_into(path, labels_of(meant_workload(found, wanted), found, wanted))
    return Change("Let PDBs select their workload's pods", tuple(edits))


def aim_spreading(found: Finding) -> Change:
    workload, pods = found.workload, _pods(found)
    edits: list[Edit] = []
    for path, term in _spreading_terms(found, workload):
        written = term.get("labelSelector")
        if written is None:
            edits.append(found.set((*path, "labelSelector"), OWN_SELECTOR))
        elif not pods.select(workload.namespace, selector(written)) and not term.get("namespaces"):
            if written.get("matchExpressions"):
                raise NoPatchError(f"Select its own pods: matchLabels: {flow(labels_of(workload, found, {}))}.")
            own = labels_of(workload, found, written.get("matchLabels") or {})
            edits += found.turn_into((*path, "labelSelector", "matchLabels"), own)
    if not edits or any("required" in str(each.path) for each in edits):  # with too few nodes, pods would stay Pending
        raise NoPatchError(found.result.mend)
    return Change("Spread pods by their own labels", tuple(edits))


def keep_a_pod(found: Finding) -> Change:
    """All its pods went at once, or the one that was left did not get the requests."""
    if found.result.facts.problem is not Problem.ALL_PODS_DOWN:
        return pause_before_stop(found)
    if found.result.aspect not in {DRAINED, EVICTED}:
        return surge_first(found)
    if not (edits := tuple(_protection(found))):
        raise NoPatchError(found.result.mend)
    return Change("Spread pods over nodes, under a PDB", edits)


def second_replica(found: Finding) -> Change | None:
    if found.servers:
        return None
    raise NoPatchError(
        "If two copies of the application can run at once: set replicas to 2, add a PodDisruptionBudget with"
        " maxUnavailable: 1, and a topologySpreadConstraint on kubernetes.io/hostname with ScheduleAnyway."
    )


def _protection(found: Finding) -> Iterator[Edit]:
    workload = found.workload
    if not any(each.id == found.known for _, _, selected in _pods(found).under_budgets() for each in selected):
        head = {"apiVersion": "policy/v1", "kind": "PodDisruptionBudget", "metadata": {"name": OWN_NAME}}
        yield Edit(found.known, Verb.ADD_OBJECT, (), head | {"spec": {"maxUnavailable": 1, "selector": OWN_SELECTOR}})
    if not any(_spreading_terms(found, workload)):
        spread = {"maxSkew": 1, "topologyKey": "kubernetes.io/hostname", "whenUnsatisfiable": "ScheduleAnyway"}
        path = (*workload.path, "topologySpreadConstraints")
        yield Edit(found.known, Verb.APPEND, path, [spread | {"labelSelector": OWN_SELECTOR}])


def _spreading_terms(found: Finding, workload: Workload) -> Iterator[tuple[tuple[str | int, ...], Mapping[str, Any]]]:
    yield from listed_at(found.data, (*workload.path, "topologySpreadConstraints"))
    anti = (*workload.path, *_ANTI_AFFINITY)
    yield from listed_at(found.data, (*anti, "requiredDuringSchedulingIgnoredDuringExecution"))
    for path, each in listed_at(found.data, (*anti, "preferredDuringSchedulingIgnoredDuringExecution")):
        yield (*path, "podAffinityTerm"), each.get("podAffinityTerm") or {}


def _pods(found: Finding) -> Pods:
    return Pods(found.inventory.objects, found.inventory.workloads)
