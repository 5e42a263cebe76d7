"""Writes YAML with comments, which PyYAML cannot."""

from __future__ import annotations

import json
import re
import textwrap
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field

_BARE = re.compile(r"[A-Za-z_/.][-A-Za-z0-9_/.:@]*(?<!:)|[0-9]+[KMG]i")
_BARE_IN_A_BLOCK = re.compile(r"(?:\$\{[-\w.]+\}|[-A-Za-z0-9_/.:@])*\$\{[-\w.]+\}[-A-Za-z0-9_/.]*")
_NOT_TEXT = frozenset({"true", "false", "yes", "no", "on", "off", "null", ".inf", ".nan"})
_WIDTH = 120


@dataclass(slots=True)
class CommentedEntry:
    """A key with a ``value``, or with entries ``below`` it. ``comments`` stand above it."""

    key: str
    value: object = None
    below: list[CommentedEntry] = field(default_factory=list)
    comments: list[str] = field(default_factory=list)


def comment_lines(text: str, indent: str = "") -> list[str]:
    printable = "".join(letter if letter.isprintable() else " " for letter in text)
    return textwrap.wrap(
        printable, _WIDTH, initial_indent=f"{indent}# ", subsequent_indent=f"{indent}#   ", break_on_hyphens=False
    )


def yaml_lines(entries: Sequence[CommentedEntry], indent: str = "", *, item: bool = False) -> Iterator[str]:
    """An entry without a value and without entries is left out. The key ``-`` is an item of a list."""
    for entry in entries:
        if entry.value is None and not entry.below:
            continue
        for comment in entry.comments:
            yield from comment_lines(comment, indent)
        key = "-" if item else f"{_flow(entry.key)}:"
        if entry.below:
            yield f"{indent}{key}"
            yield from yaml_lines(entry.below, f"{indent}  ", item=entry.below[0].key == "-")
        elif isinstance(entry.value, str) and _BARE_IN_A_BLOCK.fullmatch(entry.value) and entry.value[0] not in "-@:":
            yield f"{indent}{key} {entry.value}"
        else:
            yield f"{indent}{key} {_flow(entry.value)}"


def _flow(value: object) -> str:
    if isinstance(value, dict):
        return "{" + ", ".join(f"{_flow(key)}: {_flow(item)}" for key, item in value.items()) + "}"
    if isinstance(value, list | tuple):
        return "[" + ", ".join(map(_flow, value)) + "]"
    if isinstance(value, str) and _BARE.fullmatch(value) and value.lower() not in _NOT_TEXT:
        return value
    return json.dumps(value, ensure_ascii=False)
