"""The CPU cost of a request, read from measurements at several rates."""

from __future__ import annotations

import math

import pytest

from sim.documented.capacity.costs import calibration_from_history
from sim.documented.capacity.demands import BEYOND, TooLittleError, demands_of, levels_of
from sim.documented.capacity.stack_model import MOST_UNEVEN, THE_MACHINE, build_stack_model
from sim.history import Observation
from tests.unit.documented.capacity.levels_sample import (
    GENERATOR_CPU_S,
    IDLE_CORES,
    REQUEST_CPU_S,
    SERVERS,
    at_rest,
    level,
    limits,
    seen,
)

_SEEN = (*at_rest(), *limits(), level(4), level(8), level(12))


def _falling(rate_per_s: float, efficiency_slope: float) -> Observation:
    """The measurements at one rate of a platform whose requests cost less, the higher the rate is."""
    each = rate_per_s / (1 + efficiency_slope * rate_per_s)
    cores: dict[str, float] = {}
    for deployment, idle, cost in SERVERS.values():
        cores[deployment] = cores.get(deployment, 0.0) + idle + each * cost
    return level(rate_per_s, cores=cores, generator_cores=each * GENERATOR_CPU_S)


@pytest.mark.parametrize("efficiency_slope", [0.0, 0.01, 0.015])
def test_costs_that_fall_with_the_rate_predict_where_the_machine_saturates(efficiency_slope: float) -> None:
    found = build_stack_model((*at_rest(), *limits(), *(_falling(rate, efficiency_slope) for rate in (5, 10, 20))))
    assert found.demands.efficiency_slope == pytest.approx(efficiency_slope, rel=0.02, abs=1e-6)
    assert found.demands.whole_cpu_s == pytest.approx(REQUEST_CPU_S, rel=0.02)
    name, ceiling_per_s = found.network.first_to_saturate()
    assert name == THE_MACHINE
    left = 2 - IDLE_CORES
    assert ceiling_per_s == pytest.approx(left / (REQUEST_CPU_S - left * efficiency_slope), rel=0.05)
    assert found.cores_at(ceiling_per_s) == pytest.approx(2.0)
    assert found.cores_at(10, "api-gateway") == pytest.approx(0.01 + 10 * 0.015 / (1 + 10 * efficiency_slope), rel=0.02)
    assert found.network.latency(0.9 * ceiling_per_s).p99_s < found.network.latency(0.99 * ceiling_per_s).p99_s


def test_costs_fall_only_a_little_further_above_the_measured_rates() -> None:
    """At most by the factor ``BEYOND`` below the lowest measured cost."""
    found = build_stack_model((*at_rest(), *limits(), *(_falling(rate, 0.1) for rate in (4, 8, 12))))
    least_s = found.demands.cpu_s_at(12) / BEYOND
    assert found.demands.cpu_s_at(1e6) == pytest.approx(least_s)
    assert found.network.first_to_saturate()[1] == pytest.approx((2 - IDLE_CORES) / least_s)


def test_costs_that_rise_with_the_rate_are_taken_as_constant() -> None:
    """The rise is attributed to other work on the machine."""
    dearer = build_stack_model((*at_rest(), *limits(), level(4), level(8, dearer=2.0)))
    assert dearer.demands.efficiency_slope == 0


def test_latency_above_the_models_own_raises_the_predicted_latencies() -> None:
    """The factor is limited to ``MOST_UNEVEN``, so that a single stall does not set it."""
    even = build_stack_model((*at_rest(), *limits(), level(8), level(16)))
    longer = build_stack_model((*at_rest(), *limits(), level(8), level(16, p99_s=0.5)))
    stalled = build_stack_model((*at_rest(), *limits(), level(8), level(16, p99_s=60.0)))
    assert even.network.unevenness == 1
    assert longer.network.latency(16).p99_s == pytest.approx(0.5, rel=0.01)
    assert longer.network.knee_per_s(1.0) < even.network.knee_per_s(1.0)
    assert stalled.network.unevenness == MOST_UNEVEN


def test_measurements_without_cpu_use_or_without_answers_are_refused() -> None:
    idle = level(4, cores={"api-gateway": 0.01}, generator_cores=0.0)
    with pytest.raises(ValueError, match="cost nothing"):
        demands_of(levels_of((idle,)), {"api-gateway": 0.02})
    with pytest.raises(ValueError, match="nothing was answered"):
        demands_of((), {})


