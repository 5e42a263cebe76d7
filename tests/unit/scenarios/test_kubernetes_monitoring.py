"""The scenarios on the Prometheus Operator, where it has not been built."""

from __future__ import annotations

from contextlib import nullcontext
from types import SimpleNamespace
from typing import cast

import pytest
from sim.scenarios.kubernetes.monitoring import SCENARIOS

from sim.scenario import Scenario, ScenarioContext
from sim.verdict import Status
from tests.unit.samples.histories.drill_histories import evidence


@pytest.mark.parametrize("scenario", SCENARIOS, ids=lambda each: each.name)
def test_without_the_operator_nothing_is_done_and_the_verdict_says_how_to_get_it(scenario: Scenario) -> None:
    """This context has no API, clock or history, so any further step would raise."""
    cluster = SimpleNamespace(real_controller=lambda _: nullcontext(enter_result=False))
    scenario.run(cast("ScenarioContext", SimpleNamespace(cluster=cluster)))

    verdict = scenario.judge(evidence(()))
    assert verdict.status is Status.UNKNOWN
    assert "sim images ensure prometheus-operator prometheus-config-reloader" in verdict.reason
