"""Edits one YAML document in place.

ruamel.yaml says where each node is, and only those characters change: dumping a whole document again would re-indent
and re-wrap other lines. Each result is parsed again, and refused unless exactly the one field differs. That covers
anchors, merge keys and whatever else an author may have written.
"""

from __future__ import annotations

import copy
import json
import re
import warnings
from collections.abc import Callable
from contextlib import suppress
from functools import lru_cache
from typing import Any

from ruamel.yaml import YAML
from ruamel.yaml.error import YAMLError
from ruamel.yaml.nodes import MappingNode, ScalarNode, SequenceNode

from sim.servers.container import FieldPath
from sim.verify.fixes.change import NoPatchError, Verb, value_at

_NEEDS_NO_QUOTES = re.compile(r"(?:[A-Za-z/]|--?[A-Za-z])[\w./=-]*|\d+(?:[KMGT]i|mb)")
_NO_TEXT = re.compile(r"y|n|yes|no|on|off|true|false|null", re.IGNORECASE)
_UNINDENTED_LIST = re.compile(r"^( *)[\w-]+:[ \t]*\n\1- ", re.MULTILINE)
_MOST_NODES = 200_000
_SHARED = "it is written with a YAML anchor or in a layout that sim cannot edit safely"

Splice = tuple[int, int, str]


def data_of(text: str) -> Any:
    """With aliases and merge keys expanded, and each scalar as its text."""
    left = _MOST_NODES

    def plain(node: Any) -> Any:
        nonlocal left
        if (left := left - 1) < 0:
            raise NoPatchError(_SHARED)
        if isinstance(node, SequenceNode):
            return [plain(each) for each in node.value]
        if not isinstance(node, MappingNode):
            return None if node is None or _is_empty(node) else node.value
        own = {str(key.value): plain(value) for key, value in node.value}
        merged = own.pop("<<", None)
        for each in merged if isinstance(merged, list) else [merged]:
            own = {**each, **own} if isinstance(each, dict) else own
        return own

    try:
        return plain(_composed(text))
    except RecursionError as error:
        raise NoPatchError(_SHARED) from error


def as_texts(value: Any) -> Any:
    """As ``data_of`` would read it."""
    if isinstance(value, dict):
        return {key: as_texts(each) for key, each in value.items()}
    if isinstance(value, list):
        return [as_texts(each) for each in value]
    return value if value is None or isinstance(value, str) else json.dumps(value)


def edited(text: str, verb: Verb, path: FieldPath, value: Any, mask: Callable[[str], str] = str) -> str:
    """``mask`` makes YAML of a template, and keeps every position. Raises NoPatchError."""
    masked = mask(text)
    before = data_of(masked)
    expected = _applied(before, verb, path, as_texts(value))
    if expected == before:
        return text
    start, end, new = _Editor(masked, is_template=masked != text).splice(verb, path, value)
    if masked[start:end] != text[start:end]:
        raise NoPatchError("a template computes that field")
    result = text[:start] + new + text[end:]
    with suppress(NoPatchError):  # an alias may have lost its anchor
        if data_of(mask(result)) == expected:
            return result
    raise NoPatchError(_SHARED)


def document(value: dict[str, Any], like: str) -> str:
    """A new one, with its lists indented as in ``like``."""
    return "".join(f"{line}\n" for line in _block(value, _list_indent(like)))


def flow(value: Any) -> str:
    """On one line."""
    if isinstance(value, dict):
        return "{" + ", ".join(f"{flow(key)}: {flow(each)}" for key, each in value.items()) + "}"
    if isinstance(value, list):
        return f"[{', '.join(map(flow, value))}]"
    is_plain = isinstance(value, str) and _NEEDS_NO_QUOTES.fullmatch(value) and not _NO_TEXT.fullmatch(value)
    return str(value) if is_plain else json.dumps(value, ensure_ascii=False)


