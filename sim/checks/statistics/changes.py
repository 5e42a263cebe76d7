"""Classifies a ratio of two measurements: changed beyond the noise, no relevant change, or inconclusive."""

from __future__ import annotations

from enum import StrEnum

from sim.checks.statistics.ratios import Ratio


class Call(StrEnum):
    REGRESSION = "regression"
    IMPROVEMENT = "improvement"
    SAME = "no change"
    INCONCLUSIVE = "inconclusive"


def call_of(worse: Ratio, least_change: float, must_see: float) -> Call:
    """``worse`` is the ratio by which a figure got worse; 1.2 means by a fifth.

    It has changed when the whole interval is on one side of 1, and the change is at least ``least_change``. It has not
    when the whole interval stays below the change that one ``must_see``.
    """
    if worse.lower > 1 and worse.value >= 1 + least_change:
        return Call.REGRESSION
    if worse.upper < 1 and worse.value <= 1 / (1 + least_change):
        return Call.IMPROVEMENT
    return Call.SAME if worse.upper < 1 + must_see else Call.INCONCLUSIVE
