"""Describes the keys of a settings file, for its error messages, its reference page and its JSON Schema."""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

Schema = dict[str, Any]

TEXT: Schema = {"type": "string", "pattern": r"\S"}
TEXTS: Schema = {"type": "array", "items": TEXT}
_TYPES: Mapping[str, type] = {"string": str, "array": list, "object": dict, "boolean": bool}


@dataclass(frozen=True, slots=True)
class Key:
    """``example`` is a value in the file's own notation. ``description`` is Markdown."""

    schema: Schema
    example: str
    description: str

    def admits(self, value: object) -> bool:
        """Whether the value has the schema's type and pattern. What a table holds is for the caller to check."""
        return _conforms(value, self.schema)


def _conforms(value: object, schema: Schema) -> bool:
    if not isinstance(value, _TYPES[schema["type"]]):
        return False
    if isinstance(value, list):
        return all(_conforms(item, schema["items"]) for item in value)
    return not isinstance(value, str) or ("\0" not in value and bool(re.search(schema["pattern"], value)))


def described(schema: Schema, description: str) -> Schema:
    """The YAML language server shows ``markdownDescription``, and other editors ``description``."""
    return {"description": description, "markdownDescription": description, **schema}


def table_of(keys: Mapping[str, Key]) -> Schema:
    """The schema of a mapping that has no other keys."""
    properties = {name: described(key.schema, key.description) for name, key in keys.items()}
    return {"type": "object", "properties": properties, "additionalProperties": False}
