"""The workloads of the map, and how all pictures name them."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable
from dataclasses import dataclass

from sim.manifests.discover.dependencies import dependencies
from sim.manifests.discover.inventory import Inventory


@dataclass(frozen=True, slots=True)
class WorkloadRow:
    """``pods``: None where nodes or a schedule decide. ``server``: the software, if it is one."""

    subject: str
    pods: int | None
    server: str = ""
    needs: tuple[str, ...] = ()


def workload_rows(inventory: Inventory) -> tuple[WorkloadRow, ...]:
    needs, servers = dependencies(inventory), {each.workload.id: each.store.title for each in inventory.stateful}
    workloads = {each.id: each for each in (*inventory.workloads, *(one.workload for one in inventory.operated))}
    return tuple(
        WorkloadRow(
            str(known),
            None if each.runs_to_completion or known.kind == "DaemonSet" else each.replicas,
            servers.get(known, ""),
            tuple(sorted(str(one) for one in needs.get(known, ()) if one in workloads)),
        )
        for known, each in workloads.items()
    )


def short_names(subjects: Iterable[str]) -> dict[str, str]:
    """The shortest name of each that no other has: without kind and namespace, without kind, or whole."""
    forms = {each: (each.partition(" ")[2].rpartition("/")[2], each.partition(" ")[2]) for each in subjects}
    taken = Counter(form for own in forms.values() for form in set(own))
    return {each: next((form for form in own if form and taken[form] == 1), each) for each, own in forms.items()}
