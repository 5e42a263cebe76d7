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
from typing import Any, NamedTuple

from ruamel.yaml import YAML
from ruamel.yaml.error import YAMLError
from ruamel.yaml.nodes import MappingNode, ScalarNode, SequenceNode

from sim.servers.discovered.container import FieldPath
from sim.verify.fixes.change import NoPatchError, Verb, value_at

_NEEDS_NO_QUOTES = re.compile(r"(?:[A-Za-z/]|--?[A-Za-z])[\w./=-]*|\d+(?:[KMGT]i|mb)")
_NO_TEXT = re.compile(r"y|n|yes|no|on|off|true|false|null", re.IGNORECASE)
_UNINDENTED_LIST = re.compile(r"^( *)[\w-]+:[ \t]*\n\1- ", re.MULTILINE)
_COLON_AND_ALIAS = re.compile(r"\s*:(?:[ \t]*\*[^\s,}\]]+)?")
_SUITS_LITERAL_BLOCK = re.compile(r"[!-~](?:[ -~]*[!-~])?\n(?:\n*[ -~]*[!-~]\n)+")
"""Several lines of ASCII, without spaces at their ends or before the first."""
_COMMA = re.compile(r"\s*,\s*")
_INDENT = 2
_MAX_NODES = 200_000
_SHARED = "it is written with a YAML anchor or in a layout that sim cannot edit safely"


class Splice(NamedTuple):
    """Replaces the characters from ``start`` to ``end`` with ``text``."""

    start: int
    end: int
    text: str


class _Entry(NamedTuple):
    """A node with its key and the node that holds it. A list entry has no key, and the root has neither."""

    parent: Any
    key: Any
    node: Any

    @property
    def start(self) -> int:
        return int((self.key or self.node).start_mark.index)


def data_of(text: str) -> Any:
    """The document's data, with aliases and merge keys expanded, and each scalar as its text."""
    nodes_left = _MAX_NODES

    def plain(node: Any) -> Any:
        nonlocal nodes_left
        nodes_left -= 1
        if nodes_left < 0:
            raise NoPatchError(_SHARED)
        if isinstance(node, SequenceNode):
            return [plain(entry) for entry in node.value]
        if isinstance(node, MappingNode):
            return _with_merge_key_expanded({str(key.value): plain(value) for key, value in node.value})
        return None if node is None or _is_empty(node) else node.value

    try:
        return plain(_composed(text))
    except RecursionError as error:
        raise NoPatchError(_SHARED) from error


def _with_merge_key_expanded(mapping: dict[str, Any]) -> dict[str, Any]:
    merged = mapping.pop("<<", None)
    bases = merged if isinstance(merged, list) else [merged]
    for base in bases:
        if isinstance(base, dict):
            mapping = base | mapping
    return mapping


def as_texts(value: Any) -> Any:
    """The value with each scalar as its text, as ``data_of`` would read it."""
    if isinstance(value, dict):
        return {key: as_texts(child) for key, child in value.items()}
    if isinstance(value, list):
        return [as_texts(entry) for entry in value]
    return value if value is None or isinstance(value, str) else json.dumps(value)


def edited(text: str, verb: Verb, path: FieldPath, value: Any, mask: Callable[[str], str] = str) -> str:
    """The document with one field changed. Raises NoPatchError.

    ``mask`` makes YAML of a template, and keeps every position.
    """
    masked = mask(text)
    before = data_of(masked)
    expected = _applied(before, verb, path, "null" if value is None else as_texts(value))
    if expected == before:
        return text
    start, end, replacement = _Editor(masked, is_template=masked != text).splice(verb, path, value)
    if masked[start:end] != text[start:end]:
        raise NoPatchError("a template computes that field")
    result = text[:start] + replacement + text[end:]
    with suppress(NoPatchError):  # an alias may have lost its anchor
        if data_of(mask(result)) == expected:
            return result
    raise NoPatchError(_SHARED)


def document(value: Any, like: str) -> str:
    """The text of a new document, with its lists indented as in ``like``."""
    return "".join(f"{line}\n" for line in _block(value, _list_indent(like)))


def flow(value: Any) -> str:
    """The value in YAML's flow style, on one line."""
    if isinstance(value, dict):
        return "{" + ", ".join(f"{flow(key)}: {flow(child)}" for key, child in value.items()) + "}"
    if isinstance(value, list):
        return f"[{', '.join(map(flow, value))}]"
    if isinstance(value, str) and _NEEDS_NO_QUOTES.fullmatch(value) and not _NO_TEXT.fullmatch(value):
        return str(value)
    return json.dumps(value, ensure_ascii=False)


def written_at(text: str, path: FieldPath) -> tuple[int, int, int]:
    """How many parts of ``path`` are written, and where the last of them begins and ends, with its key."""
    entry, depth = _Editor(text).descend(path)
    return depth, entry.start, _end(entry, text)


