r"""Compares RabbitMQ permission patterns by meaning: ``^(a|b)(\.c)?$`` equals ``^(a|b|a\.c|b\.c)$``."""

from __future__ import annotations

import re
from collections.abc import Iterator

_TOKEN = re.compile(r"\\d\+|\\.|[^\\]", re.DOTALL)
_NEVER_OPTIONAL = frozenset({"^", "$", r"\d+"})
_SPECIAL = frozenset(".^$*+?{}[]|()")
_ENDS = frozenset({"", "|", ")"})
_MOST = 10_000
"""The largest number of alternatives to expand; the rig's own patterns have about a hundred."""


class _UnsupportedPatternError(Exception):
    """The pattern uses more than names, groups, ``|`` and ``?``."""


def alternatives(pattern: str) -> frozenset[str]:
    r"""All names that the pattern matches, with ``\d+`` for a number; the pattern itself if it cannot be expanded.

    Two patterns with the same alternatives match the same names.
    """
    tokens = _TOKEN.findall(pattern)
    if "".join(tokens) != pattern:
        return frozenset({pattern})
    rest = iter([*tokens, ""])
    try:
        found, end = _either(rest)
    except (_UnsupportedPatternError, RecursionError):
        return frozenset({pattern})
    return found if end == "" else frozenset({pattern})


def _either(rest: Iterator[str]) -> tuple[frozenset[str], str]:
    """The alternatives up to the end of a group, and the token that ended it."""
    found: frozenset[str] = frozenset()
    while True:
        one, end = _sequence(rest)
        found |= one
        if end != "|":
            return found, end


def _sequence(rest: Iterator[str]) -> tuple[frozenset[str], str]:
    said, last = frozenset({""}), frozenset({""})
    repeatable = False
    for part in rest:
        if part in _ENDS:
            return _joined(said, last), part
        if part == "?" and repeatable:
            last |= {""}
            repeatable = False
            continue
        said = _joined(said, last)
        if part == "(":
            last, end = _either(rest)
            if end != ")":
                raise _UnsupportedPatternError
        else:
            last = frozenset({_plain(part)})
        repeatable = part not in _NEVER_OPTIONAL
    raise _UnsupportedPatternError


def _joined(left: frozenset[str], right: frozenset[str]) -> frozenset[str]:
    if len(left) * len(right) > _MOST:
        raise _UnsupportedPatternError
    return frozenset(a + b for a in left for b in right)


def _plain(part: str) -> str:
    if part in {"*", "+", "?", "{", "}", "[", "]"}:
        raise _UnsupportedPatternError
    escaped = part[1:]
    return escaped if len(part) == 2 and not escaped.isalnum() and escaped not in _SPECIAL | {"\\"} else part
