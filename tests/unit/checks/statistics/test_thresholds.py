"""Comparison with a threshold: PASS, FAIL or inconclusive, and how many more samples would decide."""

from __future__ import annotations

import random
from fractions import Fraction
from math import comb

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from sim.checks.statistics.shares import bounded_share
from sim.checks.statistics.thresholds import ThresholdResult, compare_percentile, compare_share
from sim.verdict import Status


def test_percentile_well_within_the_threshold_passes() -> None:
    result = compare_percentile([i / 10_000 for i in range(1000)], 0.99, 1.0)
    assert (result.status, result.samples_needed) == (Status.PASS, 0)


def test_percentile_certainly_beyond_the_threshold_fails() -> None:
    result = compare_percentile(sorted([0.1] * 900 + [2.0] * 100), 0.99, 1.0)
    assert result.status is Status.FAIL
    assert result.bounded is not None
    assert result.bounded.lower == 2.0


def test_too_few_samples_are_unknown_and_report_how_many_are_missing() -> None:
    """An upper bound for the 99th percentile needs 299 samples."""
    result = compare_percentile([0.1] * 200, 0.99, 1.0)
    assert (result.status, result.samples_needed) == (Status.UNKNOWN, 99)


def test_no_samples_are_unknown_and_report_the_fewest_needed() -> None:
    assert compare_percentile([], 0.999, 1.0) == ThresholdResult(Status.UNKNOWN, None, 0, 2995)
    assert compare_share(0, 0, 0.001) == ThresholdResult(Status.UNKNOWN, None, 0, 2995)


def test_percentile_exactly_at_the_threshold_stays_unknown() -> None:
    """``samples_needed`` is None because no number of such samples would decide."""
    result = compare_percentile(sorted([0.1] * 990 + [2.0] * 10), 0.99, 1.0)
    assert (result.status, result.samples_needed) == (Status.UNKNOWN, None)


@settings(max_examples=60)
@given(st.integers(60, 600), st.integers(0, 30))
def test_reported_number_of_missing_samples_is_enough_to_decide(count: int, slow: int) -> None:
    result = compare_percentile([0.1] * (count - slow) + [2.0] * slow, 0.95, 1.0)
    if result.status is Status.UNKNOWN and result.samples_needed is not None:
        total = count + result.samples_needed
        fast = (count - slow) * total // count
        again = compare_percentile([0.1] * fast + [2.0] * (total - fast), 0.95, 1.0)
        assert again.status is not Status.UNKNOWN


@settings(max_examples=60)
@given(st.integers(1, 80), st.data())
def test_bounds_of_an_error_share_match_exact_arithmetic(count: int, data: st.DataObject) -> None:
    """If a bound were the true share, the observed count or a more extreme one would have a probability of 5 %."""
    events = data.draw(st.integers(0, count))
    bounded = bounded_share(events, count)
    assert bounded.lower is not None
    assert bounded.upper is not None
    assert bounded.lower <= bounded.value <= bounded.upper
    if events:
        tail = _exact_probability(count, range(events, count + 1), bounded.lower)
        assert tail == pytest.approx(0.05, rel=1e-6)
    if events < count:
        tail = _exact_probability(count, range(events + 1), bounded.upper)
        assert tail == pytest.approx(0.05, rel=1e-6)


def _exact_probability(count: int, successes: range, share: float) -> float:
    exact = Fraction(share)
    return float(sum(comb(count, i) * exact**i * (1 - exact) ** (count - i) for i in successes))


def test_error_share_is_compared_by_its_confidence_bounds() -> None:
    """2995 requests without an error prove a share below 0.1 %, 1000 do not."""
    assert compare_share(0, 2995, 0.001).status is Status.PASS
    few = compare_share(0, 1000, 0.001)
    assert (few.status, few.samples_needed) == (Status.UNKNOWN, 1995)
    assert compare_share(10, 1000, 0.001).status is Status.FAIL


def test_impossible_error_counts_are_rejected() -> None:
    for events, count in ((2, 1), (-1, 5), (0, 0)):
        with pytest.raises(ValueError, match="events"):
            bounded_share(events, count)


def test_wrong_verdicts_are_no_more_frequent_than_the_confidence_allows() -> None:
    """The limit is above 5 % because 400 runs vary by chance."""
    rng = random.Random(11)  # noqa: S311 - repeatable, not secret
    rounds = 400
    runs = [sorted(rng.expovariate(1.0) for _ in range(300)) for _ in range(rounds)]
    true_p95 = 2.995732
    wrongly_passed = sum(compare_percentile(run, 0.95, true_p95 * 0.999).status is Status.PASS for run in runs)
    wrongly_failed = sum(compare_percentile(run, 0.95, true_p95 * 1.001).status is Status.FAIL for run in runs)
    assert wrongly_passed / rounds <= 0.07
    assert wrongly_failed / rounds <= 0.07
