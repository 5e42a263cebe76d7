"""Whether a chart's version is in a range such as ``^1.2``, ``2.x`` or ``>=1.0 <3``, as Helm and Flux read it."""

from __future__ import annotations

import re
from operator import ge, gt, le, lt

Version = tuple[int, ...]
_CONSTRAINT = re.compile(r"(>=|<=|!=|[<>^~=]?)\s*v?([\d*xX][\w.*+-]*)")
_HYPHEN_RANGE = re.compile(r"(\S+) - (\S+)")
_COMPARISONS = {">=": ge, ">": gt, "<=": le, "<": lt}


def numbers_of(version: str) -> Version:
    """Returns the numbers before the first wildcard or pre-release: ``(1, 2)`` for ``1.2.x``."""
    found = re.match(r"v?(\d{1,9}(?:\.\d{1,9}){0,2})", version)
    return tuple(map(int, found[1].split("."))) if found else ()


def is_in_range(version: str, written: str) -> bool:
    """Pre-release parts are ignored."""
    alternatives = (
        _CONSTRAINT.findall(alternative) for alternative in _HYPHEN_RANGE.sub(r">=\1 <=\2", written).split("||")
    )
    for constraints in alternatives:
        if constraints and all(_meets(numbers_of(version), sign, numbers_of(bound)) for sign, bound in constraints):
            return True
    return False


def _meets(version: Version, sign: str, bound: Version) -> bool:
    compared = version[: len(bound)]
    if sign in _COMPARISONS:
        return bool(_COMPARISONS[sign](compared, bound))
    if sign == "~":
        return compared >= bound and compared[:2] == bound[:2]
    if sign == "^":
        fixed = next((at + 1 for at, number in enumerate(bound) if number), len(bound))
        return compared >= bound and compared[:fixed] == bound[:fixed]
    return (compared == bound) != (sign == "!=")
