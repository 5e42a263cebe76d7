"""The workloads of the map, and how all pictures name them."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable
from dataclasses import dataclass

from sim.manifests.discover.connections.dependencies import dependencies
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Workload


@dataclass(frozen=True, slots=True)
class WorkloadRow:
    """``pods``: None where nodes or a schedule decide. ``server``: the software, if it is one."""

    subject: str
    pods: int | None
    server: str = ""
    needs: tuple[str, ...] = ()


def workload_rows(inventory: Inventory) -> tuple[WorkloadRow, ...]:
    needs = dependencies(inventory)
    software = {server.workload.id: server.store.title for server in inventory.stateful}
    operated = (server.workload for server in inventory.operated)
    workloads = {workload.id: workload for workload in (*inventory.workloads, *operated)}
    return tuple(
        WorkloadRow(
            subject=str(object_id),
            pods=_pods(workload),
            server=software.get(object_id, ""),
            needs=tuple(sorted(str(needed) for needed in needs.get(object_id, ()) if needed in workloads)),
        )
        for object_id, workload in workloads.items()
    )


def _pods(workload: Workload) -> int | None:
    return None if workload.runs_to_completion or workload.id.kind == "DaemonSet" else workload.replicas


def short_names(subjects: Iterable[str]) -> dict[str, str]:
    """The shortest name of each that no other has: without kind and namespace, without kind, or whole."""
    candidates = {subject: _abbreviations(subject) for subject in subjects}
    uses = Counter(name for names in candidates.values() for name in set(names))
    return {
        subject: next((name for name in names if name and uses[name] == 1), subject)
        for subject, names in candidates.items()
    }


def _abbreviations(subject: str) -> tuple[str, str]:
    """``web`` and ``shop/web``, for ``Deployment shop/web``."""
    without_kind = subject.partition(" ")[2]
    return without_kind.rpartition("/")[2], without_kind
