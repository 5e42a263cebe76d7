"""Parses YAML into plain data and records the position of each value.

It processes parser events, so that nesting, aliases and size are limited before any data is built: no recursion, no
alias expansion attack. It supports a subset of YAML: no tags, no merge keys; numbers are decimal; keys are text.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import dataclass, field
from decimal import Decimal
from functools import lru_cache
from typing import Any

import yaml
from yaml import events

from sim.nesting import MAX_DEPTH, TOO_DEEP, TooDeepError, parse_json
from sim.support.problems import ODD_SPACES, Mark, Path, Problem, shown

Plain = str | int | float | bool | None | list["Plain"] | dict[str, "Plain"]

MAX_VALUES = 20_000
_REASON_WIDTH = 160
_SHORT = 40

_UNPRINTABLE = re.compile("[^\t\n\r\x20-\x7e\x85\xa0-\ud7ff\ue000-\ufffd\U00010000-\U0010ffff]")
_INTEGER = re.compile(r"[-+]?(?:0|[1-9][0-9]{0,17})")
_DECIMAL = re.compile(r"[-+]?[0-9]{1,17}\.[0-9]{1,17}")
_ODD_SPACE_AFTER_KEY = re.compile(f":([{ODD_SPACES}])[^:]*\\Z")  # for YAML it is part of the value before it
_NULLS = frozenset({"", "~", "null", "Null", "NULL"})
_TRUE = frozenset({"yes", "on", "true"})
_FALSE = frozenset({"no", "off", "false"})
# libyaml if PyYAML was built with it: ten times faster, with the same events.
_LOADER: type[yaml.SafeLoader | yaml.CSafeLoader] = getattr(yaml, "CSafeLoader", yaml.SafeLoader)


_BEYOND_LIBYAML = "exceeded maximum nesting depth"  # it reads ahead, so its own higher limit may be met first
# A bracket, or a column of indentation, opens at most two levels. Below both of these a text is within the limit.
_FEW_BRACKETS = MAX_DEPTH // 5
_DEEP_INDENTATION = re.compile(f" [ ?:-]{{{MAX_DEPTH // 5}}}")
_STANDARD_TAGS = frozenset(f"tag:yaml.org,2002:{name}" for name in ("str", "seq", "map"))
_START = Mark(1, 1)


@dataclass(frozen=True, slots=True)
class Position:
    """The positions of a value and of its key, and the value as written."""

    value: Mark
    key: Mark
    written: str
    quoted: bool = False


@dataclass(slots=True)
class MarkedDocument:
    """``data`` is None for an empty document, and for an unreadable one, whose errors are in ``problems``."""

    data: Plain = None
    start: Mark | None = None  # None for trailing text that is not a document
    positions: dict[Path, Position] = field(default_factory=dict)
    problems: list[Problem] = field(default_factory=list)
    too_deep_at: Mark | None = None  # one of the problems: a value, or the JSON or YAML in a string, exceeds the limit

    def position(self, path: Path) -> Position:
        """The position of ``path``, or of its nearest parent that exists in the file."""
        for length in range(len(path), -1, -1):
            if path[:length] in self.positions:
                return self.positions[path[:length]]
        return Position(_START, _START, "nothing")


class _UnreadableError(Exception):
    def __init__(self, mark: Mark, path: Path, message: str) -> None:
        super().__init__(message)
        self.problem = Problem(mark, path, message)


@dataclass(slots=True)
class _Open:
    """A mapping or list whose end event has not been read yet."""

    container: list[Plain] | dict[str, Plain]
    path: Path
    key: str | None = None
    key_mark: Mark = _START


def read_marked(text: str) -> MarkedDocument:
    """The only document in ``text``. Never raises: errors are in ``problems``."""
    documents = read_marked_documents(text)
    document = next(documents, MarkedDocument())
    second = next(documents, None)
    if second is not None:
        expected_one = "a second document starts here: expected one"
        document.problems += [Problem(second.start, (), expected_one)] if second.start else second.problems
    return document


def read_marked_documents(
    text: str, *, max_values: int = MAX_VALUES, extended: bool = False
) -> Iterator[MarkedDocument]:
    """Each document in ``text``, within the limits. Reading stops at the first syntax error; never raises.

    ``extended``: accept merge keys as ordinary keys, explicit tags for text, lists and mappings, and escaped
    control characters.
    """
    unprintable = _UNPRINTABLE.search(text)
    if unprintable:
        before = text[: unprintable.start()]
        mark = Mark(before.count("\n") + 1, len(before) - (before.rfind("\n") + 1) + 1)
        yield MarkedDocument(problems=[Problem(mark, (), _control_character(unprintable))])
        return
    reader = _Reader(extended=extended)
    try:
        parsed = yaml.parse(text, Loader=_LOADER)
        # Without an alias a text has fewer values than characters.
        for event in parsed if "*" not in text and len(text) <= max_values else _expanded(parsed, max_values):
            if isinstance(event, events.DocumentStartEvent):
                reader = _Reader(_mark(event), extended=extended)
            elif isinstance(event, events.DocumentEndEvent):
                yield reader.document
                reader = _Reader(extended=extended)
            else:
                reader.take(event)
    except _UnreadableError as error:
        problem = error.problem
    except yaml.MarkedYAMLError as error:
        problem = _syntax_problem(error, text)
        if error.problem == _BEYOND_LIBYAML:
            reader.document.too_deep_at = problem.mark
            problem = Problem(problem.mark, (), TOO_DEEP)
    except (yaml.YAMLError, ValueError, OverflowError) as error:
        # PyYAML passes on some of Python's own exceptions, for example for an escape beyond the Unicode range.
        problem = Problem(_START, (), f"not valid YAML: {shown(str(error), quoted=False, width=_REASON_WIDTH)}")
    else:
        return
    reader.document.problems.append(problem)
    yield reader.document


@lru_cache(maxsize=64)  # aliases may repeat a long string
def nests_too_deeply(text: str) -> bool:
    """Whether a text is JSON or YAML beyond the limit, or has such a text in one of its strings. Builds no YAML."""
    pending = {text}
    while pending:
        try:
            pending.update(_strings_within_limit(pending.pop()))
        except TooDeepError:
            return True
    return False


def _strings_within_limit(text: str) -> list[str]:
    """Returns the strings in JSON or YAML that may be documents themselves. Raises TooDeepError."""
    if not _may_be_too_deep(text):
        return []
    strings: list[str] = []
    if text.lstrip().startswith(("{", "[")):
        with suppress(ValueError):  # several times as fast as YAML's parser, and dashboards are large
            values = [parse_json(text, "a string")]
            for value in values:
                if isinstance(value, dict | list):
                    values += value.values() if isinstance(value, dict) else value
            return [value for value in values if isinstance(value, str)]
    depth = 0
    try:
        parsed = yaml.parse(text, Loader=_LOADER)
        for event in _expanded(parsed, max(MAX_VALUES, len(text))) if "*" in text and "&" in text else parsed:
            depth += _depth_change(event)
            if depth > MAX_DEPTH:
                raise TooDeepError("a string")
            if depth and isinstance(event, events.ScalarEvent):
                strings.append(event.value)
    except (yaml.YAMLError, ValueError, OverflowError, _UnreadableError) as error:  # any other text
        if getattr(error, "problem", "") == _BEYOND_LIBYAML:
            raise TooDeepError("a string") from None
    return strings


def _may_be_too_deep(text: str) -> bool:
    """Spares most texts the parser. Each level needs an indicator, and a bracket, an alias or more indentation."""
    if len(text) <= MAX_DEPTH or sum(map(text.count, "[{:-?")) <= MAX_DEPTH:
        return False
    return text.count("[") + text.count("{") > _FEW_BRACKETS or "*" in text or bool(_DEEP_INDENTATION.search(text))


def plain_yaml(data: Plain) -> str:
    """Text that :func:`read_marked` reads as ``data``."""
    return yaml.dump(data, Dumper=_Dumper, sort_keys=False, allow_unicode=True, width=120)


class _Dumper(yaml.SafeDumper):
    def represent_data(self, data: Plain) -> yaml.Node:
        if isinstance(data, float):  # never with an exponent
            digits = f"{Decimal(repr(data)):f}"
            return self.represent_scalar("tag:yaml.org,2002:float", digits if "." in digits else f"{digits}.0")
        if isinstance(data, str) and _plain(data) != data:
            return self.represent_scalar("tag:yaml.org,2002:str", data, style='"')
        node: yaml.Node = super().represent_data(data)
        return node


def _expanded(parsed: Iterator[events.Event], max_values: int) -> Iterator[events.Event]:
    """The events with each alias replaced by its anchor's content. Raises when a document exceeds ``max_values``."""
    recorded: dict[str, list[events.Event]] = {}
    recording: list[tuple[str, int]] = []  # anchors whose end has not been read yet, with their depth
    sources: list[Iterator[events.Event]] = [parsed]
    depth = count = 0
    while sources:
        event = next(sources[-1], None)
        if event is None:
            sources.pop()
            continue
        live = len(sources) == 1
        if isinstance(event, events.DocumentStartEvent):
            recorded.clear()  # an anchor is valid only in its own document
            count = 0
        if isinstance(event, events.NodeEvent):
            count += 1
            if count > max_values:
                message = f"more than {max_values} values once aliases are expanded: expected a file written out"
                raise _UnreadableError(_mark(event), (), message)
        if live:
            depth += _depth_change(event)
            _record(event, depth, recorded, recording)
        if isinstance(event, events.AliasEvent):
            if event.anchor not in recorded:
                raise _UnreadableError(_mark(event), (), f"alias *{event.anchor} has no anchor before it")
            if event.anchor in (name for name, _ in recording):
                raise _UnreadableError(_mark(event), (), f"alias *{event.anchor} is inside its own anchor")
            sources.append(iter(recorded[event.anchor]))
            continue
        yield event


