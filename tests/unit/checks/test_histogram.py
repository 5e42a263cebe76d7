"""Latency histograms: every value is counted, and percentiles are exact to three digits."""

from __future__ import annotations

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from sim.checks.statistics.histogram import Latencies, merged
from sim.checks.statistics.percentiles import percentile

_TIMES = st.lists(st.floats(0.00001, 100.0), min_size=1, max_size=60)


@settings(max_examples=15)
@given(_TIMES, st.sampled_from([0.5, 0.9, 0.99, 1.0]))
def test_percentile_differs_from_the_samples_percentile_by_at_most_0_1_percent(
    values: list[float], share: float
) -> None:
    latencies = Latencies(values)
    exact = percentile(sorted(values), share)
    assert abs(percentile(latencies.ordered_s(), share) - exact) <= 0.001 * exact + 2e-6
    assert latencies.count == len(values) == len(latencies.ordered_s())
    assert latencies.max_s == pytest.approx(max(values), rel=0.001, abs=2e-6)


@settings(max_examples=10)
@given(_TIMES, _TIMES)
def test_histograms_can_be_encoded_decoded_and_merged_without_loss(one: list[float], other: list[float]) -> None:
    combined = merged([Latencies.decoded(Latencies(one).encoded()), Latencies.decoded(Latencies(other).encoded())])
    assert combined.ordered_s() == Latencies([*one, *other]).ordered_s()


def test_latency_outside_the_range_is_counted_at_its_limit() -> None:
    latencies = Latencies([0.0, 3600.0])
    assert latencies.count == 2
    assert latencies.max_s == pytest.approx(600, rel=0.001)


def test_empty_histogram_is_all_zero_and_invalid_text_is_refused() -> None:
    assert (Latencies().count, Latencies().quantile_s(0.99), Latencies().max_s, Latencies().mean_s) == (0, 0, 0, 0)
    with pytest.raises(ValueError, match="not an encoded histogram"):
        Latencies.decoded("nonsense")
