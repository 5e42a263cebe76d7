"""Finds a phrase in a page by its words, and replaces its numbers."""

from __future__ import annotations

import re
from collections.abc import Iterable
from pathlib import Path

REFERENCE = Path(__file__).resolve().parents[3] / "docs" / "reference"
_NUMBER = r"\d+(?:[.,]\d+)*"


def filled(page: str, phrases: Iterable[str]) -> str:
    """Returns the page with the numbers of these phrases. Its words and line breaks stay."""
    for phrase in phrases:
        found = _find(phrase, page)
        for group, number in reversed(list(enumerate(re.findall(_NUMBER, phrase), start=1))):
            page = page[: found.start(group)] + number + page[found.end(group) :]
    return page


def _find(phrase: str, page: str) -> re.Match[str]:
    between_numbers = [r"\s+".join(map(re.escape, words.split(" "))) for words in re.split(_NUMBER, phrase)]
    matches = list(re.finditer(f"({_NUMBER})".join(between_numbers), page))
    if len(matches) != 1:
        raise LookupError(
            f"The page has {phrase!r} {len(matches)} times. Reword it in tests/manual/thresholds/phrases.py."
        )
    return matches[0]