def _record(
    event: events.Event, depth: int, recorded: dict[str, list[events.Event]], recording: list[tuple[str, int]]
) -> None:
    for name, _ in recording:
        recorded[name].append(event)
    while recording and isinstance(event, events.CollectionEndEvent) and depth == recording[-1][1]:
        recording.pop()
    if isinstance(event, events.NodeEvent) and not isinstance(event, events.AliasEvent) and event.anchor:
        recorded[event.anchor] = [event]
        if isinstance(event, events.CollectionStartEvent):
            recording.append((event.anchor, depth - 1))


def _depth_change(event: events.Event) -> int:
    return isinstance(event, events.CollectionStartEvent) - isinstance(event, events.CollectionEndEvent)


class _Reader:
    """Builds one document from events."""

    def __init__(self, start: Mark | None = None, *, extended: bool = False) -> None:
        self._extended = extended
        self.document = MarkedDocument(start=start)
        self._open: list[_Open] = []

    def take(self, event: events.Event) -> None:
        match event:
            case events.ScalarEvent():
                self._scalar(event)
            case events.CollectionStartEvent():
                self._start(event)
            case events.CollectionEndEvent():
                self._open.pop()
            case _:
                pass

    def _scalar(self, event: events.ScalarEvent) -> None:
        self._refuse_tag(event)
        parent = self._open[-1] if self._open else None
        # An escape may produce what the text may not contain.
        unprintable = not self._extended and _UNPRINTABLE.search(event.value)
        if unprintable:
            raise _UnreadableError(_mark(event), (), _control_character(unprintable))
        if parent is not None and isinstance(parent.container, dict) and parent.key is None:
            self._key(event, parent)
            return
        if len(event.value) > MAX_DEPTH and nests_too_deeply(event.value):
            self._refuse_nesting(event)
        value, written = (_short_word if len(event.value) <= _SHORT else _word)(
            event.value, quoted=not event.implicit[0]
        )
        self._put(value, event, written)

    def _key(self, event: events.ScalarEvent, parent: _Open) -> None:
        mark, path = _mark(event), (*parent.path, event.value)
        if event.value == "<<" and event.implicit[0] and not self._extended:
            raise _UnreadableError(mark, parent.path, "merge key '<<': write the keys out")
        if path in self.document.positions:
            first = self.document.positions[path].key
            message = f"duplicate key: already given at line {first.line}, column {first.column}"
            self.document.problems.append(Problem(mark, path, message))
        parent.key, parent.key_mark = event.value, mark

    def _start(self, event: events.CollectionStartEvent) -> None:
        self._refuse_tag(event)
        parent = self._open[-1] if self._open else None
        if parent is not None and isinstance(parent.container, dict) and parent.key is None:
            raise _UnreadableError(_mark(event), parent.path, "a list or mapping as a key: expected text")
        if len(self._open) >= MAX_DEPTH:
            self._refuse_nesting(event)
        mapping = isinstance(event, events.MappingStartEvent)
        container: list[Plain] | dict[str, Plain] = {} if mapping else []
        path = self._put(container, event, "a mapping" if mapping else "a list")
        self._open.append(_Open(container, path))

    def _put(self, value: Plain, event: events.Event, written: str) -> Path:
        mark = _mark(event)
        if not self._open:
            self.document.data = value
            self.document.positions[()] = Position(mark, mark, written)
            return ()
        parent = self._open[-1]
        if isinstance(parent.container, dict):
            key = parent.key or ""
            path, key_mark = (*parent.path, key), parent.key_mark
            parent.container[key], parent.key = value, None
        else:
            path, key_mark = (*parent.path, len(parent.container)), mark
            parent.container.append(value)
        quoted = isinstance(event, events.ScalarEvent) and not event.implicit[0]
        self.document.positions[path] = Position(mark, key_mark, written, quoted)
        return path

    def _refuse_nesting(self, event: events.Event) -> None:
        self.document.too_deep_at = _mark(event)
        raise _UnreadableError(_mark(event), (), TOO_DEEP)

    def _refuse_tag(self, event: events.ScalarEvent | events.CollectionStartEvent) -> None:
        if event.tag is not None and not (self._extended and event.tag in _STANDARD_TAGS):
            tag = event.tag.replace("tag:yaml.org,2002:", "!!")
            path = self._open[-1].path if self._open else ()
            raise _UnreadableError(_mark(event), path, f"tag {shown(tag)}: expected a value without one")


