"""Writes keys and values as TOML, whatever characters they have."""

from __future__ import annotations

import json
import re
from collections.abc import Mapping

_BARE_KEY = re.compile(r"[\w-]+", re.ASCII)


def toml_value(value: object) -> str:
    if isinstance(value, Mapping):
        by_key = {printable_text(key): inner for key, inner in value.items()}
        return "{" + ", ".join(f"{toml_key(key)} = {toml_value(inner)}" for key, inner in by_key.items()) + "}"
    if isinstance(value, list | tuple):
        return f"[{', '.join(map(toml_value, value))}]"
    return json.dumps(printable_text(value) if isinstance(value, str) else value, ensure_ascii=False)


def toml_key(key: str) -> str:
    return key if _BARE_KEY.fullmatch(key) else toml_value(key)


def printable_text(text: str) -> str:
    return "".join(filter(str.isprintable, text))
