"""Converts the engine's log timestamps to the monotonic clock that the scenarios use."""

from __future__ import annotations

from contextlib import suppress
from datetime import datetime


def parse_log(text: str, began_s: float) -> tuple[tuple[float, str], ...]:
    """(time, line) for each log line.

    The engine's timestamps are RFC 3339 with nanoseconds; ``began_s`` is the clock's zero in Unix time.
    """
    found = []
    for line in text.splitlines():
        stamp, _, said = line.partition(" ")
        with suppress(ValueError):
            found.append((datetime.fromisoformat(f"{stamp[:26].rstrip('Z')}+00:00").timestamp() - began_s, said))
    return tuple(found)
