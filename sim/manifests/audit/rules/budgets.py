"""Finds disruption budgets that block node drains or protect nothing."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from sim.facts import Facts, Problem
from sim.manifests.audit.audited import Audited
from sim.manifests.audit.model import AuditRule, Remark, Severity
from sim.manifests.audit.scaling_advice import ALLOW_ONE_EVICTION
from sim.manifests.discover.model import Workload
from sim.manifests.pods import label_values, names_single_pods
from sim.manifests.read.budgets import forbids_eviction
from sim.manifests.read.values import mapping, selector
from sim.support.object_id import ObjectId
from sim.support.plain import at

_SELECTOR = ("spec", "selector")
ONE_PDB = "Let only one PodDisruptionBudget select its pods."
ON_PURPOSE = f"If that is intended, plan how its pods are moved before each drain. If not: {ALLOW_ONE_EVICTION}"
_WITHOUT_SCALE = frozenset({"Job", "CronJob", "DaemonSet"})
_MAX_SHORT_TTL_S = 600


def _drain(audited: Audited) -> Iterator[Remark]:
    budgets = audited.pods.budgets()
    first: dict[ObjectId, ObjectId] = {}
    for known, spec, selected in audited.pods.under_budgets():
        key = "minAvailable" if spec.get("maxUnavailable") is None else "maxUnavailable"
        evicted = [
            workload for workload in selected if workload.id.kind != "DaemonSet" and workload.replicas
        ]  # a drain leaves those
        without_scale = (workload for workload in selected if workload.id.kind in _WITHOUT_SCALE)
        unscaled = min(without_scale, key=lambda workload: _is_soon_deleted(audited, workload), default=None)
        budget = budgets[known]
        is_meant = forbids_eviction(spec)
        is_drained = bool(evicted) if is_meant else all(workload.id.kind != "DaemonSet" for workload in selected)
        if evicted and unscaled and not is_meant and (key == "maxUnavailable" or isinstance(spec.get(key), str)):
            message = f"{key}: {spec[key]} cannot be computed over the pods of {unscaled.id}: while one exists, "
            facts = Facts.about(key, spec[key], unscaled.id)
            fix = _allow_eviction(selected)
            message += "no pod of the PDB may be evicted"
            is_passing = _is_soon_deleted(audited, unscaled) and bool(budget.evictable)
            yield Remark(known, message, ("spec", key), doubtful=is_passing, expected=is_passing, facts=facts, fix=fix)
        elif budget.pods and not budget.evictable and is_drained:
            pods = f"none of its {budget.pods} pods may" if budget.pods > 1 else "its only pod may not"
            facts = Facts.about(budget.pods, replicas_of=[workload.id for workload in selected])
            fix = ON_PURPOSE if is_meant else _allow_eviction(selected)
            message = f"{pods} be evicted: a drain never ends"
            yield Remark(known, message, ("spec", key), doubtful=is_meant, facts=facts, fix=fix)
        if names_single_pods(selector(spec.get("selector"))):
            continue
        shared = [workload for workload in evicted if first.setdefault(workload.id, known) != known]
        if shared:
            message = f"the pods of {shared[0].id} are also under PDB {first[shared[0].id].name}"
            facts = Facts(problem=Problem.TWO_PDBS, referenced=str(first[shared[0].id]), values=(str(shared[0].id),))
            message += ": a pod under two PDBs cannot be evicted"
            yield Remark(known, message, _SELECTOR, facts=facts, fix=ONE_PDB)


def _is_soon_deleted(audited: Audited, workload: Workload) -> bool:
    """Whether it is a Job whose pods go once it has succeeded, so that a drain only has to wait."""
    job = audited.objects[workload.id]
    ttl_s = at(job, "spec", "ttlSecondsAfterFinished")
    annotations = mapping(at(job, "metadata", "annotations"))
    policies = (
        f"{annotations.get('helm.sh/hook-delete-policy')} {annotations.get('argocd.argoproj.io/hook-delete-policy')}"
    )
    is_deleted = (isinstance(ttl_s, int) and ttl_s <= _MAX_SHORT_TTL_S) or "succeeded" in policies.lower()
    return workload.id.kind == "Job" and is_deleted


def _allow_eviction(selected: Sequence[Workload]) -> str:
    """The advice for a PDB over these workloads. It never adds replicas, which not every workload can run."""
    steps = [
        f"Give the pods of {workload.id} labels that the PDB does not select."
        for workload in selected
        if workload.id.kind in _WITHOUT_SCALE
    ]
    steps.append(ALLOW_ONE_EVICTION)
    if sum(workload.replicas for workload in selected if workload.id.kind not in _WITHOUT_SCALE) == 1:
        steps.append("A drain then stops the only pod: no PDB can prevent that downtime.")
    return " ".join(steps)


def _idle(audited: Audited) -> Iterator[Remark]:
    for known, spec, selected in audited.pods.under_budgets():
        wanted = selector(spec.get("selector"))
        if not selected and not audited.pods.made_elsewhere(known.created_in, wanted):
            remark = Remark(known, "selects no pod of these manifests", _SELECTOR)
            yield audited.unless_operated(remark, known.created_in, *label_values(wanted))


DRAIN_BLOCKED = AuditRule(
    "drain-blocked",
    Severity.ERROR,
    "A PodDisruptionBudget blocks node drains",
    finds="A PodDisruptionBudget never allows an eviction: it requires every pod, a pod is selected by two PDBs, or "
    "`maxUnavailable` or a percentage covers pods of a Job or a DaemonSet. A Job that is deleted within ten "
    "minutes of its success is only a note. `maxUnavailable: 0` or `0%` and `minAvailable: 100%` block on purpose, "
    "and are a warning. A topology's PDB that would block is "
    "not rendered; that is a warning if another environment has enough replicas for it."
    " Step 5 of `sim verify` reports it when a real eviction is blocked although all pods are Ready.",
    reason="`kubectl drain` retries the eviction forever, so node upgrades and scale-downs hang, or end by force.",
    fix=f"{ALLOW_ONE_EVICTION} Select each pod by one PDB, and no Job's pods.",
    check=_drain,
)
RULES = (
    DRAIN_BLOCKED,
    AuditRule(
        "budget-without-pods",
        Severity.WARNING,
        "A PodDisruptionBudget selects no pods",
        finds="The selector of a PodDisruptionBudget matches no pod template in its namespace.",
        reason="The intended workload is not protected: a node drain may evict all of its pods at once.",
        fix="Set the PDB's spec.selector to the labels of the workload's pod template. Unless that has more replicas "
        "than minAvailable, use maxUnavailable: 1 instead, or the PDB blocks drains.",
        check=_idle,
    ),
)
