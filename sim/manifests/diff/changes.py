"""Compares two versions of manifests and collects all differences."""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Collection, Iterator
from dataclasses import dataclass
from pathlib import Path

from sim.manifests.diff.budgets import BudgetChange, budget_changes
from sim.manifests.diff.connections import ConnectionChanges, connection_changes
from sim.manifests.diff.fields import FieldChange, changed_fields
from sim.manifests.diff.permissions import Grant, permission_changes
from sim.manifests.read.objects import ObjectId, ObjectPair, read_objects
from sim.topology.policy.loading import read_manifests
from sim.topology.policy.tree import read_tree

# Kustomize appends a content hash to a generated name, from an alphabet of sixteen characters.
_GENERATED = re.compile(r"(.+)-[2456789bcdfghkmt]{10}")


@dataclass(frozen=True, slots=True)
class ObjectChange:
    """``old`` is None for a new object, ``new`` for a removed one; their names differ when kustomize generates them."""

    old: ObjectId | None
    new: ObjectId | None
    fields: tuple[FieldChange, ...] = ()


@dataclass(frozen=True, slots=True)
class ManifestChanges:
    """``notes`` list what the manifests alone do not determine; ``unchanged`` counts objects."""

    objects: tuple[ObjectChange, ...]
    unchanged: int
    connections: ConnectionChanges
    granted: tuple[Grant, ...]
    revoked: tuple[Grant, ...]
    budgets: tuple[BudgetChange, ...]
    notes: tuple[str, ...] = ()


def compare_manifests(old: Path, new: Path) -> ManifestChanges:
    """Compare two folders of manifests, or files. Raises BadInput with all errors of the first that has any."""
    trees = read_tree(old), read_tree(new)
    before, after = map(read_manifests, trees)
    pair = read_objects(*trees)
    objects = tuple(_object_changes(pair))
    granted, revoked = permission_changes(pair.old, pair.new)
    return ManifestChanges(
        objects,
        pair.same + len(pair.new) - sum(change.new is not None for change in objects),
        connection_changes(before, after),
        granted,
        revoked,
        budget_changes(pair.old, pair.new, before.workloads, after.workloads),
        tuple(dict.fromkeys((*before.left_out, *after.left_out))),
    )


def _object_changes(pair: ObjectPair) -> Iterator[ObjectChange]:
    renamed = _renamed(pair.old.keys() - pair.new.keys(), pair.new.keys() - pair.old.keys())
    replaced = set(renamed.values())
    for known in sorted({*pair.old, *pair.new} - replaced):
        successor = renamed.get(known, known)
        if known not in pair.old:
            yield ObjectChange(None, known)
        elif successor not in pair.new:
            yield ObjectChange(known, None)
        else:
            fields = changed_fields(pair.old[known], pair.new[successor])
            if fields:
                yield ObjectChange(known, successor, fields)


def _renamed(gone: Collection[ObjectId], added: Collection[ObjectId]) -> dict[ObjectId, ObjectId]:
    """Generated objects whose contents, and so their names, have changed: old → new."""
    alike: dict[tuple[str, ...], tuple[list[ObjectId], list[ObjectId]]] = defaultdict(lambda: ([], []))
    for side, objects in enumerate((gone, added)):
        for known in objects:
            generated = _GENERATED.fullmatch(known.name) if known.kind in {"ConfigMap", "Secret"} else None
            if generated:
                alike[known.namespace, known.kind, generated[1]][side].append(known)
    return {old[0]: new[0] for old, new in alike.values() if len(old) == len(new) == 1}
