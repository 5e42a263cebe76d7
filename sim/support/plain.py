"""Typed access to plain YAML values; a value of the wrong type counts as empty."""

from __future__ import annotations

from collections.abc import Iterator, Mapping

from sim.support.marked_yaml import Plain


def mapping(value: Plain) -> Mapping[str, Plain]:
    return value if isinstance(value, dict) else {}


def entries(value: Plain) -> list[Plain]:
    return value if isinstance(value, list) else []


def texts(value: Plain) -> list[str]:
    return [str(entry) for entry in entries(value)]


def labels(value: Plain) -> dict[str, str]:
    return {key: str(text) for key, text in mapping(value).items()}


def at(value: Plain | Mapping[str, Plain], *keys: str) -> Plain:
    """The value below nested mappings, or None."""
    for key in keys:
        value = value.get(key) if isinstance(value, Mapping) else None
    return dict(value) if isinstance(value, Mapping) and not isinstance(value, dict) else value


def walk(value: Plain, path: tuple[str | int, ...] = ()) -> Iterator[tuple[tuple[str | int, ...], Plain]]:
    """Yields the value and everything in it, each after its path."""
    yield path, value
    for key, inner in value.items() if isinstance(value, dict) else enumerate(entries(value)):
        yield from walk(inner, (*path, key))
