"""The disruption budgets that a change of manifests changes, also by changing the number of pods."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

from sim.manifests.read.budgets import Budget, budgets_of
from sim.manifests.read.objects import Objects
from sim.topology.policy.workloads import Workload


@dataclass(frozen=True, slots=True)
class BudgetChange:
    """``old`` or ``new`` is None when that version has no such budget."""

    name: str
    old: Budget | None
    new: Budget | None


def budget_changes(
    old: Objects, new: Objects, old_workloads: Sequence[Workload], new_workloads: Sequence[Workload]
) -> tuple[BudgetChange, ...]:
    before, after = (
        {f"{known.namespace or 'default'}/{known.name}": budget for known, budget in budgets_of(*version).items()}
        for version in ((old, old_workloads), (new, new_workloads))
    )
    changes = (BudgetChange(name, before.get(name), after.get(name)) for name in sorted({**before, **after}))
    return tuple(change for change in changes if change.old != change.new)
