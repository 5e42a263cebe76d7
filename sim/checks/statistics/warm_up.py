"""Finds the end of a run's warm-up, which is not measured.

The rule of minio/warp (``--autoterm``): a run is stable when its last 7 samples lie within 7.5 % of the last.
"""

from __future__ import annotations

from collections.abc import Sequence

STABLE_SAMPLES = 7
TOLERANCE = 0.075


def is_stable(rates: Sequence[float], wanted: int = STABLE_SAMPLES, tolerance: float = TOLERANCE) -> bool:
    """Whether the last ``wanted`` samples lie within ``tolerance`` of the last. A rate of 0 is not stable."""
    if len(rates) < wanted or rates[-1] <= 0:
        return False
    return all(abs(rate - rates[-1]) <= tolerance * rates[-1] for rate in rates[-wanted:])


def settled_from(rates: Sequence[float], wanted: int = STABLE_SAMPLES, tolerance: float = TOLERANCE) -> int | None:
    """The index of the first sample of the earliest stable window; None when the rate never settles."""
    ends = range(wanted, len(rates) + 1)
    return next((end - wanted for end in ends if is_stable(rates[:end], wanted, tolerance)), None)
