"""The end of a run's warm-up, found by the rule of minio/warp."""

from __future__ import annotations

from hypothesis import given
from hypothesis import strategies as st

from sim.checks.statistics.warm_up import is_stable, settled_from


def test_ramp_before_the_plateau_is_warm_up() -> None:
    ramp = [10.0, 30.0, 50.0, 70.0, 90.0]
    assert settled_from([*ramp, *[100.0] * 20]) == 5


def test_sample_within_7_5_percent_of_the_last_belongs_to_the_stable_window() -> None:
    assert settled_from([93.0, *[100.0] * 6]) == 0
    assert settled_from([92.0, *[100.0] * 6]) is None


def test_fluctuating_or_zero_rate_never_settles() -> None:
    assert settled_from([50.0, 100.0] * 12) is None
    assert settled_from([0.0] * 25) is None


def test_stable_window_needs_seven_samples() -> None:
    assert not is_stable([100.0] * 6)
    assert is_stable([100.0] * 7)


@given(st.lists(st.floats(0, 1000), max_size=30))
def test_warm_up_ends_at_the_start_of_the_earliest_stable_window(rates: list[float]) -> None:
    began = settled_from(rates)
    if began is not None:
        assert is_stable(rates[: began + 7])
    earlier = range(7, len(rates) + 1 if began is None else began + 7)
    assert not any(is_stable(rates[:end]) for end in earlier)
