"""Parses a text into Kubernetes objects. Each document is parsed alone, so that a broken one hides no other."""

from __future__ import annotations

import math
import re
from base64 import b64decode
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field

from sim.manifests.discover.secrets import learn_objects
from sim.manifests.discover.unread_secrets import secrets_in_text
from sim.manifests.policies.fields import Field
from sim.manifests.read.base64_values import base64_values, is_base64
from sim.manifests.read.files import MAX_VALUES, document_texts
from sim.manifests.read.manifest_set import FieldPath
from sim.manifests.read.merging import KEY, merge_keys
from sim.manifests.read.recognising import is_meant_as_object
from sim.manifests.read.scalars import unquoted
from sim.nesting import TooDeepError
from sim.support.marked_yaml import MarkedDocument, Plain, nests_too_deeply, read_marked_documents
from sim.support.object_id import ObjectId
from sim.support.problems import Problem, spell_path
from sim.support.redaction import GATE

Prepare = Callable[[str], str]
"""Takes what the caller does not need out of a document's text, and keeps its number of lines."""
_DUPLICATE_KEY = re.compile(r"duplicate key: already given at line (\d+).*")
_MAYBE_NO_TEXT = frozenset("+-.0123456789yYnN")
_UNKNOWN_TAG = re.compile(r"\btag .*: expected a value without one")
_TOO_MANY = "once aliases are expanded"


@dataclass(frozen=True, slots=True)
class Parsed:
    """One object of a text. ``offset`` is the number of lines before its document, whose own text is ``text``.

    ``number`` counts the documents that are not empty, from one.
    """

    id: ObjectId
    data: dict[str, Plain]
    top: Field
    offset: int
    text: str
    number: int

    def line(self, path: FieldPath = ()) -> int:
        """The line of the field, or of its nearest parent that is written; for the object, that of its kind."""
        positions = self.top.document.positions
        while path and (*self.top.path, *path) not in positions:
            path = path[:-1]
        return self.offset + self.top.document.position((*self.top.path, *(path or ("kind",)))).key.line


@dataclass(frozen=True, slots=True)
class ParseError:
    """A mistake in one YAML document.

    ``text`` is the document's. With ``repeated_key`` the object was read all the same, with the later value.
    """

    line: int
    path: FieldPath
    message: str
    offset: int
    text: str
    repeated_key: bool = False

    @property
    def is_about_a_tag(self) -> bool:
        """Helm and kubectl ignore a tag that they do not know."""
        return bool(_UNKNOWN_TAG.search(self.message))


@dataclass(slots=True)
class ParsedText:
    """The objects and the errors of one text.

    ``others`` counts documents that are valid YAML but no Kubernetes objects, such as a chart's values.
    ``too_deep_line``: the first at which the limit on nesting is exceeded, or 0.
    """

    objects: list[Parsed] = field(default_factory=list)
    errors: list[ParseError] = field(default_factory=list)
    others: int = 0
    documents: int = 0
    too_deep_line: int = 0

    def within_limit(self, file: object) -> ParsedText:
        """Returns itself. Raises TooDeepError: sim's limit is no mistake of the manifests, and so no finding."""
        if self.too_deep_line:
            raise TooDeepError(f"{file}:{self.too_deep_line}")
        return self


def parse_objects(text: str, prepare: Prepare = str) -> ParsedText:
    """Never raises. The gate knows the text's secrets afterwards, also those of a document with errors."""
    parsed = _parse_documents(text, prepare)
    for found in parsed.objects:
        learn_objects({found.id: found.data})
    for document in {error.text for error in parsed.errors if not error.repeated_key}:
        GATE.learn(secrets_in_text(document))
    return parsed


def parse_without_learning(text: str) -> ParsedText:
    """For a text that is neither deployed nor quoted. Its made-up secrets must not be redacted from the report."""
    return _parse_documents(text, str)


