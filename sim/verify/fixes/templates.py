"""Reads a Helm template as YAML, and finds the value that one of its fields comes from."""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Any

from sim.manifests.read.templates import keys_in
from sim.servers.discovered.container import FieldPath
from sim.verify.fixes.change import NoPatchError
from sim.verify.fixes.yaml_editor import written_at

_ACTION = re.compile(r"\{\{.*?\}\}", re.DOTALL)
_ONLY_ACTIONS = re.compile(r"^[ \t]*\0[\0 \t]*$", re.MULTILINE)
_BLOCK_AFTER_KEY = re.compile(r"\{\{[^\n]*\bnindent\b[^\n]*\}\}")
_REFERENCE = re.compile(r"(\$?\.Values|\$\w+)((?:\.\w+)+)")
_PASSED_ON = re.compile(r"\s*\{\{[^\n]*\b(?:toYaml|tplvalues)\b[^\n]*\}\}")
_WITH = re.compile(r"\{\{-?\s*with\s[^\n]*\}\}\s*\Z")
_CONDITION = re.compile(r"\{\{-?\s*(?:if|else|end)\b.*?\}\}")
_PLAIN_VALUE = r"\{\{-?\s*\$?\.Values((?:\.\w+)+)\s*(?:\|\s*quote\s*)?-?\}\}"
_BARE_KEY = re.compile(r"[^\s:]+:")


def masked(text: str) -> str:
    """The template as YAML of the same length: a line of actions becomes blank, and an action within a line a word."""
    text = _BLOCK_AFTER_KEY.sub(_blanked, text)
    text = _ACTION.sub(lambda action: re.sub(r"[^\n]", "\0", action[0]), text)
    return _ONLY_ACTIONS.sub(_blanked, text).replace("\0", "x")


def _blanked(match: re.Match[str]) -> str:
    return " " * len(match[0])


def value_behind(template: str, path: FieldPath, values: Any, name: str) -> tuple[FieldPath, FieldPath] | None:
    """The value that the field, or a block above it, is rendered from, and the rest of ``path`` below that.

    None if the template has it literally. ``name`` is the object's: it picks the entry that a ``range`` is at.
    Raises NoPatchError unless the field comes from exactly one value.
    """
    yaml = masked(template)
    depth, start, end = written_at(yaml, path)
    source = template[start:end]
    has_action = yaml[start:end] != source
    if _BARE_KEY.fullmatch(yaml[start:end]) and (block := _PASSED_ON.match(template, end)):
        actions = _action_behind_block(block[0], template, start)
    elif depth == len(path) and has_action and "\n" not in source:
        actions = _CONDITION.sub("", source)
    else:
        return None
    value_paths = _referenced_values(actions, values, name)
    if len(value_paths) != 1:
        raise NoPatchError("a template computes that field")
    return value_paths[0], path[depth:]


def _action_behind_block(block: str, template: str, key_start: int) -> str:
    """The action that names a block's value: its own, or for ``toYaml .`` the ``with`` just before its key."""
    if _REFERENCE.search(block):
        return block
    previous_action = max(0, template.rfind("{{", 0, key_start))
    enclosing = _WITH.search(template, previous_action, key_start)
    return enclosing[0] if enclosing else block


def _referenced_values(actions: str, values: Any, name: str) -> list[FieldPath]:
    """The paths that the actions' one reference may mean; empty if they have none, or several."""
    references = set(_REFERENCE.findall(actions))
    if len(references) != 1:
        return []
    root, dotted = references.pop()
    keys = keys_in(dotted)
    if root.endswith(".Values"):
        return [keys]
    return [(*entry_path, *keys) for entry_path in _entries_called(values, name)]


def _entries_called(values: Any, name: str, path: FieldPath = ()) -> Iterator[FieldPath]:
    """The paths of the mappings whose key is ``name``, at any depth."""
    if not isinstance(values, dict):
        return
    for key, value in values.items():
        if key == name and isinstance(value, dict):
            yield (*path, key)
        else:
            yield from _entries_called(value, name, (*path, key))


def value_on_line(line: str, key: object) -> FieldPath | None:
    """The value in a line such as ``type: {{ .Values.strategy.type }}``. It needs no template that reads as YAML."""
    match = re.fullmatch(rf"""[\s-]*{re.escape(str(key))}:\s*["']?{_PLAIN_VALUE}["']?\s*""", line)
    return keys_in(match[1]) if match else None
