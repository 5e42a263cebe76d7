"""Progress that says what is waited for, and for how much longer."""

from __future__ import annotations

import math
import re
from collections.abc import Sequence

_NAMED = 2
_TIME_LEFT = re.compile(r" up to \d+ s")


def waiting_text(doing: str, awaited: Sequence[str], left_s: float) -> str:
    """The time stands before the names, since a narrow terminal cuts off the end."""
    more = f" and {len(awaited) - _NAMED} more" * (len(awaited) > _NAMED)
    return f"{doing}: waiting up to {math.ceil(max(0, left_s))} s for {', '.join(awaited[:_NAMED])}{more}"


def without_time_left(text: str) -> str:
    """A log needs no new line when only the time has changed."""
    return _TIME_LEFT.sub("", text)
