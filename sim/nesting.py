"""The one limit on nesting, for all that sim reads. Within it, code may walk a value by recursion."""

from __future__ import annotations

import json
import re
from typing import Any

from sim.errors import BadInput

MAX_DEPTH = 100
TOO_DEEP = f"nested more than {MAX_DEPTH} levels deep"
_LEVELS_OF_A_STORED_FILE = 20
"""A report or a snapshot has the user's values below some levels of its own."""
_ESCAPED = re.compile(r"\\.", re.DOTALL)


class TooDeepError(BadInput):
    """``place`` names the file, with the line if it is known, or the option."""

    def __init__(self, place: object) -> None:
        super().__init__(f"{place}: {TOO_DEEP}.", next_step="flatten it, or leave it out of what sim reads")


def is_too_deep(value: object, levels_above: int = 0) -> bool:
    """Whether its mappings and lists, with ``levels_above`` around them, exceed the limit."""
    level = [value] if isinstance(value, dict | list) else []
    depth = levels_above
    while level and depth <= MAX_DEPTH:
        depth += 1
        below: list[Any] = []
        for container in level:
            below += container.values() if isinstance(container, dict) else container
        level = [member for member in below if isinstance(member, (dict, list))]
    return depth > MAX_DEPTH


def is_setting_too_deep(name: str, value: object = None) -> bool:
    """Whether a setting of Helm, such as ``servers[0].port``, puts its value beyond the limit."""
    separators = _ESCAPED.sub("", name)
    return is_too_deep(value, levels_above=1 + separators.count(".") + separators.count("["))


def require_shallow_settings(settings: str, place: object) -> None:
    """Checks the names in what ``helm --set`` takes: ``a.b=1,c=2``. Raises TooDeepError."""
    for setting in _ESCAPED.sub("", settings).split(","):
        name, equals, _ = setting.partition("=")
        if equals and is_setting_too_deep(name):
            raise TooDeepError(place)


def parse_json(text: str | bytes, place: object, *, levels_above: int = 0, **options: Any) -> Any:
    """Like ``json.loads``, within the limit. Raises TooDeepError, and ValueError for what is no JSON."""
    try:
        value = json.loads(text, **options)
    except RecursionError:
        raise TooDeepError(place) from None
    if is_too_deep(value, levels_above):
        raise TooDeepError(place)
    return value


def parse_stored_json(text: str | bytes, place: object, **options: Any) -> Any:
    """Like ``parse_json``, for a file that sim has written. Its own levels do not count."""
    return parse_json(text, place, levels_above=-_LEVELS_OF_A_STORED_FILE, **options)