def written_at(text: str, path: FieldPath) -> tuple[int, int, int]:
    """How many parts of ``path`` are written, and where the last of them begins and ends, with its key."""
    _, key, node, depth = _Editor(text).descend(path)
    return depth, (key or node).start_mark.index, _end(key, node, text)


@lru_cache(maxsize=64)
def _composed(text: str) -> Any:
    """The document's nodes, which callers must not change. Cached, because each trial of a fix reads them again."""
    try:
        with warnings.catch_warnings(action="ignore"):  # of an anchor that is defined twice
            return YAML(typ="safe", pure=True).compose(text)
    except (YAMLError, RecursionError) as error:
        raise NoPatchError("its file is not YAML that sim can edit") from error


def _applied(data: Any, verb: Verb, path: FieldPath, value: Any) -> Any:
    top = parent = {"": copy.deepcopy(data)}
    *above, last = "", *path
    holder: Any = parent
    try:
        for part in above:
            if value_at(holder, (part,)) is None:
                holder[part] = {}
            holder = holder[part]
        if verb is Verb.REMOVE:
            del holder[last]
        else:
            holder[last] = value if verb is Verb.SET else [*(value_at(holder, (last,)) or ()), *value]
    except (LookupError, TypeError) as error:
        raise NoPatchError("its source does not have that field") from error
    return top[""]


def _is_empty(node: Any) -> bool:
    return isinstance(node, ScalarNode) and not node.style and not node.value


def _end(key: Any, node: Any, text: str) -> int:
    """After its last character. The parser's own mark of a block is at whatever follows."""
    if key is not None and (_is_empty(node) or node.start_mark.index < key.start_mark.index):  # or an alias
        found = re.compile(r"\s*:(?:[ \t]*\*[^\s,}\]]+)?").match(text, key.end_mark.index)
        return found.end() if found else int(key.end_mark.index)
    if isinstance(node, ScalarNode) or node.flow_style:
        return len(text[: node.end_mark.index].rstrip())
    last_key, last = node.value[-1] if isinstance(node, MappingNode) else (None, node.value[-1])
    return _end(last_key, last, text)


def _list_indent(text: str) -> int:
    return 0 if _UNINDENTED_LIST.search(text) else 2


def _block(value: Any, list_indent: int) -> list[str]:
    if not value or not isinstance(value, dict | list):
        return [flow(value)]
    lines = []
    if isinstance(value, list):
        for each in value:
            first, *rest = _block(each, list_indent)
            lines += [f"- {first}", *(f"  {line}" for line in rest)]
        return lines
    for key, each in value.items():
        if each and isinstance(each, dict | list):
            indent = " " * (list_indent if isinstance(each, list) else 2)
            lines += [f"{flow(key)}:", *(indent + line for line in _block(each, list_indent))]
        else:
            lines.append(f"{flow(key)}: {flow(each)}")
    return lines


