"""The disruption budgets that a change of manifests changes, also by changing the number of pods."""

from __future__ import annotations

from dataclasses import dataclass

from sim.manifests.discover.workloads import read_workloads
from sim.manifests.pods import Pods
from sim.manifests.read.budgets import Budget
from sim.manifests.read.objects import Objects


@dataclass(frozen=True, slots=True)
class BudgetChange:
    """A PDB in both versions. ``old`` or ``new`` is None when that version does not have it."""

    name: str
    old: Budget | None
    new: Budget | None


def budget_changes(old: Objects, new: Objects) -> tuple[BudgetChange, ...]:
    before, after = map(_budgets, (old, new))
    changes = (BudgetChange(name, before.get(name), after.get(name)) for name in sorted({**before, **after}))
    return tuple(change for change in changes if change.old != change.new)


def _budgets(objects: Objects) -> dict[str, Budget]:
    budgets = Pods(objects, list(read_workloads(objects))).budgets()
    return {f"{known.created_in}/{known.name}": budget for known, budget in budgets.items()}