@lru_cache(maxsize=64)
def _composed(text: str) -> Any:
    """The document's nodes, which callers must not change. Cached, because each trial of a fix reads them again."""
    try:
        with warnings.catch_warnings(action="ignore"):  # of an anchor that is defined twice
            return YAML(typ="safe", pure=True).compose(text)
    except (YAMLError, RecursionError) as error:
        raise NoPatchError("its file is not YAML that sim can edit") from error


def _applied(data: Any, verb: Verb, path: FieldPath, value: Any) -> Any:
    """A copy of the data with the edit made: what the edited text must parse to."""
    wrapper = {"root": copy.deepcopy(data)}  # so that the root has a holder too
    *above, last = "root", *path
    holder: Any = wrapper
    try:
        for part in above:
            if value_at(holder, (part,)) is None:
                holder[part] = {}
            holder = holder[part]
        if verb is Verb.REMOVE:
            del holder[last]
        elif verb is Verb.SET:
            holder[last] = value
        else:
            existing = value_at(holder, (last,)) or []
            holder[last] = [*existing, *value]
    except (LookupError, TypeError) as error:
        raise NoPatchError("its source does not have that field") from error
    return wrapper["root"]


def _is_empty(node: Any) -> bool:
    """Whether nothing is written for the node, as after ``key:``."""
    return isinstance(node, ScalarNode) and not node.style and not node.value


def _is_nested(value: Any) -> bool:
    """Whether the value takes lines of its own in block style."""
    return isinstance(value, dict | list) and len(value) > 0


def _children(node: Any) -> list[_Entry]:
    if isinstance(node, MappingNode):
        return [_Entry(node, key, child) for key, child in node.value]
    if isinstance(node, SequenceNode):
        return [_Entry(node, None, child) for child in node.value]
    return []


def _child_at(node: Any, part: str | int) -> _Entry | None:
    """The entry with this key or index, if it is written. Raises NoPatchError for a duplicate key."""
    children = _children(node)
    if not isinstance(node, MappingNode):
        return children[part] if isinstance(part, int) and part < len(children) else None
    matches = [child for child in children if child.key.value == part]
    if len(matches) > 1:
        raise NoPatchError(f"its source has {part} twice")
    return matches[0] if matches else None


def _end(entry: _Entry, text: str) -> int:
    """The position after the entry's last character. The parser's own mark of a block is at whatever follows."""
    _, key, node = entry
    is_alias = key is not None and node.start_mark.index < key.start_mark.index  # its marks are the anchor's
    if is_alias or (key is not None and _is_empty(node)):
        after_key = _COLON_AND_ALIAS.match(text, key.end_mark.index)
        return after_key.end() if after_key else int(key.end_mark.index)
    if isinstance(node, ScalarNode) or node.flow_style:
        return len(text[: node.end_mark.index].rstrip())
    return _end(_children(node)[-1], text)


def _list_indent(text: str) -> int:
    """How far the text indents a list's dashes below their key."""
    return 0 if _UNINDENTED_LIST.search(text) else _INDENT


def _indent_below_key(value: Any, list_indent: int) -> int:
    return list_indent if isinstance(value, list) else _INDENT


def _block(value: Any, list_indent: int) -> list[str]:
    """The value's lines in YAML's block style."""
    if not _is_nested(value):
        return [flow(value)]
    lines = []
    if isinstance(value, list):
        for entry in value:
            first, *rest = _block(entry, list_indent)
            lines += [f"- {first}", *(f"  {line}" for line in rest)]
        return lines
    for key, child in value.items():
        if _is_nested(child):
            indent = " " * _indent_below_key(child, list_indent)
            lines += [f"{flow(key)}:", *(indent + line for line in _block(child, list_indent))]
        elif isinstance(child, str) and _SUITS_LITERAL_BLOCK.fullmatch(child):
            lines += [f"{flow(key)}: |", *((" " * _INDENT + line).rstrip() for line in child.splitlines())]
        else:
            lines.append(f"{flow(key)}: {flow(child)}")
    return lines


def _stays_inline(entry: _Entry, value: Any) -> bool:
    """Whether the new value goes where the old one is written, in flow style."""
    if entry.key is None or entry.parent.flow_style:
        return True
    if isinstance(entry.node, ScalarNode):
        return not _is_nested(value)
    return bool(entry.node.flow_style and entry.node.value)


