"""How fast errors use up the error budget of an objective.

An objective of 99.9 % over 30 days is a budget of 0.1 % of the requests. A burn rate of 1 spends it in exactly that
time, 14.4 in 50 hours. Source: Google, "The Site Reliability Workbook", chapter 5, "Alerting on SLOs", table 5-8.
"""

from __future__ import annotations

PERIOD_S = 30 * 24 * 3600.0
FAST_BURN = 14.4


def burn_rate(errors: int, requests: int, objective: float) -> float:
    """``objective`` is the share that must succeed, below 1. Raises ValueError without requests."""
    if requests <= 0 or not 0 <= errors <= requests:
        raise ValueError(f"{errors} errors of {requests} requests")
    if not 0 < objective < 1:
        raise ValueError(f"an objective is a share between 0 and 1, not {objective}")
    return errors / requests / (1.0 - objective)


def budget_spent(rate: float, duration_s: float) -> float:
    """The share of the period's budget that this burn rate uses in this time; above 1 the budget is exceeded."""
    return rate * duration_s / PERIOD_S