class _Editor:
    def __init__(self, text: str, *, is_template: bool = False) -> None:
        self._text, self._is_template, self._root = text, is_template, _composed(text)

    def descend(self, path: FieldPath) -> tuple[Any, Any, Any, int]:
        """The parent, key and node of as much of ``path`` as is written, and how much that is."""
        parent, key, node = None, None, self._root
        if node is None:
            raise NoPatchError("its file is empty")
        for depth, part in enumerate(path):
            if isinstance(node, MappingNode):
                found = [pair for pair in node.value if pair[0].value == part]
            else:
                is_there = isinstance(node, SequenceNode) and isinstance(part, int) and part < len(node.value)
                found = [(None, node.value[part])] if is_there else []
            if len(found) > 1:
                raise NoPatchError(f"its source has {part} twice")
            if not found:
                return parent, key, node, depth
            parent, (key, node) = node, found[0]
        return parent, key, node, len(path)

    def splice(self, verb: Verb, path: FieldPath, value: Any) -> Splice:
        parent, key, node, depth = self.descend(path)
        if verb is Verb.REMOVE:
            return self._remove(parent, key, node)
        for part in reversed(path[depth:]):
            value = {part: value}
        adds = depth < len(path) or verb is Verb.APPEND
        if adds and not isinstance(node, ScalarNode) and node.value:
            return self._extend(node, value)
        return self._replace(parent, key, node, value)

    def _line_end(self, at: int) -> int:
        return found if (found := self._text.find("\n", at)) >= 0 else len(self._text)

    def _line_start(self, at: int) -> int:
        return self._text.rfind("\n", 0, at) + 1

    def _lines(self, value: Any, column: int) -> str:
        return "".join(f"\n{' ' * column}{line}" for line in _block(value, _list_indent(self._text)))

    def _extend(self, node: Any, value: Any) -> Splice:
        pairs: list[tuple[Any, Any]] = (
            node.value if isinstance(node, MappingNode) else [(None, each) for each in node.value]
        )
        if node.flow_style:
            at = _end(*pairs[-1], self._text)
            return at, at, f", {flow(value)[1:-1]}"
        if isinstance(node, MappingNode):
            column = pairs[0][0].start_mark.column
        else:
            dash = self._text.rfind("-", 0, node.value[0].start_mark.index)
            column = dash - self._line_start(dash)
        last = pairs[-1]
        if self._is_template and isinstance(node, MappingNode):  # its last keys are often under a condition
            last = next((pair for pair in pairs if isinstance(pair[1], ScalarNode) and pair[1].value), pairs[0])
        at = self._line_end(_end(*last, self._text))
        return at, at, self._lines(value, column)

    def _replace(self, parent: Any, key: Any, node: Any, value: Any) -> Splice:
        start, end = node.start_mark.index, _end(key, node, self._text)
        if getattr(node, "anchor", None) or parent is None:
            raise NoPatchError(_SHARED)
        if isinstance(node, ScalarNode) and isinstance(value, str) and node.style:
            return self._text_like(node, value, end)
        is_nested = value and isinstance(value, dict | list)
        keeps_flow = parent.flow_style or (not isinstance(node, ScalarNode) and node.flow_style and node.value)
        if key is None or (not _is_empty(node) and (keeps_flow or (isinstance(node, ScalarNode) and not is_nested))):
            return start, end, flow(value)
        colon = self._text.index(":", key.end_mark.index) + 1
        if not is_nested or keeps_flow:
            return colon, end, f" {flow(value)}"
        column = key.start_mark.column + (_list_indent(self._text) if isinstance(value, list) else 2)
        comment = self._text[end : self._line_end(end)]
        return colon, end + len(comment), comment + self._lines(value, column)

    def _text_like(self, node: Any, value: str, end: int) -> Splice:
        start = node.start_mark.index
        if node.style == "|" and node.value.strip():
            start = self._line_end(start) + 1
            old = self._text[start:end].split("\n")
            written = dict(zip(node.value.split("\n"), old, strict=False))
            first = next(line for line in node.value.split("\n") if line.strip())
            indent = " " * (len(written[first].rstrip()) - len(first.rstrip()))
            lines = (written.get(line, indent + line) for line in value.rstrip().split("\n"))
            return start, end, "\n".join(lines)
        if node.style == "'" and "\n" not in value:
            return start, end, "'{}'".format(value.replace("'", "''"))
        return start, end, json.dumps(value, ensure_ascii=False)

    def _remove(self, parent: Any, key: Any, node: Any) -> Splice:
        start, end = (key or node).start_mark.index, _end(key, node, self._text)
        if parent.flow_style:
            if after := re.compile(r"\s*,\s*").match(self._text, end):
                return start, after.end(), ""
            return len(self._text[:start].rstrip().removesuffix(",")), end, ""
        if key is not None and self._text[self._line_start(start) : start].strip():  # the first key after a dash
            return start, len(self._text) - len(self._text[self._line_end(end) :].lstrip()), ""
        start = start if key is not None else self._text.rfind("-", 0, start)
        return max(self._line_start(start) - 1, 0), self._line_end(end), ""
