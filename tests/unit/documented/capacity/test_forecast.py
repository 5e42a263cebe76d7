"""Capacity forecasts against values calculated by hand: pods, the bottleneck, latency, and findings."""

from __future__ import annotations

import functools
import math
import time
from collections.abc import Mapping

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from sim.documented.capacity.findings import CapacityFinding, CapacityProblem, findings
from sim.documented.capacity.forecast import CapacityModel
from sim.documented.capacity.stations import Station, deployments
from sim.topology.load import load_topology
from sim.topology.model import EnvironmentName
from tests.unit.documented.capacity.costs_sample import calibration

_GATEWAY, _PRODUCTS, _DATABASE, _BROKER = (
    "api-gateway",
    "products-service",
    "products-service-mysql",
    "rabbitmq-cluster",
)
_COSTS = {_GATEWAY: 0.002, _PRODUCTS: 0.003, _DATABASE: 0.001, _BROKER: 0.001}
_BOUND_S = 1.0


@functools.cache
def _platform(
    environment: EnvironmentName = "production", costs: tuple[tuple[str, float], ...] = tuple(_COSTS.items())
) -> CapacityModel:
    return CapacityModel(deployments(load_topology(), environment), calibration(dict(costs)))


def _with_costs(environment: EnvironmentName = "production", **costs: float) -> CapacityModel:
    named = {_GATEWAY: "gateway", _PRODUCTS: "products", _DATABASE: "database", _BROKER: "broker"}
    return _platform(environment, tuple((name, costs.get(short, _COSTS[name])) for name, short in named.items()))


def _found(platform: CapacityModel, rate_per_s: float) -> Mapping[CapacityProblem, CapacityFinding]:
    return {f.kind: f for f in findings(platform, platform.forecast(rate_per_s, _BOUND_S), _BOUND_S)}


def test_topology_gives_pods_and_cpu_limits_of_each_deployment() -> None:
    found = _platform().deployments
    assert len(found) == 14 + 11 + 3
    assert (found[_GATEWAY].pods, found[_GATEWAY].most_pods, found[_GATEWAY].pod_cores) == (3, 15, 0.5)
    assert (found["payments-service"].pods, found["payments-service"].most_pods) == (2, 8)
    assert (found[_DATABASE].pods, found[_DATABASE].most_pods, found[_DATABASE].pod_cores) == (1, 1, 0.5)
    assert (found[_BROKER].pods, found[_BROKER].pod_cores) == (3, 1.0)
    small = _with_costs("development").deployments
    assert (small[_GATEWAY].pods, small[_GATEWAY].most_pods, small[_GATEWAY].pod_cores) == (1, 1, 0.1)


@pytest.mark.parametrize(
    ("cores", "pods", "places", "speed"), [(0.5, 3, 3, 0.5), (1.0, 3, 3, 1.0), (2.5, 1, 2, 1.25), (0.1, 1, 1, 0.1)]
)
def test_cpu_limit_gives_the_number_of_places_and_their_speed(
    cores: float, pods: int, places: int, speed: float
) -> None:
    """Half a core is one place that works at half speed."""
    station = Station.of(cores, pods)
    assert (station.places, station.speed) == (places, pytest.approx(speed))
    assert station.cores == pytest.approx(cores * pods)


def test_pods_are_what_the_autoscaler_settles_on() -> None:
    """400 requests/s keep 1.2 cores busy: four pods of half a core at 60 %, because three would be at 80 %."""
    row = _platform().forecast(400, _BOUND_S).row(_PRODUCTS)
    assert (row.pods, row.busy_cores) == (4, pytest.approx(1.2))
    assert row.utilisation == pytest.approx(0.6)


def test_deployment_with_the_lowest_ceiling_is_the_bottleneck() -> None:
    """The database has half a core and needs 1 ms for each request, so it ends at 500 requests/s."""
    forecast = _platform().forecast(1000, _BOUND_S)
    assert (forecast.bottleneck, forecast.ceiling_per_s) == (_DATABASE, pytest.approx(500))
    assert forecast.overrun == (_DATABASE,)
    assert math.isinf(forecast.latency.p99_s)
    assert 450 < forecast.sustained_per_s < 500


