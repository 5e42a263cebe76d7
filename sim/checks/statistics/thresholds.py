"""Checks whether a percentile or a share of errors is within a threshold, and how many more samples that needs.

PASS if the upper confidence bound is within the threshold, FAIL if the lower one is beyond it, else inconclusive.
"""

from __future__ import annotations

import bisect
import math
from collections.abc import Callable, Sequence
from dataclasses import dataclass

from sim.checks.statistics.percentiles import CONFIDENCE, Bounded, bounded_percentile, bounding_ranks, fewest_samples
from sim.checks.statistics.shares import bounded_share
from sim.verdict import Status

_MOST_SAMPLES = 10_000_000


@dataclass(frozen=True, slots=True)
class ThresholdResult:
    """``status`` UNKNOWN means inconclusive: about ``samples_needed`` more samples like these would decide.

    ``samples_needed`` is 0 when decided, and None when no reasonable number would decide, because the result is too
    close to the threshold.
    """

    status: Status
    bounded: Bounded | None
    samples: int
    samples_needed: int | None


def compare_percentile(
    ordered: Sequence[float], share: float, threshold: float, confidence: float = CONFIDENCE
) -> ThresholdResult:
    """For samples in ascending order, in the unit of ``threshold``. Without any: UNKNOWN, and the fewest needed."""
    if not ordered:
        return ThresholdResult(Status.UNKNOWN, None, 0, fewest_samples(share, confidence))
    bounded = bounded_percentile(ordered, share, confidence)
    status = _status(bounded, threshold)
    if status is not Status.UNKNOWN:
        return ThresholdResult(status, bounded, len(ordered), 0)
    within = bisect.bisect_right(ordered, threshold) / len(ordered)

    def decides(count: int) -> bool:
        low, high = bounding_ranks(count, share, confidence)
        expected = math.floor(within * count)
        return bool(high and expected >= high) or bool(low and expected < low)

    return ThresholdResult(status, bounded, len(ordered), _still_needed(len(ordered), decides))


def compare_share(events: int, count: int, threshold: float, confidence: float = CONFIDENCE) -> ThresholdResult:
    """For ``events`` failures among ``count`` operations; ``threshold`` is a share, 0.001 for 0.1 %."""
    if count == 0:
        return ThresholdResult(
            Status.UNKNOWN, None, 0, fewest_samples(1.0 - threshold, confidence) if threshold > 0 else None
        )
    bounded = bounded_share(events, count, confidence)
    status = _status(bounded, threshold)
    if status is not Status.UNKNOWN:
        return ThresholdResult(status, bounded, count, 0)
    seen = events / count

    def decides(more: int) -> bool:
        return _status(bounded_share(round(seen * more), more, confidence), threshold) is not Status.UNKNOWN

    return ThresholdResult(status, bounded, count, _still_needed(count, decides))


def _status(bounded: Bounded, threshold: float) -> Status:
    if bounded.upper is not None and bounded.upper <= threshold:
        return Status.PASS
    if bounded.lower is not None and bounded.lower > threshold:
        return Status.FAIL
    return Status.UNKNOWN


def _still_needed(count: int, decides: Callable[[int], bool]) -> int | None:
    """Searches by doubling, then bisection. The result is approximate, because rounding makes the last steps uneven."""
    low, high = count, count * 2
    while not decides(high):
        low, high = high, high * 2
        if high > _MOST_SAMPLES:
            return None
    while high - low > 1:
        middle = (low + high) // 2
        low, high = (low, middle) if decides(middle) else (middle, high)
    return high - count
