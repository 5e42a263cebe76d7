"""Delays between attempts grow, stay within their bounds, and differ between replicas."""

from __future__ import annotations

from random import Random

from sim.services.framework.backoff import FIRST_S, LONGEST_S, Backoff


def _random(seed: int) -> Random:
    return Random(seed)  # noqa: S311 - a schedule that can be repeated


def test_delays_stay_within_bounds_that_double() -> None:
    for seed in range(50):
        backoff, bound_s = Backoff(_random(seed)), FIRST_S
        for _ in range(12):
            assert FIRST_S <= backoff.next_s() <= bound_s
            bound_s = min(LONGEST_S, bound_s * 2)


def test_delays_after_many_failures_spread_over_the_whole_range() -> None:
    """Otherwise all replicas would reconnect at the same time."""
    backoff = Backoff(_random(7))
    delays = [backoff.next_s() for _ in range(500)][10:]
    assert min(delays) < 0.5
    assert max(delays) > 4.5


def test_reset_goes_back_to_the_first_delay() -> None:
    backoff = Backoff(_random(1))
    for _ in range(10):
        backoff.next_s()
    backoff.reset()
    assert backoff.next_s() == FIRST_S
