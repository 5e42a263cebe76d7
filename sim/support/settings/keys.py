"""Declares the keys of a settings file on the fields that hold their values, and reads a table by them.

A field is a key if its annotation has a :class:`Key`. The reference pages and JSON Schemas come from the same fields.
Tables are read key by key, because msgspec's own errors lack the names within a mapping, and so the line.
A class is a Struct, which costs nothing at start, unless other code stores or copies it as a dataclass.
"""

from __future__ import annotations

import inspect
import sys
from collections.abc import Callable, Mapping
from functools import cache
from pathlib import Path
from typing import Annotated, Any

import msgspec
from msgspec import Meta, Struct

from sim.support.settings.toml_lines import KeyPath

Text = Annotated[str, Meta(pattern=r"\S")]
Texts = list[Text]
AnyTable = dict[str, Any]


class Key(Struct, frozen=True):
    """One key. ``example`` is a value in the file's own notation, and ``description`` is Markdown."""

    written: Any
    """The type of the value in the file, with msgspec's constraints. A class that has keys stands for its table."""
    example: str
    description: str
    name: str = ""
    """The name in the file, if it is not that of the field."""
    required: bool = False
    convert: Callable[[Any, KeyPath], object] | None = None
    """Turns a valid value into that of the field. Without it, a list becomes a tuple and all else stays."""
    parse: Callable[[Any, KeyPath], object] | None = None
    """Validates and converts, in place of ``written`` and ``convert``: for nested tables, and for passwords."""


class Confidential(Struct, frozen=True):
    """Settings that may hold a password, which their ``repr`` must not show."""

    def __repr__(self) -> str:
        return f"{type(self).__name__}(…)"


@cache
def _keys_by_field(table: type) -> Mapping[str, Key]:
    keys = {}
    for field, annotation in inspect.get_annotations(table, eval_str=True).items():
        for mark in getattr(annotation, "__metadata__", ()):
            if isinstance(mark, Key):
                keys[field] = mark
    return keys


def keys_of(table: type) -> dict[str, Key]:
    """Returns the keys that the class declares, by their names in the file."""
    return {key.name or field: key for field, key in _keys_by_field(table).items()}


def read_fields(table: type, given: object, where: KeyPath) -> dict[str, Any]:
    """Validates a table of the file, and returns its values by the names of their fields. Raises BadInput."""
    keys = keys_of(table)
    written = where.table(given, keys)
    for name, key in keys.items():
        if key.required and name not in written:
            raise where.error(f"has no {name}", f"{name} = {key.example}")
    values = {}
    for field, key in _keys_by_field(table).items():
        name = key.name or field
        if name in written:
            values[field] = _read_value(key, written[name], where.at(name))
    return values


def _read_value(key: Key, value: object, where: KeyPath) -> object:
    if key.parse:
        return key.parse(value, where)
    if not is_valid(value, key.written):
        raise where.error(f"cannot be {value!r}", f"{where.keys[-1]} = {key.example}")
    if key.convert:
        return key.convert(value, where)
    return tuple(value) if isinstance(value, list) else value


def is_valid(value: object, written: Any) -> bool:
    """Whether the value has that type, and neither a NUL character nor a number that is not finite."""
    try:
        msgspec.convert(value, written)
    except msgspec.ValidationError:
        return False
    return _is_usable(value)


def _is_usable(value: object) -> bool:
    if isinstance(value, dict):
        return all(map(_is_usable, value.values()))
    if isinstance(value, list):
        return all(map(_is_usable, value))
    if isinstance(value, int | float):
        return abs(value) <= sys.float_info.max  # false for nan, too
    return "\0" not in str(value)


def local_path(path: str, where: KeyPath) -> Path:
    return where.beside(path)


def local_paths(paths: list[str], where: KeyPath) -> tuple[Path, ...]:
    return tuple(map(where.beside, paths))