def test_cluster_cpu_is_the_sum_over_all_pods_even_without_traffic() -> None:
    cluster = _platform().forecast(1, _BOUND_S).cluster
    services = 3 + 3 + 3 + 3 + 10 * 2
    assert cluster.pods == services + 11 + 3 + 1 + 1
    assert cluster.request_cores == pytest.approx(0.5 * services + 0.1 * 11 + 0.5 * 3 + 0.1 + 0.1)
    assert cluster.limit_cores == pytest.approx(0.5 * services + 0.5 * 11 + 1.0 * 3 + 0.2 + 0.2)


def test_maximum_of_pods_that_the_bottleneck_never_lets_through_is_reported() -> None:
    """At the database's 500 requests/s, products has five pods of at most twelve."""
    found = _found(_platform(), 300)
    assert found[CapacityProblem.SINGLE].names == (_DATABASE,)
    assert found[CapacityProblem.UNREACHABLE].names == (_PRODUCTS,)
    assert "of at most 12 pods" in found[CapacityProblem.UNREACHABLE].text
    assert found[CapacityProblem.NEVER_ACTS].names == (_GATEWAY,)


def test_maximum_of_pods_that_limits_the_load_is_reported() -> None:
    """The gateway has at most 15 pods of half a core and needs 20 ms for each request."""
    found = _found(_with_costs(gateway=0.02), 300)
    assert found[CapacityProblem.LIMITING].names == (_GATEWAY,)
    assert "375 requests/s with all its 15 pods" in found[CapacityProblem.LIMITING].text


def test_cpu_limit_that_slows_down_a_single_request_is_reported() -> None:
    """With a tenth of a core, a request takes ten times as long."""
    platform = _with_costs("development", products=0.2)
    found = [f for f in findings(platform, platform.forecast(0.1, 0.5), 0.5) if f.kind is CapacityProblem.LIMIT]
    assert "500 ms is the objective" in found[0].text


def test_services_without_traffic_are_reported_as_such() -> None:
    found = _found(_platform(costs=(*_COSTS.items(), ("payments-service", 0.0))), 300)
    assert found[CapacityProblem.NO_TRAFFIC].names == ("payments-service",)


def test_memory_use_that_kills_or_scales_without_load_is_reported() -> None:
    """Above the limit a server is killed; above the target the autoscaler goes to its maximum."""
    topology = load_topology()
    full = CapacityModel(deployments(topology, "production"), calibration(_COSTS, memory_bytes=950 * 2**20))
    texts = [f.text for f in findings(full, full.forecast(10, _BOUND_S), _BOUND_S) if f.kind is CapacityProblem.MEMORY]
    assert any("it is OOMKilled" in text for text in texts)  # a MySQL of 512Mi
    assert any("scales to its maximum without load" in text for text in texts)
    assert full.forecast(10, _BOUND_S).row(_GATEWAY).pods == 15


def test_users_and_request_rate_are_converted_into_each_other() -> None:
    """A visit has four requests and 4 s of think time, so a user sends one every 1.02 s."""
    platform = _platform()
    assert platform.rate_of(102) == pytest.approx(100)
    assert platform.users_of(100) == pytest.approx(102)


@settings(max_examples=40)
@given(st.floats(1, 3000), st.floats(1.01, 3.0))
def test_more_load_never_needs_fewer_pods_or_cores(rate_per_s: float, factor: float) -> None:
    platform = _platform()
    less, more = platform.forecast(rate_per_s, _BOUND_S), platform.forecast(rate_per_s * factor, _BOUND_S)
    assert all(a.pods <= b.pods for a, b in zip(less.rows, more.rows, strict=True))
    assert less.cluster.request_cores <= more.cluster.request_cores
    assert less.bottleneck == more.bottleneck
    assert (more.latency.p99_s <= _BOUND_S) <= (rate_per_s * factor <= more.ceiling_per_s)


@settings(max_examples=30)
@given(st.floats(1, 480))
def test_latency_rises_with_the_rate_of_the_same_pods(rate_per_s: float) -> None:
    """It never falls below the latency that was measured at a low rate."""
    network = _platform().at_most()
    assert network.base.p99_s <= network.latency(rate_per_s).p99_s <= network.latency(rate_per_s + 10).p99_s


def test_forecasts_for_up_to_a_million_users_take_under_two_cpu_seconds() -> None:
    began_s = time.process_time()
    for users in (100, 1_000, 10_000, 100_000, 1_000_000):
        platform = _with_costs(database=0.0)
        findings(platform, platform.forecast(platform.rate_of(users), _BOUND_S), _BOUND_S)
    assert time.process_time() - began_s < 2
