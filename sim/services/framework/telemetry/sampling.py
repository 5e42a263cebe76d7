"""Decides which traces are recorded: OpenTelemetry's standard samplers, configured by its variables.

The SDK's own samplers would have to be loaded before the first request, and cost each request more than its log line.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Mapping
from typing import Final

from sim.services.framework.telemetry.spans import Sampler
from sim.services.framework.telemetry.tracing import Trace

SAMPLER: Final = "OTEL_TRACES_SAMPLER"
ARGUMENT: Final = "OTEL_TRACES_SAMPLER_ARG"
NEW_TRACES_PER_S: Final = 10.0
"""How many new traces per second a process records when no sampler is configured.

Enough for manual tests, and too few to slow a load test. A caller's sampled trace is always continued.
"""
_PARENT_BASED: Final = "parentbased_"
_RATIO_BITS: Final = 64


def sampler_of(environment: Mapping[str, str]) -> Sampler:
    """Raises ValueError for a sampler or a ratio that OpenTelemetry does not know."""
    named = environment.get(SAMPLER, "").strip().lower()
    if not named:
        return _parent_based(limited(NEW_TRACES_PER_S, time.monotonic))
    own = named.removeprefix(_PARENT_BASED)
    if own == "always_on":
        root: Sampler = _always
    elif own == "always_off":
        root = _never
    elif own == "traceidratio":
        root = _share(_ratio(environment.get(ARGUMENT, "").strip() or "1"))
    else:
        raise ValueError(f"{SAMPLER}: {named[:64]!r} is none of OpenTelemetry's samplers")
    return _parent_based(root) if own != named else root


def limited(most_per_s: float, now_s: Callable[[], float]) -> Sampler:
    """At most ``most_per_s`` traces per second, with a burst of as many."""
    left, filled_s = most_per_s, now_s()

    def sample(_trace: Trace) -> bool:
        nonlocal left, filled_s
        at_s = now_s()
        left, filled_s = min(most_per_s, left + (at_s - filled_s) * most_per_s), at_s
        if left < 1:
            return False
        left -= 1
        return True

    return sample


def _parent_based(root: Sampler) -> Sampler:
    """The caller's decision, where there is a caller."""
    return lambda trace: trace.sampled if trace.parent_id else root(trace)


def _always(_trace: Trace) -> bool:
    return True


def _never(_trace: Trace) -> bool:
    return False


def _ratio(text: str) -> float:
    try:
        ratio = float(text)
    except ValueError:
        ratio = -1.0
    if not 0 <= ratio <= 1:
        raise ValueError(f"{ARGUMENT}: not a number from 0 to 1")
    return ratio


def _share(ratio: float) -> Sampler:
    """Decides by the trace id, like every SDK, so that all services agree."""
    bound = round(ratio * 2**_RATIO_BITS)
    return lambda trace: int(trace.trace_id[-_RATIO_BITS // 4 :], 16) < bound
