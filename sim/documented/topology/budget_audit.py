"""The budgets of a topology that allow no eviction. They are not rendered, so no manifest shows them."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator

from sim.documented.topology.budgets import blocking_budgets
from sim.facts import Facts
from sim.manifests.audit.rules.budgets import DRAIN_BLOCKED
from sim.result import Place, Result, Severity
from sim.support.marked_yaml import read_marked
from sim.topology.model import Environment, Topology


def budget_findings(topology: Topology, environment: Environment, text: str, file: str) -> Iterator[Result]:
    """Reports the PDBs that block a drain.

    ``text`` and ``file`` are the topology's. A budget that another environment can use is a warning.
    """
    document = read_marked(text)
    blocked_in: Counter[tuple[int, str]] = Counter()
    for other in topology.environments.values():
        blocked_in.update((blocked.index, blocked.deployment) for blocked in blocking_budgets(topology, other))
    for blocked in blocking_budgets(topology, environment):
        everywhere = blocked_in[blocked.index, blocked.deployment] == len(topology.environments)
        severity = DRAIN_BLOCKED.severity if everywhere else Severity.WARNING
        needed = blocked.budget.min_available
        pods = blocked.fewest_pods
        message = f"minAvailable: {needed} with replicas: {pods} allows no eviction, so the PDB is not rendered"
        line = document.position(("disruptionBudgets", blocked.index)).value.line
        facts = Facts.about(needed, pods)
        yield DRAIN_BLOCKED.failed(
            f"PodDisruptionBudget {blocked.deployment}-pdb",
            message,
            place=Place(file, line),
            severity=severity,
            facts=facts,
            fix="In the topology, keep minAvailable below the service's replicas.",
        )
