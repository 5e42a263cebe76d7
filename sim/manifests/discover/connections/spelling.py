"""Tells a misspelt name from a sibling: ``order-db`` is ``orders-db``, but ``db-ro`` is not ``db-rw``."""

from __future__ import annotations

import re
from collections.abc import Iterable

_MIN_WORD_LENGTH = 4
"""Shorter words often differ in one letter on purpose."""
_SEPARATORS = re.compile(r"[-_.]")


def misspelling_of(name: str, names: Iterable[str]) -> str:
    """The first of the other names that is one slip of the finger away; empty if there is none."""
    return next((other for other in names if other != name and _is_one_slip(name.lower(), other.lower())), "")


def _is_one_slip(first: str, second: str) -> bool:
    if abs(len(first) - len(second)) > 2:  # no more than two separators
        return False
    if _SEPARATORS.sub("", first) == _SEPARATORS.sub("", second):
        return True
    first_words = _SEPARATORS.split(first)
    second_words = _SEPARATORS.split(second)
    if len(first_words) != len(second_words):
        return False
    different = [pair for pair in zip(first_words, second_words, strict=True) if pair[0] != pair[1]]
    return len(different) == 1 and _is_misspelt_word(*sorted(different[0], key=len))


def _is_misspelt_word(shorter: str, longer: str) -> bool:
    """A letter more, two letters swapped, or one replaced. Words that differ in their digits are numbered."""
    if re.sub(r"\d", "", shorter) == re.sub(r"\d", "", longer):
        return False
    if len(shorter) != len(longer):
        return any(longer[:index] + longer[index + 1 :] == shorter for index in range(len(longer)))
    match [index for index, letter in enumerate(shorter) if letter != longer[index]]:
        case [_]:
            return len(shorter) >= _MIN_WORD_LENGTH
        case [left, right]:
            return right == left + 1 and (shorter[left], shorter[right]) == (longer[right], longer[left])
    return False
