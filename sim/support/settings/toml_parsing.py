"""Parses TOML within the limit on nesting."""

from __future__ import annotations

import re
import tomllib
from pathlib import Path
from typing import Any

from sim.nesting import MAX_DEPTH, TooDeepError, is_too_deep

_STRING_OR_COMMENT = re.compile(
    r'"""(?:[^\\]|\\.)*?(?:"{3,5}|\\?\Z)'  # multi-line basic
    r"|'''.*?(?:'{3,5}|\Z)"  # multi-line literal
    r'|"(?:[^"\\\n]|\\.)*"?'  # basic
    r"|'[^'\n]*'?"  # literal
    r"|#[^\n]*",
    re.DOTALL,
)
_KEY_BEYOND_LIMIT = re.compile(rf"(?:\.[ \t]*+[\w-]++[ \t]*+){{{MAX_DEPTH}}}")


def parse_toml(text: str, file: Path) -> dict[str, Any]:
    """Raises TooDeepError and TOMLDecodeError."""
    # The parser's time and memory grow with the square of a dotted key's parts, so it must not see such a key.
    if _KEY_BEYOND_LIMIT.search(_STRING_OR_COMMENT.sub("word", text)):
        raise TooDeepError(file)
    try:
        document = tomllib.loads(text)
    except RecursionError:
        raise TooDeepError(file) from None
    if is_too_deep(document):
        raise TooDeepError(file)
    return document
