"""Makes up a small value for a JSON schema, with a journey's id in one of its texts. Pure."""

from __future__ import annotations

import math
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import Any

from sim.support.marked_yaml import Plain
from sim.support.plain import at, entries, mapping, texts
from sim.verify.events.journey_drafts import TO_FILL_IN
from sim.verify.observers.journey_drafts import words

Schema = Mapping[str, Plain]

_MAX_REFERENCES = 8
_MAX_DEPTH = 3
_MAX_FIELDS = 40
"""Of one value, at all depths together. A schema may require itself."""
_MAX_NUMBER = 2**53
_BY_FORMAT = {
    "email": words.EMAIL,
    "date": "2030-01-01",
    "date-time": "2030-01-01T00:00:00Z",
    "uri": "https://example.com/",
    "uuid": "{uuid}",
}


@dataclass(frozen=True, slots=True)
class Schemas:
    """The schemas of one OpenAPI document. A reference to another document counts as empty."""

    document: Schema

    def follow(self, value: Plain) -> Schema:
        """The object itself, or the one that it refers to."""
        for _ in range(_MAX_REFERENCES):
            reference = at(value, "$ref")
            if not isinstance(reference, str):
                return mapping(value)
            keys = (key.replace("~1", "/").replace("~0", "~") for key in reference.split("/")[1:])
            value = at(self.document, *keys) if reference.startswith("#/") else None
        return {}

    def resolve(self, value: Plain, depth: int = 0) -> Schema:
        """One schema with the parts of ``allOf``, and with the first alternative that is not null."""
        schema = self.follow(value)
        alternatives = (option for key in ("oneOf", "anyOf") for option in entries(schema.get(key)))
        first = next((option for option in alternatives if at(option, "type") != "null"), None)
        parts = [*entries(schema.get("allOf"))[:_MAX_DEPTH], *([first] if first else ())]
        merged = dict(schema)
        for part in (self.resolve(part, depth + 1) for part in parts if depth < _MAX_DEPTH):
            properties = {**mapping(merged.get("properties")), **mapping(part.get("properties"))}
            required = [*entries(merged.get("required")), *entries(part.get("required"))]
            merged = {**part, **merged, "properties": properties, "required": required}
        return merged

    def fields(self, schema: Schema) -> dict[str, Schema]:
        properties = list(mapping(schema.get("properties")).items())[:_MAX_FIELDS]
        return {name: self.resolve(inner) for name, inner in properties}

    def body_with_id(self, schema: Schema) -> dict[str, Any] | None:
        """The required fields, and the id in the most likely one. None if no field accepts it."""
        body = self.example(schema)
        if not isinstance(body, dict):
            return None
        candidates = list(self._free_texts(schema, body))
        if candidates:
            holder, name = max(candidates, key=lambda found: (found[1] in found[0], words.rank_field(found[1])))
            holder[name] = words.ID
        return body if candidates or words.EMAIL in body.values() else None

    def _free_texts(self, schema: Schema, value: object) -> Iterator[tuple[dict[str, Any], str]]:
        """Each object in the value, with each of its fields that accepts any text."""
        if isinstance(value, list) and value:
            yield from self._free_texts(self.resolve(schema.get("items")), value[0])
        elif isinstance(value, dict):
            for name, inner in self.fields(schema).items():
                if _accepts_an_id(name, inner):
                    yield value, name
                yield from self._free_texts(inner, value.get(name))

    def example(self, schema: Schema, name: str = "") -> Any:
        """A value with only what the schema requires."""
        return self._example(schema, name, 0, iter(range(1, _MAX_FIELDS)))

    def _example(self, schema: Schema, name: str, depth: int, budget: Iterator[int]) -> Any:
        kind = _type_of(schema)
        if kind == "array":
            items = self.resolve(schema.get("items"))
            return [self._example(items, name, depth + 1, budget)] if depth < _MAX_DEPTH else []
        if kind != "object":
            return _scalar(schema, name)
        required = texts(schema.get("required")) if depth < _MAX_DEPTH else []
        return {
            field: self._example(inner, field, depth + 1, budget)
            for field, inner in self.fields(schema).items()
            if field in required and not inner.get("readOnly") and next(budget, 0)
        }


def _type_of(schema: Schema) -> str:
    kinds = [kind for kind in texts(schema.get("type")) or [str(schema.get("type") or "")] if kind != "null"]
    return next(filter(None, kinds), "object" if schema.get("properties") else "string")


def is_file(schema: Schema) -> bool:
    return schema.get("type") == "file" or schema.get("format") == "binary" or "contentMediaType" in schema


def _accepts_an_id(name: str, schema: Schema) -> bool:
    is_restricted = any(schema.get(key) for key in ("enum", "const", "pattern", "format", "readOnly"))
    fits = _number(schema.get("minLength"), 0) <= words.ID_LENGTH <= _number(schema.get("maxLength"), math.inf)
    is_a_reference = name.lower() == "id" or name.endswith(("_id", "Id", "ID"))
    is_special = is_a_reference or is_file(schema) or words.PASSWORD.search(name) or "mail" in name.lower()
    return _type_of(schema) == "string" and fits and not is_restricted and not is_special


def _scalar(schema: Schema, name: str) -> str | float | bool:
    """The document's own example, except for a password."""
    kind = _type_of(schema)
    if kind == "string" and words.PASSWORD.search(name):
        return TO_FILL_IN
    if kind == "string" and (schema.get("format") == "email" or name.lower() == "email"):
        return words.EMAIL
    given = [*(schema.get(key) for key in ("const", "example", "default")), *entries(schema.get("examples"))]
    for value in (*given, *entries(schema.get("enum"))):
        if isinstance(value, str) and value and words.is_literal(value):
            return value
        if isinstance(value, int | float) and abs(value) < _MAX_NUMBER:
            return value
    return _made_up(schema, kind)


def _made_up(schema: Schema, kind: str) -> str | float | bool:
    if kind in {"integer", "number"}:
        return max(1, math.ceil(_number(schema.get("minimum"), 1)))
    if kind == "boolean":
        return False
    return TO_FILL_IN if schema.get("pattern") else _BY_FORMAT.get(str(schema.get("format")), words.ANY_TEXT)


def _number(value: Plain, default: float) -> float:
    return value if isinstance(value, int | float) and abs(value) < _MAX_NUMBER else default