def _parse_documents(text: str, prepare: Prepare) -> ParsedText:
    """The limit on values holds for the whole text, so that aliases cannot multiply the work."""
    found = ParsedText()
    offset = 0
    limit = max(MAX_VALUES, len(text) // 2)
    left = limit
    for part in map(prepare, document_texts(text)):
        for marked in read_marked_documents(part, max_values=left, extended=True):
            left -= len(marked.positions) // 2  # the limit counts keys, too, so this never takes too much
            if marked.data is not None or marked.problems:
                found.documents += 1
            if marked.too_deep_at:
                found.too_deep_line = found.too_deep_line or offset + marked.too_deep_at.line
            if all(_DUPLICATE_KEY.match(problem.message) for problem in marked.problems):
                _take_objects(marked, part, offset, found)
            found.errors += (_error(problem, offset, part, limit) for problem in marked.problems)
            if any(_TOO_MANY in problem.message for problem in marked.problems):
                return found
            marked.problems.clear()
        offset += part.count("\n")
    return found


def _take_objects(marked: MarkedDocument, text: str, offset: int, found: ParsedText) -> None:
    _convert_words(marked, marked.data, ())
    if f"{KEY}:" in text:
        merge_keys(marked)
    for item in _items(Field(marked, (), marked.data)):
        if isinstance(item.data, dict) and is_meant_as_object(item.data):
            known = _identify(item)
            if known is not None:
                parsed = Parsed(id=known, data=item.data, top=item, offset=offset, text=text, number=found.documents)
                found.objects.append(parsed)
                found.too_deep_line = found.too_deep_line or _too_deep_line_in_base64(parsed)
        elif item.given:
            found.others += 1


def _too_deep_line_in_base64(parsed: Parsed) -> int:
    """The line of a value that encodes JSON or YAML beyond the limit, or 0. The parser has checked the others."""
    for path, value in base64_values(parsed.id, parsed.data):
        if isinstance(value, str) and is_base64(value) and nests_too_deeply(b64decode(value).decode(errors="replace")):
            return parsed.line(path)
    return 0


def _error(problem: Problem, offset: int, text: str, limit: int) -> ParseError:
    message = problem.message
    repeated = _DUPLICATE_KEY.match(message)
    if repeated:
        message = f"duplicate key: already given at line {int(repeated[1]) + offset}"
    elif _TOO_MANY in message:
        message = f"more than {limit} values {_TOO_MANY}: the rest of the file is not read"
    path = f"{spell_path(problem.path)}: " if problem.path else ""
    return ParseError(
        line=offset + problem.mark.line,
        path=problem.path,
        message=f"{path}{message}",
        offset=offset,
        text=text,
        repeated_key=repeated is not None,
    )


def _convert_words(marked: MarkedDocument, data: Plain, path: FieldPath) -> None:
    """Read unquoted words as kubectl does: ``0644`` is 420. The parser has limited the depth."""
    members = data.items() if isinstance(data, dict) else enumerate(data) if isinstance(data, list) else ()
    for key, value in members:
        if isinstance(value, dict | list):
            _convert_words(marked, value, (*path, key))
        elif isinstance(value, str) and value[:1] in _MAYBE_NO_TEXT and not marked.position((*path, key)).quoted:
            converted = unquoted(value)
            if not isinstance(converted, float) or math.isfinite(converted):
                data[key] = converted  # type: ignore[index]  # the key is one of its own


def _items(top: Field) -> Iterator[Field]:
    """The object itself, or the members of a List."""
    kind = top.child("kind").data
    if isinstance(kind, str) and kind.endswith("List") and isinstance(top.data, dict) and "items" in top.data:
        for item in top.child("items").items():
            yield from _items(item)
    else:
        yield top


def _identify(item: Field) -> ObjectId | None:
    """Returns the object's id.

    None, with a problem in the document, for an object without API version, kind or name.
    """
    metadata = item.child("metadata")
    name = metadata.child("name").unless_empty()
    if not name.given and metadata.child("generateName").given:
        name = metadata.child("generateName")
    needed = item.child("apiVersion").unless_empty(), item.child("kind").unless_empty(), name
    for required in needed:
        if not required.given:
            required.refuse("required")
    version, kind, text = (required.text() for required in needed)
    namespace = metadata.child("namespace").text() or ""
    return ObjectId(namespace, kind, text, version.rpartition("/")[0]) if version and kind and text else None
