"""The order in which Helm and Argo CD start the programs of a first installation: hooks and sync waves. Pure.

Without it a migration, its application and a smoke test would race, and the loser would be reported as broken.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass
from enum import IntEnum

from sim.manifests.discover.connections.dependencies import dependencies, reachable
from sim.manifests.discover.containers import at
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Workload
from sim.support.object_id import ObjectId

_HELM_HOOK = "helm.sh/hook"
_HELM_WEIGHT = "helm.sh/hook-weight"
_ARGO_HOOK = "argocd.argoproj.io/hook"
_ARGO_WAVE = "argocd.argoproj.io/sync-wave"


class _Phase(IntEnum):
    BEFORE = 0
    MAIN = 1
    AFTER = 2


@dataclass(frozen=True, slots=True, order=True)
class _Position:
    """``name`` is set for Helm's hooks, which run one by one, also those of one weight."""

    phase: _Phase
    wave: int
    name: str = ""


@dataclass(frozen=True, slots=True)
class Stage:
    """Programs that are applied together, once those in ``awaited`` are Ready or have completed."""

    programs: Sequence[Workload]
    awaited: Sequence[Workload]


def stages_of(programs: Sequence[Workload], inventory: Inventory) -> list[Stage]:
    """The programs in their order. The first stage awaits nothing; without hooks and waves it is the only one."""
    predecessors = _predecessors(programs, inventory)
    stages = []
    applied: set[ObjectId] = set()
    while len(applied) < len(programs):
        due = [program for program in programs if program.id not in applied and predecessors[program.id] <= applied]
        awaited = {earlier for program in due for earlier in predecessors[program.id]}
        stages.append(Stage(due, [program for program in programs if program.id in awaited]))
        applied |= {program.id for program in due}
    return stages


def _predecessors(programs: Sequence[Workload], inventory: Inventory) -> dict[ObjectId, set[ObjectId]]:
    """Those that each program waits for. They all have an earlier position, so there is no cycle."""
    positions = {program.id: _position(program, inventory) for program in programs}
    has_one_position = len(set(positions.values())) <= 1
    needs = {} if has_one_position else _needs(inventory)

    def waits_for(later: Workload, earlier: Workload) -> bool:
        # Another namespace, or a program that an earlier one needs, may belong to a release that is installed first.
        if earlier.namespace != later.namespace or positions[earlier.id] >= positions[later.id]:
            return False
        if str(later.id) in needs[earlier.id]:
            return False
        # Helm waits for ordinary workloads only with --wait, and an application may wait for its post-install hook.
        is_helm_hook = bool(positions[later.id].name)
        return not is_helm_hook or bool(positions[earlier.id].name) or str(earlier.id) in needs[later.id]

    return {later.id: {earlier.id for earlier in programs if waits_for(later, earlier)} for later in programs}


def _needs(inventory: Inventory) -> Mapping[ObjectId, Collection[str]]:
    """The workloads that each one names, and those that these name."""
    named = dependencies(inventory)
    edges = {str(client): list(map(str, targets)) for client, targets in named.items()}
    return {client: reachable(str(client), edges) for client in named}


def _position(program: Workload, inventory: Inventory) -> _Position:
    def annotation(name: str) -> str:
        return str(at(inventory.objects[program.id], "metadata", "annotations", name) or "").strip()

    def number(name: str) -> int:
        return int(annotation(name)) if re.fullmatch(r"[+-]?[0-9]{1,9}", annotation(name)) else 0

    argo_hook, helm_hook = annotation(_ARGO_HOOK), annotation(_HELM_HOOK)
    if helm_hook and not argo_hook and program.runs_to_completion:
        phase = _Phase.BEFORE if "pre-install" in helm_hook else _Phase.AFTER
        return _Position(phase, number(_HELM_WEIGHT), program.name)
    if "PreSync" in argo_hook:
        return _Position(_Phase.BEFORE, number(_ARGO_WAVE))
    return _Position(_Phase.AFTER if argo_hook == "PostSync" else _Phase.MAIN, number(_ARGO_WAVE))
