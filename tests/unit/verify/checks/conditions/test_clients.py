"""When failed requests and restarts are blamed on a workload, and how much it takes to pass."""

from __future__ import annotations

import pytest

from sim.verify.checks.survives.cascades import judge_cascades
from sim.verify.checks.survives.dropped_requests import judge_dropped
from tests.unit.verify.checks.conditions.histories import verdicts
from tests.unit.verify.checks.test_clients import SHOP, killed, outage, pod, turn

_ENDING = pod("ending", 10, pre_stop=True)


@pytest.mark.parametrize(("after_the_fault", "expected"), [(9, ""), (10, "PASS")])
def test_it_takes_ten_requests_to_show_that_none_is_dropped(after_the_fault, expected):
    history = turn(_ENDING, good_requests=5 + after_the_fault)
    assert verdicts(judge_dropped(history, SHOP), "requests-dropped") == expected


@pytest.mark.parametrize(("failing_s", "is_blamed"), [(4, False), (6, True)])
def test_a_liveness_probe_that_failed_before_the_outage_is_no_cascade(failing_s, is_blamed):
    results = judge_cascades(outage(*killed("web-0", failing_s=failing_s)), SHOP)
    assert (verdicts(results, "liveness-cascades") == "error") == is_blamed
