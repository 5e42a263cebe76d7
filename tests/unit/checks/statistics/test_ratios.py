"""Confidence intervals of ratios contain the true ratio as often as they claim."""

from __future__ import annotations

import math
import random
from statistics import NormalDist

import pytest
from hypothesis import given
from hypothesis import strategies as st

from sim.checks.statistics import ratios
from sim.checks.statistics.percentiles import percentile
from sim.checks.statistics.student import quantile, two_sided

_TRUE = 1.2


@pytest.fixture(autouse=True)
def _fewer_resamples(monkeypatch: pytest.MonkeyPatch) -> None:
    """Hundreds of intervals are computed here, and coarse ones are enough."""
    monkeypatch.setattr(ratios, "RESAMPLES", 2000)
    monkeypatch.setattr(ratios, "BLOCK_RESAMPLES", 120)


def _rng(seed: int) -> random.Random:
    return random.Random(seed)  # noqa: S311 - repeatable, not secret


def _noisy(rng: random.Random, value: float, sigma: float) -> float:
    return value * math.exp(rng.gauss(0, sigma))


@pytest.mark.parametrize("repeats", [5, 10])
def test_paired_interval_covers_the_true_ratio_despite_drift(repeats: int) -> None:
    """Both halves of a pair drift alike. The limit is below 95 % because 200 rounds vary by chance."""
    rng, rounds, covered, detected = _rng(repeats), 200, 0, 0
    for _ in range(rounds):
        drift = [rng.uniform(0.5, 2.0) for _ in range(repeats)]
        before = [_noisy(rng, 100 * d, 0.1) for d in drift]
        after = [_noisy(rng, 100 * d * _TRUE, 0.1) for d in drift]
        found = ratios.paired_ratio(before, after, rng)
        covered += found.lower <= _TRUE <= found.upper
        detected += found.lower > 1
    assert covered / rounds >= 0.91
    assert detected / rounds >= (0.85 if repeats == 10 else 0.5)


def test_unpaired_interval_covers_the_true_ratio_for_unequal_repeats() -> None:
    rng, rounds, covered = _rng(1), 200, 0
    for _ in range(rounds):
        before = [_noisy(rng, 100, 0.05) for _ in range(8)]
        after = [_noisy(rng, 100 * _TRUE, 0.15) for _ in range(12)]
        found = ratios.free_ratio(before, after, rng)
        covered += found.lower <= _TRUE <= found.upper
    assert covered / rounds >= 0.91


def test_block_interval_covers_the_true_ratio_of_correlated_samples() -> None:
    """Latencies close in time are similar, so intervals drawn from single samples are too narrow."""
    rng, rounds = _rng(5), 40
    covered_by_blocks = covered_by_samples = 0
    for _ in range(rounds):
        before, after = _correlated_blocks(rng, 1.0), _correlated_blocks(rng, _TRUE)
        found = ratios.block_ratio(before, after, _median, rng)
        covered_by_blocks += found.lower <= _TRUE <= found.upper
        singles = ratios.block_ratio(_singles(before), _singles(after), _median, rng)
        covered_by_samples += singles.lower <= _TRUE <= singles.upper
    assert covered_by_blocks / rounds >= 0.9
    assert covered_by_samples / rounds < 0.7


def _correlated_blocks(rng: random.Random, scale: float) -> list[list[float]]:
    levels = [_noisy(rng, scale, 0.2) for _ in range(15)]
    return [[_noisy(rng, level, 0.1) for _ in range(20)] for level in levels]


def _singles(blocks: list[list[float]]) -> list[list[float]]:
    return [[sample] for block in blocks for sample in block]


def _median(ordered: object) -> float:
    return percentile(ordered, 0.5)  # type: ignore[arg-type]


def test_same_seed_gives_the_same_interval() -> None:
    """``sim judge`` must come to the same verdict from the files."""
    before, after = [10.0, 11.0, 12.0], [12.0, 13.0, 14.0]
    assert ratios.paired_ratio(before, after, _rng(1)) == ratios.paired_ratio(before, after, _rng(1))


def test_equal_measurements_give_a_ratio_of_1_without_uncertainty() -> None:
    found = ratios.paired_ratio([5.0] * 4, [5.0] * 4, _rng(1))
    assert (found.value, found.lower, found.upper) == (1.0, 1.0, 1.0)


@pytest.mark.parametrize(
    ("before", "after", "message"),
    [([1.0], [1.0], "fewer"), ([1.0, 2.0], [1.0], "no pairs"), ([0.0, 1.0], [1.0, 1.0], "positive")],
)
def test_ratio_without_two_positive_pairs_is_rejected(before: list[float], after: list[float], message: str) -> None:
    with pytest.raises(ValueError, match=message):
        ratios.paired_ratio(before, after, _rng(1))


def test_block_ratio_of_a_single_block_is_rejected() -> None:
    with pytest.raises(ValueError, match="blocks"):
        ratios.block_ratio([[1.0, 2.0]], [[1.0], [2.0]], _median, _rng(1))


@pytest.mark.parametrize(
    ("degrees", "confidence", "expected"),
    [(1, 0.95, 12.7062), (2, 0.95, 4.3027), (4, 0.99, 4.6041), (9, 0.95, 2.2622), (9, 0.99, 3.2498), (30, 0.9, 1.6973)],
)
def test_student_t_quantiles_match_printed_tables(degrees: int, confidence: float, expected: float) -> None:
    assert quantile(confidence, degrees) == pytest.approx(expected, abs=1e-4)


@given(st.floats(0, 30), st.integers(1, 60))
def test_student_t_has_heavier_tails_than_the_normal_distribution(t: float, degrees: int) -> None:
    normal = 2 * NormalDist().cdf(t) - 1
    assert -1e-12 <= two_sided(t, degrees) <= normal + 1e-12
