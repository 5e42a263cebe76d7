"""Converts search text to a query for MySQL's full-text index."""

from __future__ import annotations

import re
from typing import Final

MAX_TERMS: Final = 10
_WORD = re.compile(r"[^\W_]+")


def boolean_query(text: str) -> str:
    """A query for any of the first words, each as a prefix; empty when the text has no words.

    Only letters and digits are kept, so no boolean-mode operator remains that could cause a syntax error.
    """
    return " ".join(f"{word}*" for word in _WORD.findall(text)[:MAX_TERMS])
