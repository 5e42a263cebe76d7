"""A throughput scenario collects enough samples for a verdict, even if a stall spoils half of its measurement."""

from __future__ import annotations

import pytest
from sim.scenarios.throughput.broker import BROKER
from sim.scenarios.throughput.mysql import MYSQL
from sim.scenarios.throughput.object_store import OBJECT_STORE
from sim.scenarios.throughput.redis import REDIS

from sim.checks.statistics.thresholds import compare_share
from sim.checks.statistics.warm_up import STABLE_SAMPLES
from sim.scenario import Scenario
from sim.verdict import Status


@pytest.mark.parametrize("scenario", [BROKER, MYSQL, OBJECT_STORE, REDIS], ids=lambda each: each.name)
def test_half_of_the_measurement_without_errors_is_enough_for_a_pass(scenario: Scenario) -> None:
    steady_s = scenario.parameters["measured_s"] // 2
    assert steady_s >= STABLE_SAMPLES
    steady = round(steady_s * scenario.parameters["rate_per_s"])
    assert compare_share(0, steady, 0.01).status is Status.PASS
