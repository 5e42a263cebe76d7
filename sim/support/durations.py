"""Durations as people read them. Those that Prometheus reads are beside their parser, in ``quantities``."""

from __future__ import annotations

import math
import time

_MINUTE_S = 60
_COUNTDOWN_STEP_S = 10


def elapsed_text(started_s: float) -> str:
    """The whole seconds since that reading of ``time.monotonic``: ``42 s``."""
    return f"{time.monotonic() - started_s:.0f} s"


def estimate_text(seconds: float) -> str:
    """How long something usually takes: ``85 s``, ``3 min``."""
    return f"{seconds:.0f} s" if seconds < 100 else f"{seconds / _MINUTE_S:.0f} min"


def remaining_text(seconds: float) -> str:
    """The time that is left. Seconds are rounded up in steps, so that it is never zero."""
    rounded_s = _COUNTDOWN_STEP_S * max(1, math.ceil(seconds / _COUNTDOWN_STEP_S))
    return f"{rounded_s} s" if rounded_s < _MINUTE_S else f"{seconds / _MINUTE_S:.0f} min"


def latency_text(seconds: float) -> str:
    """A response time in at most seven characters, so that six of them fit into a line: ``4.2 ms``, ``12.5 s``."""
    milliseconds = round(1000 * seconds, 1)
    if milliseconds < 100:
        return f"{milliseconds:.1f} ms"
    return f"{milliseconds:.0f} ms" if milliseconds < 9999.5 else f"{seconds:.1f} s"
