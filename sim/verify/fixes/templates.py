"""Helm templates as YAML, and the value that a field of one comes from."""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Any

from sim.servers.container import FieldPath
from sim.verify.fixes.change import NoPatchError
from sim.verify.fixes.yaml_editor import written_at

_ACTION = re.compile(r"\{\{.*?\}\}", re.DOTALL)
_ONLY_ACTIONS = re.compile(r"^[ \t]*\0[\0 \t]*$", re.MULTILINE)
_BLOCK_AFTER_KEY = re.compile(r"\{\{[^\n]*\bnindent\b[^\n]*\}\}")
_REFERENCE = re.compile(r"(\$?\.Values|\$\w+)((?:\.\w+)+)")
_PASSED_ON = re.compile(r"\s*\{\{[^\n]*\b(?:toYaml|tplvalues)\b[^\n]*\}\}")
_WITH = re.compile(r"\{\{-?\s*with\s[^\n]*\}\}\s*\Z")


def masked(text: str) -> str:
    """Of the same length: a line of actions is blank, and an action within a line is a word."""
    hidden = _BLOCK_AFTER_KEY.sub(lambda found: " " * len(found[0]), text)
    hidden = _ACTION.sub(lambda found: re.sub(r"[^\n]", "\0", found[0]), hidden)
    return _ONLY_ACTIONS.sub(lambda found: " " * len(found[0]), hidden).replace("\0", "x")


def value_behind(template: str, path: FieldPath, values: Any, name: str) -> tuple[FieldPath, FieldPath] | None:
    """The value that the field, or a block above it, is rendered from, and the rest of ``path`` below that.

    None if the template has it literally. ``name`` is the object's: it picks the entry that a ``range`` is at.
    """
    yaml = masked(template)
    depth, start, end = written_at(yaml, path)
    if re.fullmatch(r"[^\s:]+:", yaml[start:end]) and (block := _PASSED_ON.match(template, end)):
        around = _WITH.search(template, max(0, template.rfind("{{", 0, start)), start)
        action = block[0] if _REFERENCE.search(block[0]) or not around else around[0]
    elif depth == len(path) and yaml[start:end] != template[start:end] and "\n" not in template[start:end]:
        action = re.sub(r"\{\{-?\s*(?:if|else|end)\b.*?\}\}", "", template[start:end])
    else:
        return None
    references = set(_REFERENCE.findall(action))
    if len(references) == 1:
        ((root, dotted),) = references
        tail = tuple(dotted.split(".")[1:])
        found = [tail] if root.endswith(".Values") else [(*each, *tail) for each in _entries_called(values, name)]
        if len(found) == 1:
            return found[0], path[depth:]
    raise NoPatchError("a template computes that field")


def _entries_called(values: Any, name: str, path: FieldPath = ()) -> Iterator[FieldPath]:
    for key, each in values.items() if isinstance(values, dict) else ():
        if key == name and isinstance(each, dict):
            yield (*path, key)
        else:
            yield from _entries_called(each, name, (*path, key))
