"""The one-line changes that a field allows: it is dropped, gets another value, or swaps values with a neighbour."""

from __future__ import annotations

import copy
import json
import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from functools import reduce
from operator import getitem
from typing import Any

from tests.bench.mistakes.applications import Manifest

FieldPath = tuple[Any, ...]
"""The manifest's index, and then keys and indexes. In a file of a ConfigMap, the last is a line's."""

_MAX_VALUES_IN_A_LINE = 3
_OPPOSITES = {"true": "false", "false": "true", "yes": "no", "no": "yes"}
_WORD = re.compile(r"[A-Za-z]\w*|\d+")
_KEPT_KINDS = {"Namespace", "SecretStore", "ExternalSecret"}
"""The namespace is the measure's own, and there is no Vault to tell a wrong reference from a right one."""
_KEPT_KEYS = {"apiVersion", "kind", "namespace", "host", "admin"}
"""``host`` is the shop's public name, and ``admin`` the password that a journey signs up with."""
_KEPT_LINES = {"OFFLINE_MODE = true", "[cron.update_checker]", "ENABLED = false"}
"""They keep Gitea from looking for hosts outside."""


class _File(list):
    """The lines of a text, which are changed like the entries of a list."""


@dataclass(frozen=True, slots=True)
class Change:
    """Without a new ``value`` or a field that it is ``swapped_with``, the field is dropped."""

    path: FieldPath
    value: Any = None
    swapped_with: FieldPath = ()


class Fields:
    """The fields of one deployment's manifests."""

    def __init__(self, manifests: Sequence[Manifest]) -> None:
        self._manifests = manifests
        self._tree = _split_files(list(manifests))
        self.paths = [path for path in _paths_below(self._tree) if self._may_change(path)]
        self._values = {path: self._at(path) for path in self.paths if _is_value(self._at(path))}

    def changes_of(self, path: FieldPath) -> list[list[Change]]:
        """One list for each kind of change that the field allows."""
        is_only_child = len(self._at(path[:-1])) == 1  # dropping its parent is the same mistake
        kinds = [] if is_only_child or path[1:] == ("metadata", "name") else [[Change(path)]]
        if path in self._values:
            # Only a registry can tell a misspelt image from a private one, and none is asked.
            altered = () if path[-1] == "image" else _altered(self._values[path])
            kinds.append([Change(path, value) for value in altered if value != self._values[path]])
            kinds.append([Change(path, value) for value in self._used_elsewhere(path)])
            kinds.append([Change(path, swapped_with=other) for other in self._others(path) if _adjoin(path, other)])
        return [changes for changes in kinds if changes]

    def changed(self, change: Change) -> list[Manifest]:
        index = change.path[0]
        tree = {index: copy.deepcopy(self._tree[index])}
        parent = reduce(getitem, change.path[:-1], tree)
        if other := change.swapped_with:
            parent[change.path[-1]] = self._at(other)
            reduce(getitem, other[:-1], tree)[other[-1]] = self._at(change.path)
        elif change.value is None:
            del parent[change.path[-1]]
        else:
            parent[change.path[-1]] = change.value
        return [*self._manifests[:index], _join_files(tree[index]), *self._manifests[index + 1 :]]

    def describe(self, change: Change) -> str:
        """The difference, in one line."""
        manifest = self._tree[change.path[0]]
        before = f"{manifest['kind']} {manifest['metadata']['name']}, {self._line(change.path)}"
        if change.swapped_with:
            return f"{before} swapped with {self._line(change.swapped_with)}"
        return f"{before} dropped" if change.value is None else f"{before} -> {json.dumps(change.value)}"

    def _line(self, path: FieldPath) -> str:
        text = ""
        for length, key in enumerate(path[1:], 2):
            node = self._at(path[:length])
            label = node.get("name", key) if isinstance(node, dict) else key
            text += f"[{label}]" if isinstance(key, int) else f".{key}"
        return f"{text.removeprefix('.spec.template.spec').lstrip('.')}: {json.dumps(self._at(path))}"

    def _at(self, path: FieldPath) -> Any:
        return reduce(getitem, path, self._tree)

    def _may_change(self, path: FieldPath) -> bool:
        manifest = self._tree[path[0]]
        is_only_for_journey = manifest.get("stringData", {}).keys() == {"admin"}
        if len(path) < 3 or manifest["kind"] in _KEPT_KINDS or is_only_for_journey or path[-1] in _KEPT_KEYS:
            return False
        values = list(values_in(self._at(path)))
        return len(values) <= _MAX_VALUES_IN_A_LINE and _KEPT_LINES.isdisjoint(values)

    def _others(self, path: FieldPath) -> Iterator[FieldPath]:
        """The fields with another value of the same type."""
        own = self._values[path]
        return (other for other, value in self._values.items() if type(value) is type(own) and value != own)

    def _used_elsewhere(self, path: FieldPath) -> list[Any]:
        """The values of the same field in other places, as after copying a line."""
        if isinstance(path[-1], int):
            return []
        alike = (other for other in self._others(path) if _keys(other)[-2:] == _keys(path)[-2:])
        return sorted({self._values[other] for other in alike})


def values_in(node: Any) -> Iterator[Any]:
    """All strings, numbers and booleans in it."""
    if _is_value(node):
        yield node
    for _, child in _children(node):
        yield from values_in(child)


def _altered(value: Any) -> Iterator[Any]:
    """The value with one word or number changed. No name gains a dot, so a host stays one of its namespace."""
    if isinstance(value, bool):
        yield not value
    elif isinstance(value, int):
        yield from (value + 1, value // 10)
    else:
        for match in _WORD.finditer(value):
            for word in _altered_word(match[0]):
                yield f"{value[: match.start()]}{word}{value[match.end() :]}"


def _altered_word(word: str) -> list[Any]:
    if word.isdigit():
        return list(_altered(int(word)))
    return [_OPPOSITES[word]] if word in _OPPOSITES else [word + word[-1], f"{word}-old"]


def _adjoin(path: FieldPath, other: FieldPath) -> bool:
    """Whether they are the same field of two entries that follow each other, or a Service's two port numbers."""
    if len(path) != len(other) or path[0] != other[0]:
        return False
    (key, other_key), *more = (pair for pair in zip(path, other, strict=True) if pair[0] != pair[1])
    if more:
        return False
    return abs(key - other_key) == 1 if isinstance(key, int) else {key, other_key} == {"port", "targetPort"}


def _keys(path: FieldPath) -> list[str]:
    return [key for key in path if isinstance(key, str)]


def _is_value(node: Any) -> bool:
    return not isinstance(node, dict | list)


def _children(node: Any) -> list[tuple[Any, Any]]:
    if _is_value(node):
        return []
    return list(node.items() if isinstance(node, dict) else enumerate(node))


def _paths_below(node: Any, path: FieldPath = ()) -> Iterator[FieldPath]:
    for key, child in _children(node):
        yield (*path, key)
        yield from _paths_below(child, (*path, key))


def _split_files(node: Any) -> Any:
    if isinstance(node, str) and "\n" in node:
        return _File(node.splitlines())
    if isinstance(node, dict):
        return {key: _split_files(child) for key, child in node.items()}
    return list(map(_split_files, node)) if isinstance(node, list) else node


def _join_files(node: Any) -> Any:
    if isinstance(node, _File):
        return "\n".join(node) + "\n"
    if isinstance(node, dict):
        return {key: _join_files(child) for key, child in node.items()}
    return list(map(_join_files, node)) if isinstance(node, list) else node
