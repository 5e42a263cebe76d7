"""The JSON Schema of a settings file, from the keys that its classes declare."""

from __future__ import annotations

from types import UnionType
from typing import Any, Literal, Union, get_args, get_origin

import msgspec

from sim.servers.stores import SUPPLIED_KINDS
from sim.support.settings.keys import Key, keys_of
from sim.support.settings.supply_settings import ServerSettings

Schema = dict[str, Any]


def documented_keys(table: type) -> dict[str, Key]:
    """The keys of the class, with the kinds of server, which the settings' own layer cannot import."""
    keys = keys_of(table)
    if table is ServerSettings:
        kind = keys["kind"]
        description = f"One of {', '.join(SUPPLIED_KINDS)}. {kind.description}"
        keys["kind"] = Key(Literal[tuple(SUPPLIED_KINDS)], kind.example, description)
    return keys


def described(schema: Schema, description: str) -> Schema:
    """The YAML language server shows ``markdownDescription``, and other editors ``description``."""
    return {"description": description, "markdownDescription": description, **schema}


def schema_of(written: Any) -> Schema:
    """The schema of a type in a file. msgspec writes those that have no table within them."""
    if not _has_table(written):
        return _with_type_list(msgspec.json.schema(written))
    origin, arguments = get_origin(written), get_args(written)
    if origin is list:
        return {"type": "array", "items": schema_of(arguments[0])}
    if origin is dict:
        return {"type": "object", "additionalProperties": schema_of(arguments[1])}
    if origin in {Union, UnionType}:
        return _with_type_list({"anyOf": [schema_of(argument) for argument in arguments]})
    return _table_schema(written)


def _has_table(written: Any) -> bool:
    if get_origin(written):
        return any(map(_has_table, get_args(written)))
    return isinstance(written, type) and bool(keys_of(written))


def _table_schema(table: type) -> Schema:
    keys = documented_keys(table)
    properties = {name: described(schema_of(key.written), key.description) for name, key in keys.items()}
    schema = {"type": "object", "properties": properties, "additionalProperties": False}
    required = [name for name, key in keys.items() if key.required]
    return {**schema, "required": required} if required else schema


def _with_type_list(schema: Schema) -> Schema:
    """Merges alternatives of distinct types. An editor then names the wrong key, not only that no alternative fits."""
    if isinstance(schema.get("additionalProperties"), dict):
        return {**schema, "additionalProperties": _with_type_list(schema["additionalProperties"])}
    alternatives = schema.get("anyOf", ())
    types = [alternative["type"] for alternative in alternatives if "type" in alternative]
    if not alternatives or len(set(types)) < len(alternatives):
        return schema
    merged: Schema = {}
    for alternative in alternatives:
        merged |= alternative
    return {**merged, "type": types}