def test_costs_do_not_fall_further_above_rates_near_the_knee() -> None:
    found = build_stack_model(
        (*at_rest(), *limits(), *(_falling(rate, 0.1) for rate in (4, 8, 12, 16))), broken_per_s=18
    )
    assert found.demands.cpu_s_at(1e6) == pytest.approx(found.demands.cpu_s_at(16))


def test_higher_costs_near_the_knee_are_ignored() -> None:
    """Otherwise contention would count as a reason for the knee that it causes."""
    found = build_stack_model((*_SEEN, level(20, dearer=3.0)), broken_per_s=24)
    assert [each.rate_per_s for each in found.costed] == [4, 8, 12]
    assert found.demands.whole_cpu_s == pytest.approx(REQUEST_CPU_S)
    assert found.network.first_to_saturate() == (THE_MACHINE, pytest.approx((2 - IDLE_CORES) / REQUEST_CPU_S))


def test_lower_costs_near_the_knee_lower_the_costs() -> None:
    """``cores_at`` still predicts from the low rates alone. The rate that was not carried is ignored."""
    found = build_stack_model((*_SEEN, level(20, dearer=0.6), level(24, dearer=0.1)), broken_per_s=24)
    assert [each.rate_per_s for each in found.costed] == [4, 8, 12, 20]
    assert found.demands.cpu_s_at(20) < 0.8 * REQUEST_CPU_S
    assert found.low_per_s == 12
    assert found.cores_at(20) == pytest.approx(IDLE_CORES + 20 * REQUEST_CPU_S)


def test_costs_from_a_single_rate_are_constant() -> None:
    found = build_stack_model((*at_rest(), *limits(), level(4)), broken_per_s=4)
    assert found.demands.efficiency_slope == 0
    assert found.demands.whole_cpu_s == pytest.approx(REQUEST_CPU_S)


def test_cpu_time_of_other_processes_is_subtracted_from_the_machine() -> None:
    """The machine of a remote engine is not measured, so nothing is subtracted."""
    found = build_stack_model(_SEEN, 24.0)
    assert found.beside(0.75).first_to_saturate()[1] == pytest.approx((1.25 - IDLE_CORES) / REQUEST_CPU_S)
    elsewhere = build_stack_model((*at_rest(cores=0), *limits(), level(4), level(8)), 24.0)
    assert THE_MACHINE not in elsewhere.network.loads
    assert elsewhere.beside(0.75) is elsewhere.network


@pytest.mark.parametrize("missing", ["rest", "machine", "limits", "level"])
def test_missing_measurements_are_refused_with_their_name(missing: str) -> None:
    with pytest.raises(TooLittleError, match="not on record"):
        build_stack_model([o for o in _SEEN if o.op != missing])
    with pytest.raises(TooLittleError, match="nothing was answered"):
        build_stack_model((*at_rest(), *limits(), level(4, answered=0), level(8, answered=0)))


def test_level_without_its_fields_raises_key_error() -> None:
    with pytest.raises(KeyError):
        levels_of((seen("level", "step-4", rate_per_s=4.0),))


def test_small_increase_over_idle_cpu_is_not_attributed_to_requests() -> None:
    """A fifth more than idle is noise, five times as much is not."""
    busy = {"api-gateway": 0.012, "rabbitmq-cluster": 0.2}
    found = demands_of(levels_of((level(4, cores=busy),)), {"api-gateway": 0.01, "rabbitmq-cluster": 0.04})
    assert found.shares["api-gateway"] == 0
    assert found.shares["rabbitmq-cluster"] > 0


def test_history_gives_a_calibration_with_one_kind_of_visit() -> None:
    overloaded = level(24, answered=90, cores={"api-gateway": 9.0})
    found = calibration_from_history(
        (*_SEEN, overloaded),
        measured_at="2026-11-03",
        host="2 cores",
        environment="development",
        fidelity={"service": "stand-in"},
    )
    assert found.cpu_s()["api-gateway"] == pytest.approx(0.015)
    assert found.cpu_s()["rabbitmq-cluster"] == pytest.approx(0.03)
    assert found.idle_cores["rabbitmq-cluster"] == pytest.approx(0.02)
    assert found.requests_per_visit == pytest.approx(3.5)
    assert found.think_s_per_request == pytest.approx(4.0 / 3.5)
    assert math.isfinite(found.latency.p99_s)
    with pytest.raises(TooLittleError, match="visits"):
        calibration_from_history(
            [o for o in _SEEN if o.op != "mix"], measured_at="", host="", environment="", fidelity={}
        )
