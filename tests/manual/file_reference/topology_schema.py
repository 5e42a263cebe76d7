"""The JSON Schema of a topology file, as people write it: whole, or as its differences from a packaged one.

pydantic's own schema describes the parsed values of a whole topology, with bytes for ``512Mi`` and every key required.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from types import NoneType, UnionType
from typing import Annotated, Any, Literal, Union, get_args, get_origin

from pydantic.fields import FieldInfo

from sim.support import quantities
from sim.topology.extending import BASES, EXTENDS, EXTENDS_DESCRIPTION
from sim.topology.fields import Frozen
from sim.topology.model import Topology
from sim.topology.program import Text
from tests.manual.file_reference.key_schemas import Schema, described

# By the function that reads the value. "patternErrorMessage" is what an editor shows in place of the pattern.
_NOTATIONS: Mapping[Any, Schema] = {
    quantities.parse_memory_bytes: {
        "type": ["string", "number"],
        "pattern": quantities.MEMORY_PATTERN,
        "patternErrorMessage": "Expected a memory quantity such as 512Mi or 2Gi.",
        "minimum": 1,
    },
    quantities.parse_cpu_cores: {
        "type": ["string", "number"],
        "pattern": quantities.CPU_PATTERN,
        "patternErrorMessage": "Expected a CPU quantity such as 500m or 2.",
        "minimum": 0.001,
    },
    quantities.parse_duration_s: {
        "type": ["string"],
        "pattern": quantities.DURATION_PATTERN,
        "patternErrorMessage": "Expected a duration with its unit, such as 30s, 5m or 1h30m.",
        "minLength": 1,
    },
    get_args(Text)[1].func: {"type": ["string", "integer", "boolean"]},
}
_SCALARS: Mapping[Any, Schema] = {
    str: {"type": ["string"]},
    int: {"type": ["integer"]},
    float: {"type": ["number"]},
    # sim also reads yes, no, on and off, which are text to an editor (YAML 1.2).
    bool: {
        "type": ["boolean", "string"],
        "pattern": "^([Yy]es|YES|[Nn]o|NO|[Oo]n|ON|[Oo]ff|OFF)$",
        "patternErrorMessage": "Expected true or false.",
    },
}
_BOUNDS = {"ge": "minimum", "gt": "exclusiveMinimum", "le": "maximum", "lt": "exclusiveMaximum", "pattern": "pattern"}
_LENGTHS = {"string": "Length", "array": "Items", "object": "Properties"}


def topology_schema() -> Schema:
    """Only a file that extends none needs the required keys."""
    schema = _model(Topology, merged=True)
    extends = described({"enum": list(BASES)}, EXTENDS_DESCRIPTION)
    return {
        **schema,
        "properties": {EXTENDS: extends, **schema["properties"]},
        "if": {"required": [EXTENDS]},
        "else": _required(Topology),
    }


def _model(model: type[Frozen], *, merged: bool) -> Schema:
    """``merged``: it may inherit keys, and remove an optional one by null. An entry of a list inherits nothing."""
    properties = {}
    for key, field in _fields(model):
        schema = _value(field.annotation, field.metadata, merged=merged)
        removable = merged and not field.is_required()
        properties[key] = described(_or_null(schema) if removable else schema, field.description or "")
    found = {"type": ["object"], "properties": properties, "additionalProperties": False}
    return found if merged else found | {"required": [key for key, field in _fields(model) if field.is_required()]}


def _value(annotation: Any, metadata: Sequence[Any], *, merged: bool) -> Schema:
    origin, arguments = get_origin(annotation), get_args(annotation)
    if notations := [_NOTATIONS[one.func] for one in metadata if getattr(one, "func", None) in _NOTATIONS]:
        return notations[0]  # its bounds are those of the parsed number
    if origin is Annotated:
        return _value(arguments[0], [*arguments[1:], *metadata], merged=merged)
    if origin in {Union, UnionType}:
        (only,) = (one for one in arguments if one is not NoneType)
        return _or_null(_value(only, metadata, merged=merged))
    if origin is Literal:
        return {"enum": list(arguments)}
    schema: Schema
    if origin is tuple:
        schema = {"type": ["array"], "items": _value(arguments[0], [], merged=False)}
    elif origin is dict:
        entry = _value(arguments[1], [], merged=merged)
        schema = {"type": ["object"], "additionalProperties": _or_null(entry) if merged else entry}
        if "pattern" in (names := _value(arguments[0], [], merged=False)):
            schema["propertyNames"] = names
    else:
        schema = _SCALARS.get(annotation) or _model(annotation, merged=merged)
    is_partial = merged and origin is dict  # it may be empty, and inherit its entries
    return schema if is_partial else schema | dict(_constraints(metadata, schema["type"][0]))


def _constraints(metadata: Sequence[Any], json_type: str) -> Iterator[tuple[str, object]]:
    size = _LENGTHS.get(json_type)
    keywords = {**_BOUNDS, "min_length": f"min{size}", "max_length": f"max{size}"}
    for one in metadata:
        if isinstance(one, FieldInfo):
            yield from _constraints(one.metadata, json_type)
        else:
            yield from (
                (word, getattr(one, name)) for name, word in keywords.items() if getattr(one, name, None) is not None
            )


def _or_null(schema: Schema) -> Schema:
    keyword, null = ("enum", None) if "enum" in schema else ("type", "null")
    return schema if null in schema[keyword] else {**schema, keyword: [*schema[keyword], null]}


def _required(annotation: Any) -> Schema:
    """The required keys of a value and of the mappings in it. Lists have theirs already."""
    origin, arguments = get_origin(annotation), get_args(annotation)
    if origin in {Union, UnionType}:
        return _required(arguments[0])
    if origin is dict:
        return {"additionalProperties": entry} if (entry := _required(arguments[1])) else {}
    if origin is not None or annotation in _SCALARS:
        return {}
    found = {
        "required": [key for key, field in _fields(annotation) if field.is_required()],
        "properties": {key: inner for key, field in _fields(annotation) if (inner := _required(field.annotation))},
    }
    return {keyword: value for keyword, value in found.items() if value}


def _fields(model: type[Frozen]) -> list[tuple[str, FieldInfo]]:
    return [(field.alias or name, field) for name, field in model.model_fields.items()]
