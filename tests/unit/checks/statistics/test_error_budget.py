"""Error-budget burn rates, compared with the figures in Google's Site Reliability Workbook."""

from __future__ import annotations

import pytest
from hypothesis import given
from hypothesis import strategies as st

from sim.checks.statistics.error_budget import PERIOD_S, budget_spent, burn_rate

_OBJECTIVE = 0.999


@pytest.mark.parametrize(("rate", "hours"), [(1.0, 720), (2.0, 360), (10.0, 72), (1000.0, 0.72)])
def test_budget_is_exhausted_after_the_workbooks_time(rate: float, hours: float) -> None:
    """For an objective of 99.9 %, a burn rate of 1000 means that every request fails."""
    assert budget_spent(rate, hours * 3600) == pytest.approx(1.0)


@given(st.integers(1, 10_000), st.floats(0.5, 0.9999))
def test_burn_rate_is_highest_when_all_requests_fail(requests: int, objective: float) -> None:
    """The budget is spent after the period divided by the burn rate."""
    rate = burn_rate(requests, requests, objective)
    assert rate == pytest.approx(1 / (1 - objective))
    assert budget_spent(rate, PERIOD_S / rate) == pytest.approx(1.0)


@pytest.mark.parametrize(("errors", "requests"), [(0, 0), (2, 1), (-1, 1)])
def test_burn_rate_of_impossible_request_counts_is_rejected(errors: int, requests: int) -> None:
    with pytest.raises(ValueError, match="requests"):
        burn_rate(errors, requests, _OBJECTIVE)


@pytest.mark.parametrize("objective", [0.0, 1.0])
def test_objective_of_0_or_100_percent_is_rejected(objective: float) -> None:
    with pytest.raises(ValueError, match="objective"):
        burn_rate(1, 2, objective)
