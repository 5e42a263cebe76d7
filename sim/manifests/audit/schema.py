"""Finds fields that Kubernetes' own kinds do not have, by a table of its OpenAPI schema.

A cluster may be newer than the table. So an unknown field is certain to be rejected only if it is a known one that is
misspelt or misplaced, or if no new field could have its name or its place.
"""

from __future__ import annotations

import difflib
import json
import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import cache
from pathlib import Path

from sim.facts import Facts
from sim.manifests.audit.remark import Remark
from sim.manifests.read.manifest_set import FieldPath
from sim.manifests.read.placeholders import MADE_UP, has_placeholder
from sim.support.marked_yaml import Plain
from sim.support.object_id import ObjectId
from sim.support.problems import spell_path

TABLE_FILE = Path(__file__).with_name("kubernetes_fields.json")
_FIELD_NAME = re.compile(r"[a-z][A-Za-z0-9]*")
_SIMILARITY = 0.8
_LEVELS_BELOW = 4
"""From a Deployment's spec to a container's fields."""


@dataclass(frozen=True, slots=True)
class _Table:
    """``types``: each field with the type of its value or entries, which is empty where nothing below is checked."""

    version: str
    kinds: Mapping[str, str]
    types: Mapping[str, Mapping[str, str]]


@dataclass(frozen=True, slots=True)
class UnknownField:
    """``owners``: the types on the way to it, the innermost last."""

    path: FieldPath
    owners: tuple[str, ...]
    is_null: bool

    @property
    def name(self) -> str:
        return str(self.path[-1])

    @property
    def meant(self) -> str:
        """The field that it is a misspelling of, if any."""
        by_lower_case = {field.lower(): field for field in _table().types[self.owners[-1]]}
        for similar in difflib.get_close_matches(self.name.lower(), by_lower_case, n=1, cutoff=_SIMILARITY):
            # New fields are often named so: restartPolicyRules came after restartPolicy.
            if not re.fullmatch(rf"{by_lower_case[similar]}[A-Z]\w+", self.name):
                return by_lower_case[similar]
        return ""


@cache
def _table() -> _Table:
    document = json.loads(TABLE_FILE.read_bytes())
    return _Table(document["version"], document["kinds"], document["types"])


def _type_of(data: Mapping[str, Plain]) -> str:
    return _table().kinds.get(f"{data.get('apiVersion')} {data.get('kind')}", "")


def has_field(data: Mapping[str, Plain], path: FieldPath) -> bool:
    """Whether the table has that field for the object's kind."""
    owner = _type_of(data)
    for key in (key for key in path if isinstance(key, str)):
        if not owner or key not in _table().types[owner]:
            return False
        owner = _table().types[owner][key]
    return bool(path)


def unknown_fields(data: Mapping[str, Plain]) -> list[UnknownField]:
    """Nothing for a kind or a version that the table lacks."""
    found: list[UnknownField] = []
    if owner := _type_of(data):
        _collect({key: value for key, value in data.items() if key != "sops"}, (), (owner,), found)
    return found


def _collect(value: Plain, path: FieldPath, owners: tuple[str, ...], found: list[UnknownField]) -> None:
    if isinstance(value, list):
        for index, entry in enumerate(value):
            _collect(entry, (*path, index), owners, found)
    elif isinstance(value, dict):
        fields = _table().types[owners[-1]]
        for key, inner in value.items():
            if inner_type := fields.get(key):
                _collect(inner, (*path, key), (*owners, inner_type), found)
            elif inner_type is None and not _is_replaced_later(str(key)):
                found.append(UnknownField((*path, key), owners, is_null=inner is None))


def _is_replaced_later(key: str) -> bool:
    """Whether it is a patch's directive, such as ``$patch``, or a placeholder."""
    return key.startswith("$") or has_placeholder(key) or bool(MADE_UP.search(key))


def remark_on(subject: ObjectId, field: UnknownField) -> Remark:
    """It begins with the words of an API server, so that both are the same finding in a comparison."""
    words = f'unknown field "{spell_path(field.path)}"'
    hint = _hint(field)
    # What an object has at its top and in its metadata has not changed for many years.
    is_settled = len(field.path) == 1 or field.owners[-1] == "V1ObjectMeta"
    may_be_newer = not hint and not is_settled and bool(_FIELD_NAME.fullmatch(field.name))
    if may_be_newer:
        hint = f", unless it is newer than Kubernetes {_table().version}"
    # Helm and kustomize drop some fields without a value.
    return Remark(
        subject, words + hint, field.path, doubtful=may_be_newer or field.is_null, facts=Facts(quotes=(words,))
    )


def _hint(field: UnknownField) -> str:
    if meant := field.meant:
        return f"; did you mean '{meant}'?"
    if any(field.name in _table().types[owner] for owner in field.owners[:-1]):
        return "; it is indented too far"
    for below, fields in _types_below(field.owners[-1]):
        if field.name in fields:
            return f"; it belongs under {'.'.join(below)}"
    return ""


def _types_below(owner: str) -> Iterator[tuple[Sequence[str], Mapping[str, str]]]:
    """Yields the path and the fields of each, the nearest first."""
    types = _table().types
    level: list[tuple[tuple[str, ...], str]] = [((), owner)]
    for _ in range(_LEVELS_BELOW):
        level = [((*path, key), inner) for path, outer in level for key, inner in types[outer].items() if inner]
        yield from ((path, types[inner]) for path, inner in level)