class _Editor:
    """Computes the splice for an edit, in the style of the text around it."""

    def __init__(self, text: str, *, is_template: bool = False) -> None:
        self._text = text
        self._is_template = is_template
        self._root = _composed(text)

    def descend(self, path: FieldPath) -> tuple[_Entry, int]:
        """The deepest entry on ``path`` that is written, and the number of parts that lead to it."""
        if self._root is None:
            raise NoPatchError("its file is empty")
        entry = _Entry(None, None, self._root)
        for depth, part in enumerate(path):
            child = _child_at(entry.node, part)
            if child is None:
                return entry, depth
            entry = child
        return entry, len(path)

    def splice(self, verb: Verb, path: FieldPath, value: Any) -> Splice:
        entry, depth = self.descend(path)
        if verb is Verb.REMOVE:
            return self._remove(entry)
        for part in reversed(path[depth:]):
            value = {part: value}
        adds_entries = depth < len(path) or verb is Verb.APPEND
        if adds_entries and _children(entry.node):
            return self._extend(entry.node, value)
        return self._replace(entry, value)

    def _line_end(self, position: int) -> int:
        newline = self._text.find("\n", position)
        return newline if newline >= 0 else len(self._text)

    def _line_start(self, position: int) -> int:
        return self._text.rfind("\n", 0, position) + 1

    def _dash_before(self, position: int) -> int:
        return self._text.rfind("-", 0, position)

    def _new_lines(self, value: Any, column: int) -> str:
        """The value in block style, to be inserted at the end of a line."""
        return "".join(f"\n{' ' * column}{line}" for line in _block(value, _list_indent(self._text)))

    def _extend(self, node: Any, value: Any) -> Splice:
        """Adds the value's entries to a mapping or a list that has some."""
        children = _children(node)
        if node.flow_style:
            end = _end(children[-1], self._text)
            return Splice(end, end, f", {flow(value)[1:-1]}")
        predecessor = children[-1]
        if isinstance(node, MappingNode):
            column = children[0].key.start_mark.column
            if self._is_template:  # its last keys are often under a condition
                scalars = (child for child in children if isinstance(child.node, ScalarNode) and child.node.value)
                predecessor = next(scalars, children[0])
        else:
            dash = self._dash_before(children[0].start)
            column = dash - self._line_start(dash)
        end = self._line_end(_end(predecessor, self._text))
        return Splice(end, end, self._new_lines(value, column))

    def _replace(self, entry: _Entry, value: Any) -> Splice:
        parent, key, node = entry
        end = _end(entry, self._text)
        if getattr(node, "anchor", None) or parent is None:
            raise NoPatchError(_SHARED)
        if isinstance(node, ScalarNode) and isinstance(value, str) and node.style:
            return self._replace_string(node, value, end)
        is_inline = _stays_inline(entry, value)
        if key is None or (is_inline and not _is_empty(node)):
            return Splice(node.start_mark.index, end, flow(value))
        after_colon = self._text.index(":", key.end_mark.index) + 1
        if is_inline or not _is_nested(value):
            return Splice(after_colon, end, f" {flow(value)}")
        column = key.start_mark.column + _indent_below_key(value, _list_indent(self._text))
        comment = self._text[end : self._line_end(end)]
        return Splice(after_colon, end + len(comment), comment + self._new_lines(value, column))

    def _replace_string(self, node: Any, value: str, end: int) -> Splice:
        """Replaces a quoted or block scalar, in the same style where possible."""
        if node.style == "|" and node.value.strip():
            return self._replace_literal_block(node, value, end)
        start = node.start_mark.index
        if node.style == "'" and "\n" not in value:
            return Splice(start, end, "'{}'".format(value.replace("'", "''")))
        return Splice(start, end, json.dumps(value, ensure_ascii=False))

    def _replace_literal_block(self, node: Any, value: str, end: int) -> Splice:
        """Replaces the lines below ``|``. Those that stay keep their exact characters."""
        start = self._line_end(node.start_mark.index) + 1
        old_lines = node.value.split("\n")
        as_written = dict(zip(old_lines, self._text[start:end].split("\n"), strict=False))
        first = next(line for line in old_lines if line.strip())
        indent = " " * (len(as_written[first].rstrip()) - len(first.rstrip()))
        new_lines = (as_written.get(line, indent + line) for line in value.rstrip().split("\n"))
        return Splice(start, end, "\n".join(new_lines))

    def _remove(self, entry: _Entry) -> Splice:
        start = entry.start
        end = _end(entry, self._text)
        if entry.parent.flow_style:
            return self._remove_with_comma(start, end)
        if entry.key is None:
            start = self._dash_before(start)
        elif self._text[self._line_start(start) : start].strip():  # the first key after a dash: the next one moves up
            rest = self._text[self._line_end(end) :].lstrip()
            return Splice(start, len(self._text) - len(rest), "")
        return Splice(max(self._line_start(start) - 1, 0), self._line_end(end), "")

    def _remove_with_comma(self, start: int, end: int) -> Splice:
        """Removes an entry in flow style with the comma after it, or the last entry with the comma before it."""
        if comma := _COMMA.match(self._text, end):
            return Splice(start, comma.end(), "")
        before = self._text[:start].rstrip().removesuffix(",")
        return Splice(len(before), end, "")