def _word(text: str, *, quoted: bool) -> tuple[Plain, str]:
    """The value, and how messages show it."""
    value = text if quoted else _plain(text)
    written = "nothing" if value is None else shown(text, quoted=isinstance(value, str))
    if isinstance(value, bool) and text.lower() not in {"true", "false"}:
        written += f", which YAML reads as {str(value).lower()}"
    return value, written


_short_word = lru_cache(maxsize=4096)(_word)  # manifests repeat the same few words


def _plain(written: str) -> Plain:
    if written in _NULLS:
        return None
    lowered = written.lower()
    if lowered in _TRUE or lowered in _FALSE:
        return lowered in _TRUE
    if _INTEGER.fullmatch(written):
        return int(written)
    return float(written) if _DECIMAL.fullmatch(written) else written


def _control_character(found: re.Match[str]) -> str:
    return f"control character U+{ord(found.group()):04X}: expected printable text"


def _mark(event: events.Event) -> Mark:
    place = event.start_mark
    return Mark(place.line + 1, place.column + 1) if place is not None else _START


def _syntax_problem(error: yaml.MarkedYAMLError, text: str) -> Problem:
    place = error.problem_mark or error.context_mark
    mark = Mark(place.line + 1, place.column + 1) if place else _START
    lines = text.splitlines()
    line = lines[mark.line - 1] if mark.line <= len(lines) else ""
    indent = line[: len(line) - len(line.lstrip())]
    if "\t" in indent:
        return Problem(Mark(mark.line, indent.index("\t") + 1), (), "a tab indents this line: expected spaces")
    if line.lstrip().startswith("```"):
        return Problem(mark, (), "a Markdown code fence: remove the lines that begin with ```")
    before = "\n".join([*lines[: mark.line - 1], line[: mark.column - 1]])
    odd = _ODD_SPACE_AFTER_KEY.search(before)
    if odd:
        place_before = before[: odd.start(1)]
        mark = Mark(place_before.count("\n") + 1, len(place_before) - place_before.rfind("\n"))
        return Problem(mark, (), f"a space that is not an ordinary one (U+{ord(odd[1]):04X}): retype it")
    reason = ", ".join(part for part in (error.problem, error.context) if part)
    return Problem(mark, (), f"not valid YAML: {shown(reason, quoted=False, width=_REASON_WIDTH)}")


# Without libyaml, writing these files is most of the time that a plan takes.
_DUMPER: type[yaml.SafeDumper | yaml.CSafeDumper] = getattr(yaml, "CSafeDumper", yaml.SafeDumper)


def dump_yaml(document: Any) -> str:
    """A YAML configuration file with its keys in the given order."""
    text: str = yaml.dump(document, Dumper=_DUMPER, sort_keys=False, width=120)
    return text
