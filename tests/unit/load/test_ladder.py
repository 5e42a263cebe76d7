"""The request rates that the knee scenario tries, depending on the machine's CPU cores."""

from __future__ import annotations

from types import SimpleNamespace
from typing import Any

import pytest
from sim.scenarios.throughput.knee import RATES_PER_S, STANDARD, Ladder

from sim.scenario import HostLoad


def _context(cpus: int | None, *, modelled: bool = False) -> Any:
    host = None if cpus is None else HostLoad(cpus, 0.0, 0.0, 1)
    return SimpleNamespace(control=SimpleNamespace(host=lambda: host), servers=SimpleNamespace(modelled=modelled))


@pytest.mark.parametrize(("cpus", "last_per_s"), [(None, 400), (1, 400), (2, 400), (4, 950), (8, 1690), (64, 3000)])
def test_highest_rate_grows_with_the_cpu_cores_up_to_a_limit(cpus: int | None, last_per_s: float) -> None:
    """About 200 requests/s per core; the first rates are the same on every machine."""
    rates = STANDARD.reaching(_context(cpus)).rates_per_s
    assert tuple(rates[: len(RATES_PER_S)]) == RATES_PER_S
    assert rates[-1] == last_per_s
    assert sorted(rates) == list(rates)


def test_custom_rates_and_rates_for_a_modelled_stack_ignore_the_cpu_cores() -> None:
    assert Ladder((12.0, 24.0)).reaching(_context(8)).rates_per_s == (12.0, 24.0)
    assert tuple(STANDARD.reaching(_context(37, modelled=True)).rates_per_s) == RATES_PER_S
