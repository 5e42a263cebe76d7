"""Bindings in memory, and which messages each type of exchange routes along them."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any


@dataclass(frozen=True, slots=True)
class FakeBinding:
    exchange: str
    queue: str
    routing_key: str
    arguments: Mapping[str, Any]


def matches(kind: str, binding: FakeBinding, key: str, headers: Mapping[str, Any]) -> bool:
    if kind == "fanout":
        return True
    if kind == "direct":
        return binding.routing_key == key
    if kind == "topic":
        return _topic_matches(binding.routing_key.split("."), key.split("."))
    wanted = {name: value for name, value in binding.arguments.items() if name != "x-match"}
    hits = [headers.get(name) == value for name, value in wanted.items()]
    return any(hits) if binding.arguments.get("x-match") == "any" else all(hits)


def _topic_matches(pattern: list[str], words: list[str]) -> bool:
    """``*`` matches one word, ``#`` any number of words."""
    if not pattern:
        return not words
    if pattern[0] == "#":
        return any(_topic_matches(pattern[1:], words[skipped:]) for skipped in range(len(words) + 1))
    return bool(words) and pattern[0] in {"*", words[0]} and _topic_matches(pattern[1:], words[1:])
