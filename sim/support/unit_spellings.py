"""Suggests the accepted notation for a number that a topology file writes in another one: ``0,5 Go`` → ``0.5Gi``.

The suggestions are for error messages only: ``1,500`` has two meanings, and only its author knows which is right.
"""

from __future__ import annotations

import re
import unicodedata
from collections.abc import Mapping

_NUMBER_AND_UNIT = re.compile(r"\+?([0-9][0-9 .,_'\u2019]{0,30}?) ?([^\W\d_]{0,12}|%)\.?")
_BETWEEN_GROUPS = re.compile(r"[ _'\u2019](?=[0-9]{3}(?![0-9]))")
_GROUPED = re.compile(r"[0-9]{1,3}(?:[.,][0-9]{3})+")
NO_UNIT = {"": ""}


def readings(written: str, units: Mapping[str, str] = NO_UNIT) -> tuple[str, ...]:
    """Everything that ``written`` may mean, in the accepted notation: ``1,500`` → ``1.500`` and ``1500``.

    ``units`` maps common spellings of units, in lower case, to the accepted ones.
    """
    found = _NUMBER_AND_UNIT.fullmatch(unicodedata.normalize("NFKC", written).strip())
    if found is None or found[2].lower() not in units:
        return ()
    return tuple(f"{number}{units[found[2].lower()]}" for number in _numbers(found[1]))


def advice(written: str, units: Mapping[str, str] = NO_UNIT) -> str | None:
    """``write 0.5Gi for 0,5Gi``; None if ``written`` is already correct or has no known meaning."""
    found = readings(written, units)
    return f"write {' or '.join(found)} for {written.strip()}" if found and found != (written,) else None


def _numbers(written: str) -> tuple[str, ...]:
    digits = _BETWEEN_GROUPS.sub("", written)
    if not re.fullmatch(r"[0-9]+(?:[.,][0-9]+)*", digits):
        return ()
    marks = re.findall(r"[.,]", digits)
    if not marks:
        return (str(int(digits)),)
    head, _, tail = digits.rpartition(marks[-1])
    whole = re.sub(r"[.,]", "", head)
    if len(marks) > 1 and len(set(marks)) == 1:
        return (str(int(whole + tail)),) if _GROUPED.fullmatch(digits) else ()
    decimal = f"{int(whole)}.{tail}"
    if marks == [","] and len(tail) == 3 and 0 < int(whole) < 1000:
        return decimal, str(int(whole + tail))
    return (decimal,)
