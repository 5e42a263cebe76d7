"""Compares two versions of manifests and collects all differences."""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Collection, Iterator
from dataclasses import dataclass

from sim.manifests.diff.budgets import BudgetChange, budget_changes
from sim.manifests.diff.connections import ConnectionChanges, connection_changes
from sim.manifests.diff.fields import FieldChange, changed_fields
from sim.manifests.diff.permissions import Grant, permission_changes
from sim.manifests.diff.updates import RefusedUpdate, refused_updates
from sim.manifests.read.manifest_set import ManifestSet
from sim.manifests.read.objects import Objects
from sim.manifests.read.policies import policies_and_pods
from sim.support.object_id import ObjectId

# Kustomize appends a content hash to a generated name, from an alphabet of sixteen characters.
_GENERATED = re.compile(r"(.+)-[2456789bcdfghkmt]{10}")


@dataclass(frozen=True, slots=True)
class ObjectChange:
    """An object that was added, removed or changed.

    ``old`` is None for a new object, ``new`` for a removed one; their names differ when kustomize generates them.
    """

    old: ObjectId | None
    new: ObjectId | None
    fields: tuple[FieldChange, ...] = ()


@dataclass(frozen=True, slots=True)
class ManifestChanges:
    """All differences between two versions.

    ``notes`` list what the manifests alone do not determine; ``unchanged`` counts objects.
    """

    objects: tuple[ObjectChange, ...]
    unchanged: int
    connections: ConnectionChanges
    granted: tuple[Grant, ...]
    revoked: tuple[Grant, ...]
    budgets: tuple[BudgetChange, ...]
    notes: tuple[str, ...] = ()
    refused: tuple[RefusedUpdate, ...] = ()
    server: str = ""
    """The version of the API server that ``refused`` comes from, if one was asked."""


def compare_sets(old: ManifestSet, new: ManifestSet) -> ManifestChanges:
    """Compares two versions.

    Raises BadInput with all errors of the first version that has any: what is unread would look removed.
    """
    before = policies_and_pods(old)
    after = policies_and_pods(new)
    objects = tuple(_object_changes(old.objects, new.objects))
    granted, revoked = permission_changes(old.objects, new.objects)
    return ManifestChanges(
        objects=objects,
        unchanged=len(new.objects) - sum(change.new is not None for change in objects),
        connections=connection_changes(before, after),
        granted=granted,
        revoked=revoked,
        budgets=budget_changes(old.objects, new.objects),
        notes=tuple(dict.fromkeys((*old.notes, *before.left_out, *new.notes, *after.left_out))),
        refused=tuple(refused_updates(old.objects, new, None)),
    )


def _object_changes(old: Objects, new: Objects) -> Iterator[ObjectChange]:
    renamed = _find_renames(old.keys() - new.keys(), new.keys() - old.keys())
    replaced = set(renamed.values())
    for known in sorted({*old, *new} - replaced):
        successor = renamed.get(known, known)
        if known not in old:
            yield ObjectChange(None, known)
        elif successor not in new:
            yield ObjectChange(known, None)
        elif old[known] != new[successor] and (fields := changed_fields(old[known], new[successor])):
            yield ObjectChange(known, successor, fields)


def _find_renames(gone: Collection[ObjectId], added: Collection[ObjectId]) -> dict[ObjectId, ObjectId]:
    """Generated objects whose contents, and so their names, have changed: old → new."""
    alike: dict[tuple[str, ...], tuple[list[ObjectId], list[ObjectId]]] = defaultdict(lambda: ([], []))
    for side, objects in enumerate((gone, added)):
        for known in objects:
            generated = _GENERATED.fullmatch(known.name) if known.kind in {"ConfigMap", "Secret"} else None
            if generated:
                alike[known.namespace, known.kind, generated[1]][side].append(known)
    return {old[0]: new[0] for old, new in alike.values() if len(old) == len(new) == 1}
