"""Judging the histories of long message drills: correct verdicts, and CPU time about linear in the length."""

from __future__ import annotations

import time

import pytest

from sim.documented.checks.judging import collector_paused, judge
from sim.scenario import Evidence
from sim.scenarios import SCENARIOS
from sim.verdict import Status
from tests.fake.drill_rehearsal import topology
from tests.unit.samples.histories.long_histories import LONG

_LINES = 4_000


def _cpu_time_s(name: str, lines: int) -> float:
    """The lowest of three measurements, because other load on the machine can only add time."""
    found = Evidence(tuple(LONG[name](lines)), topology(), "development", {})
    spent_s = []
    for _ in range(3):
        with collector_paused():
            began_s = time.process_time()
            judge(SCENARIOS[name], found)
            spent_s.append(time.process_time() - began_s)
    return min(spent_s)


@pytest.mark.parametrize("name", list(LONG))
def test_long_history_without_faults_passes(name: str) -> None:
    """Otherwise the test below might time a judge that stops early."""
    verdict = SCENARIOS[name].judge(Evidence(tuple(LONG[name](2 * _LINES)), topology(), "development", {}))
    assert verdict.status is Status.PASS, (verdict.reason, verdict.evidence[:3])
    assert verdict.numbers["rto_ms"] > 0


@pytest.mark.parametrize("name", list(LONG))
def test_cpu_time_of_judging_grows_about_linearly_with_the_history(name: str) -> None:
    """The factor of 16 for 8 times the length leaves room for noise; quadratic growth would need 64."""
    assert _cpu_time_s(name, 8 * _LINES) <= 16 * max(_cpu_time_s(name, _LINES), 1e-3)
