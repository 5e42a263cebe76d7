"""Plurals and lists of names, as all messages have them."""

from __future__ import annotations

import string
from collections.abc import Callable, Iterable, Sequence

_LISTED_NAMES = 4


def counted(count: float, noun: str) -> str:
    """The count with its noun: ``1 pod``, ``2 pods``, ``3 NetworkPolicies``."""
    return f"{count:.0f} {noun if count == 1 else plural(noun)}"


def plural(noun: str) -> str:
    if noun.endswith("cy"):
        return f"{noun[:-1]}ies"
    if noun.endswith("s"):
        return f"{noun}es"
    return f"{noun}s"


def mebibytes(size_bytes: float) -> str:
    """As a manifest has it: ``512Mi``."""
    return f"{size_bytes / 2**20:.0f}Mi"


def listed(names: Iterable[str]) -> str:
    """The first four distinct names in alphabetical order: ``a, b, c, d and 9 more``."""
    distinct = sorted(set(names))
    return _first_of(distinct, _LISTED_NAMES) if len(distinct) > _LISTED_NAMES else ", ".join(distinct)


def some(names: Sequence[str], most: int = 3) -> str:
    """The first names in their given order. A single one beyond ``most`` is named too, instead of "and 1 more"."""
    return _first_of(names, most) if len(names) > most + 1 else ", ".join(names)


def _first_of(names: Sequence[str], most: int) -> str:
    return f"{', '.join(names[:most])} and {len(names) - most} more"


Say = Callable[[str], None]


def as_letters(digest: bytes) -> str:
    return "".join(string.ascii_lowercase[byte % 26] for byte in digest[:6])


class Notice(str):
    """A line for :data:`Say` that must stay on the screen. Any other may be overwritten by the next."""

    __slots__ = ()


class Milestone(str):
    """A line for :data:`Say` that even the log of a long run gets."""

    __slots__ = ()


def labelled(label: str, text: str) -> str:
    """A notice or a milestone stays one."""
    return type(text)(f"{label}: {text}")
