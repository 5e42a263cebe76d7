"""Progress that says what is waited for and, once the wait is long, for how much longer."""

from __future__ import annotations

import math
import re
from collections.abc import Sequence

_NAMED = 2
_LONG_WAIT_S = 30.0
"""Most waits end sooner. Their limit, which may be many minutes, would read as a forecast."""
_TIME_LEFT = re.compile(r" up to \d+ s more")


def waiting_text(doing: str, awaited: Sequence[str], goal: str, *, waited_s: float, left_s: float) -> str:
    """A line such as ``rollout: waiting for db, web and 1 more to recover``.

    The time stands before the names, since a narrow terminal cuts off the end.
    """
    names = ", ".join(awaited[:_NAMED])
    if len(awaited) > _NAMED:
        names += f" and {len(awaited) - _NAMED} more"
    if waited_s < _LONG_WAIT_S:
        return f"{doing}: waiting for {names} {goal}"
    return f"{doing}: waiting up to {math.ceil(max(0, left_s))} s more for {names} {goal}"


def without_time_left(text: str) -> str:
    """The line without its time: a log needs no new line when only that has changed."""
    return _TIME_LEFT.sub("", text)
