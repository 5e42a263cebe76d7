"""Describes the keys of a settings file, for its error messages, its reference page and its JSON Schema."""

from __future__ import annotations

import math
import re
import sys
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

Schema = dict[str, Any]

TEXT: Schema = {"type": "string", "pattern": r"\S"}
TEXTS: Schema = {"type": "array", "items": TEXT}
_TYPES: Mapping[str, set[type]] = {
    "string": {str},
    "array": {list},
    "object": {dict},
    "boolean": {bool},
    "integer": {int},
    "number": {int, float},
}


@dataclass(frozen=True, slots=True)
class Key:
    """``example`` is a value in the file's own notation. ``description`` is Markdown."""

    schema: Schema
    example: str
    description: str

    def admits(self, value: object) -> bool:
        return _conforms(value, self.schema)


def _conforms(value: object, schema: Schema) -> bool:
    """Validates the few keywords that the settings' schemas have. A validator's import would slow down each command."""
    if "enum" in schema:
        return value in schema["enum"]
    types = schema["type"] if isinstance(schema["type"], list) else [schema["type"]]
    if not any(type(value) in _TYPES[name] for name in types):
        return False
    if isinstance(value, dict):
        return set(schema.get("required", ())) <= value.keys() and all(_has(schema, *item) for item in value.items())
    if isinstance(value, list):
        return all(_conforms(item, schema["items"]) for item in value)
    if isinstance(value, int | float):
        return bool(schema.get("minimum", -math.inf) <= value <= schema.get("maximum", sys.float_info.max))
    return "\0" not in str(value) and bool(re.search(schema.get("pattern", ""), str(value)))


def _has(table: Schema, key: str, value: object) -> bool:
    schema = table.get("properties", {}).get(key, table.get("additionalProperties", True))
    return schema if isinstance(schema, bool) else _conforms(value, schema)


def described(schema: Schema, description: str) -> Schema:
    """The YAML language server shows ``markdownDescription``, and other editors ``description``."""
    return {"description": description, "markdownDescription": description, **schema}


def table_of(keys: Mapping[str, Key]) -> Schema:
    """The schema of a mapping that has no other keys."""
    properties = {name: described(key.schema, key.description) for name, key in keys.items()}
    return {"type": "object", "properties": properties, "additionalProperties": False}
