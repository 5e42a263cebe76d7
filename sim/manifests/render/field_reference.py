"""Renders the reference of a topology file's keys from the model."""

from __future__ import annotations

import inspect
import re
from collections.abc import Iterator, Mapping
from types import NoneType, UnionType
from typing import Annotated, Any, Literal, Union, get_args, get_origin

from pydantic.fields import FieldInfo

from sim.topology.extending import BASES, EXTENDS
from sim.topology.fields import Frozen
from sim.topology.model import Topology
from sim.topology.program import Program
from sim.topology.quantities import format_duration, parse_cpu_cores, parse_duration_s, parse_memory_bytes

_HEAD = f"""\
# The keys of a topology file

Generated from the model by `sim render fields`. [The documented platform](../guides/topology.md) explains the file, and
[Your own services](../guides/own-services.md) the keys of [Program](#program).

A key marked *required* can be left out where the file inherits it: `{EXTENDS}` at the top is \
{" or ".join(f"`{base}`" for base in BASES)}.
`section`, which most entries may have, is the document's section as a number in quotes; it is not listed below.
"""
_QUANTITIES: Mapping[Any, str] = {
    parse_memory_bytes: "memory (`512Mi`)",
    parse_cpu_cores: "CPU (`250m`)",
    parse_duration_s: "duration (`30s`)",
}
_SCALARS: Mapping[Any, str] = {str: "text", int: "whole number", float: "number", bool: "`true` or `false`"}


def render_fields() -> str:
    """One table for each mapping of the file, in the order in which they are first mentioned."""
    models: list[type[Frozen]] = [Topology, Program]
    sections = ["\n".join(_section(model, models)) for model in models]  # the list grows meanwhile
    return "\n\n".join((_HEAD.rstrip(), *sections)) + "\n"


def _section(model: type[Frozen], models: list[type[Frozen]]) -> Iterator[str]:
    inherited = Program.model_fields if model is not Program and issubclass(model, Program) else {}
    yield f"## {model.__name__}"
    if about := _about(model):
        yield f"{about}{' It also has the keys of [Program](#program).' if inherited else ''}\n"
    yield "| key | value | default | meaning |\n| --- | --- | --- | --- |"
    for name, field in model.model_fields.items():
        if name not in inherited and name != "section":
            value = _value(field.annotation, field.metadata, models)
            yield f"| `{field.alias or name}` | {value} | {_default(field)} | {field.description or ''} |"


def _about(model: type[Frozen]) -> str:
    """The class's own docstring, with the file's keys in place of the fields' names."""
    keys = {name: field.alias or name for name, field in model.model_fields.items()}
    text = " ".join(inspect.cleandoc(model.__doc__ or "").split())
    return re.sub(r"``([^`]+)``", lambda found: f"`{keys.get(found[1], found[1])}`", text)


def _value(annotation: Any, metadata: list[Any], models: list[type[Frozen]]) -> str:
    origin, arguments = get_origin(annotation), get_args(annotation)
    if quantities := [_QUANTITIES[one.func] for one in metadata if getattr(one, "func", None) in _QUANTITIES]:
        return quantities[0]
    if origin is Annotated:
        return _value(arguments[0], list(arguments[1:]), models)
    if origin is Literal:
        return " or ".join(f"`{one}`" for one in arguments)
    if origin in {Union, UnionType}:
        return " or ".join(_value(one, [], models) for one in arguments if one is not NoneType)
    if origin in {tuple, dict}:
        return (
            f"list of {_value(arguments[0], [], models)}"
            if origin is tuple
            else f"name → {_value(arguments[1], [], models)}"
        )
    if annotation not in _SCALARS and annotation not in models:
        models.append(annotation)
    return _SCALARS.get(annotation) or f"[{annotation.__name__}](#{annotation.__name__.lower()})"


def _default(field: FieldInfo) -> str:
    if field.is_required():
        return "*required*"
    default = field.get_default(call_default_factory=True)
    if isinstance(default, bool):
        return f"`{str(default).lower()}`"
    if not default or isinstance(default, Frozen):
        return ""
    if any(getattr(one, "func", None) is parse_duration_s for one in field.metadata):
        return f"`{format_duration(default)}`"
    return f"`[{', '.join(default)}]`" if isinstance(default, tuple) else f"`{default}`"
