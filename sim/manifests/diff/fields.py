"""Compares two versions of an object field by field, as Kubernetes understands them."""

from __future__ import annotations

import json
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from difflib import SequenceMatcher

from sim.manifests.read.objects import LAST_APPLIED
from sim.manifests.read.values import amount
from sim.support.marked_yaml import Plain

HIDDEN = "(not shown)"
# Written by the cluster, so they differ between a manifest and the same object exported from a cluster.
_SET_BY_CLUSTER = frozenset(
    {
        ("status",),
        *(
            ("metadata", key)
            for key in ("creationTimestamp", "generation", "managedFields", "resourceVersion", "selfLink", "uid")
        ),
        ("metadata", "annotations", LAST_APPLIED),
    }
)
_SECRET_VALUES = frozenset({"data", "stringData"})
# Entries of a list are the same entry when they agree in the first of these keys that all of them have.
_ENTRY_KEYS = ("name", "mountPath", "containerPort", "port", "key", "topologyKey", "ip", "host", "secretName")
_QUANTITIES = frozenset({"limits", "requests", "hard", "capacity", "default", "defaultRequest", "min", "max"})


@dataclass(frozen=True, slots=True)
class FieldChange:
    """A field that differs. ``old`` or ``new`` is None for a field that only the other version has."""

    path: str
    old: Plain
    new: Plain


def changed_fields(old: Mapping[str, Plain], new: Mapping[str, Plain]) -> tuple[FieldChange, ...]:
    """The fields that differ, in the order of the manifest. The values of a Secret are never shown."""
    secret = new.get("kind") == "Secret"
    return tuple(_hidden(change) if secret else change for change in _compare((), dict(old), dict(new)))


def _hidden(change: FieldChange) -> FieldChange:
    if change.path.partition(".")[0] not in _SECRET_VALUES:
        return change
    old, new = (None if value is None else HIDDEN for value in (change.old, change.new))
    return FieldChange(change.path, old, new)


def _compare(path: tuple[str, ...], old: Plain, new: Plain) -> Iterator[FieldChange]:
    if path in _SET_BY_CLUSTER:
        return
    if isinstance(old, dict) and isinstance(new, dict):
        for key in {**old, **new}:
            yield from _compare((*path, key), old.get(key), new.get(key))
        return
    if isinstance(old, list) and isinstance(new, list):
        yield from _compare_lists(path, old, new)
        return
    old, new = _as_written(path, old), _as_written(path, new)
    if _text(old) != _text(new) and not (_is_quantity(path) and _same_quantity(old, new)):
        yield FieldChange(_spelt(path), old, new)


def _as_written(path: tuple[str, ...], value: Plain) -> Plain:
    """A mapping that only one version has, without what the cluster has set in it; None if that was all."""
    if not isinstance(value, dict):
        return value
    written = {key: item for key, item in value.items() if (*path, key) not in _SET_BY_CLUSTER}
    return None if value and not written else written


def _compare_lists(path: tuple[str, ...], old: list[Plain], new: list[Plain]) -> Iterator[FieldChange]:
    key = next((key for key in _ENTRY_KEYS if _identifies(key, old) and _identifies(key, new)), None)
    if key is None:
        yield from _compare_sequences(path, old, new)
        return
    before = _by_key(key, old)
    after = _by_key(key, new)
    for entry in {**before, **after}:
        yield from _compare((*path, f"[{entry}]"), before.get(entry), after.get(entry))
    kept = [entry for entry in before if entry in after]
    moved = [entry for entry in after if entry in before]
    if kept != moved:
        yield FieldChange(f"{_spelt(path)} (order)", ", ".join(kept), ", ".join(moved))


def _identifies(key: str, entries: Sequence[Plain]) -> bool:
    values = [entry.get(key) for entry in entries if isinstance(entry, dict)]
    named = [value for value in values if isinstance(value, (str, int))]
    return len(named) == len(entries) == len(set(map(str, named)))


def _by_key(key: str, entries: Sequence[Plain]) -> dict[str, Plain]:
    return {str(entry[key]): entry for entry in entries if isinstance(entry, dict)}


def _compare_sequences(path: tuple[str, ...], old: list[Plain], new: list[Plain]) -> Iterator[FieldChange]:
    """Entries without a name: those that both have, in the same order, are the same; the others are paired in order."""
    matcher = SequenceMatcher(None, list(map(_text, old)), list(map(_text, new)), autojunk=False)
    for action, old_start, old_end, new_start, new_end in matcher.get_opcodes():
        if action == "equal":
            continue
        for offset in range(max(old_end - old_start, new_end - new_start)):
            before, after = old_start + offset, new_start + offset
            yield from _compare(
                (*path, f"[{before if before < old_end else after}]"),
                old[before] if before < old_end else None,
                new[after] if after < new_end else None,
            )


def _text(value: Plain) -> str:
    return json.dumps(value, sort_keys=True)


def _is_quantity(path: tuple[str, ...]) -> bool:
    return not _QUANTITIES.isdisjoint(path[-2:-1]) or path[-1] in {"storage", "sizeLimit"}


def _same_quantity(old: Plain, new: Plain) -> bool:
    """Whether they are equal as quantities: ``1000m`` is ``1``, and ``1Gi`` is ``1024Mi``."""
    return str(old) == str(new) or (amount(old) is not None and amount(old) == amount(new))


def _spelt(path: tuple[str, ...]) -> str:
    """Writes a path as ``spec.template.spec.containers[web].image``; a key with a dot of its own is in quotes."""
    spelt = ""
    for number, part in enumerate(path):
        if part.startswith("["):
            spelt += part
        else:
            spelt += f"{'.' if number else ''}{json.dumps(part) if '.' in part else part}"
    return spelt
