"""The open-loop schedule: exact rate, irregular gaps, and the same times for the same seed."""

from __future__ import annotations

import itertools
import random

from hypothesis import given
from hypothesis import strategies as st

from sim.load.open_loop import Segment, due_times_s


def _rng(seed: int) -> random.Random:
    return random.Random(seed)  # noqa: S311 - repeatable, not secret


@given(st.floats(0.5, 500), st.floats(0.1, 20), st.integers())
def test_exactly_one_operation_is_due_in_each_slot(rate_per_s: float, duration_s: float, seed: int) -> None:
    """A slot lasts 1/rate seconds, so every stretch of time has its share of operations."""
    segment = Segment("any", rate_per_s, duration_s)
    due = due_times_s(segment, _rng(seed))
    assert len(due) == segment.count == round(rate_per_s * duration_s)
    assert list(due) == sorted(due)
    assert all(n / rate_per_s <= t < (n + 1) / rate_per_s * (1 + 1e-12) for n, t in enumerate(due))


def test_schedule_depends_only_on_the_seed() -> None:
    segment = Segment("any", 100, 2)
    assert due_times_s(segment, _rng(1)) == due_times_s(segment, _rng(1))
    assert due_times_s(segment, _rng(1)) != due_times_s(segment, _rng(2))


def test_gaps_between_operations_are_irregular() -> None:
    """Regular requests could keep missing a periodic disturbance of the platform."""
    due = due_times_s(Segment("any", 100, 2), _rng(1))
    gaps = [round(b - a, 4) for a, b in itertools.pairwise(due)]
    assert len(set(gaps)) > 100
