"""Percentiles and their confidence bounds, compared with exact arithmetic and known distributions."""

from __future__ import annotations

import random
from fractions import Fraction
from itertools import accumulate
from math import comb

import pytest
from hypothesis import given
from hypothesis import strategies as st

from sim.checks.statistics.binomial import at_most
from sim.checks.statistics.percentiles import bounded_percentile, bounding_ranks, fewest_samples, percentile

_SHARES = st.sampled_from([Fraction(1, 2), Fraction(9, 10), Fraction(19, 20), Fraction(99, 100)])


def _at_most(count: int, share: Fraction) -> list[Fraction]:
    """P(B ≤ i) for each i as exact fractions, where B has a binomial distribution."""
    return list(accumulate(comb(count, i) * share**i * (1 - share) ** (count - i) for i in range(count + 1)))


@given(st.integers(0, 120), _SHARES)
def test_ranks_of_the_bounds_match_exact_arithmetic(count: int, share: Fraction) -> None:
    confidence = Fraction(95, 100)
    at_most = _at_most(count, share)
    lower = [r for r in range(1, count + 1) if 1 - at_most[r - 1] >= confidence]
    upper = [r for r in range(1, count + 1) if at_most[r - 1] >= confidence]
    assert bounding_ranks(count, float(share)) == (max(lower, default=0), min(upper, default=0))


@given(st.lists(st.floats(0, 10), min_size=1, max_size=400), _SHARES)
def test_percentile_is_one_of_the_samples_and_lies_within_its_bounds(values: list[float], share: Fraction) -> None:
    found = bounded_percentile(sorted(values), float(share))
    assert found.value in values
    assert found.lower is None or found.lower <= found.value
    assert found.upper is None or found.upper >= found.value


def test_each_bound_holds_for_about_95_percent_of_the_runs() -> None:
    """Far more than 95 % would mean that the bounds are too wide."""
    rng = random.Random(7)  # noqa: S311 - repeatable, not secret
    rounds, correct_lower, correct_upper = 600, 0, 0
    for _ in range(rounds):
        found = bounded_percentile(sorted(rng.random() for _ in range(400)), 0.95)
        correct_lower += found.lower is not None and found.lower <= 0.95
        correct_upper += found.upper is not None and found.upper >= 0.95
    assert 0.93 <= correct_lower / rounds <= 0.99
    assert 0.93 <= correct_upper / rounds <= 0.99


def test_fewest_samples_for_an_upper_bound_match_textbook_values() -> None:
    assert (fewest_samples(0.95), fewest_samples(0.99), fewest_samples(0.999)) == (59, 299, 2995)
    assert bounding_ranks(299, 0.99)[1] == 299
    assert bounding_ranks(298, 0.99)[1] == 0


def test_percentile_of_no_samples_is_rejected() -> None:
    with pytest.raises(ValueError, match="nothing"):
        bounded_percentile([], 0.5)


@given(st.integers(1, 120), st.integers(0, 120), _SHARES)
def test_binomial_sums_match_exact_arithmetic(count: int, successes: int, share: Fraction) -> None:
    exact = float(_at_most(count, share)[min(count, successes)])
    assert at_most(count, successes, float(share)) == pytest.approx(exact, rel=1e-12, abs=1e-15)


def test_bounds_for_a_million_samples_match_the_normal_approximation() -> None:
    """Only ranks with a relevant probability are summed, so this is fast."""
    low, high = bounding_ranks(1_000_000, 0.99)
    half_width = 1.6449 * (1_000_000 * 0.99 * 0.01) ** 0.5
    assert abs(low - (990_000 - half_width)) < 3
    assert abs(high - (990_000 + half_width)) < 3


@given(st.lists(st.floats(0, 100), min_size=1), st.floats(0.0, 1.0))
def test_percentile_is_a_sample_that_covers_the_requested_share(values: list[float], share: float) -> None:
    ordered = sorted(values)
    value = percentile(ordered, share)
    assert value in ordered
    assert sum(v <= value for v in ordered) >= share * len(ordered) - 1e-6
