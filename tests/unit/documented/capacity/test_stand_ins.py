"""Nothing is predicted for a stand-in, nor from what it cost."""

from __future__ import annotations

from dataclasses import replace

import pytest

from sim.documented.capacity.calibration import Calibration, Latency
from sim.documented.capacity.costs import calibration_from_history
from sim.documented.capacity.demands import TooLittleError
from sim.documented.capacity.findings import CapacityProblem, findings
from sim.documented.capacity.forecast import CapacityModel
from sim.documented.capacity.stand_ins import Unpredicted, unpredicted
from sim.history import Observation
from sim.topology.load import load_topology
from tests.unit.documented.capacity.costs_sample import calibration
from tests.unit.documented.capacity.levels_sample import at_rest, level

_TOPOLOGY = load_topology()
_COSTS = {
    "api-gateway": 0.002,
    "products-service": 0.003,
    "products-service-mysql": 0.001,
    "orders-service": 0.001,
    "orders-service-mysql": 0.004,
    "rabbitmq-cluster": 0.001,
    "minio": 0.0001,
}
_PRODUCTS = ("products-service",)


def _reasons(measured: Calibration) -> dict[str, Unpredicted | None]:
    found = unpredicted(_TOPOLOGY, measured)
    return {name: found.get(name) for name in _COSTS}


def test_a_stand_in_and_the_servers_that_it_loads_are_left_out() -> None:
    assert _reasons(calibration(_COSTS, own=_PRODUCTS)) == {
        "api-gateway": Unpredicted.STAND_IN,
        "products-service": None,
        "products-service-mysql": None,
        "orders-service": Unpredicted.STAND_IN,
        "orders-service-mysql": Unpredicted.LOADED_BY_STAND_INS,
        "rabbitmq-cluster": Unpredicted.LOADED_BY_STAND_INS,
        "minio": None,
    }


def test_with_the_users_images_alone_all_that_was_measured_is_predicted() -> None:
    assert set(_reasons(calibration(_COSTS)).values()) == {None}


def test_the_broker_is_predicted_if_no_request_reached_a_stand_in_through_it() -> None:
    measured = replace(calibration(_COSTS, own=_PRODUCTS), uses_contract=False)
    assert _reasons(measured)["rabbitmq-cluster"] is None
    assert _reasons(replace(measured, uses_contract=True))["rabbitmq-cluster"] is not None


def test_a_server_that_was_other_software_is_left_out() -> None:
    measured = calibration(_COSTS)
    on_mariadb = replace(measured, fidelity={**measured.fidelity, "mysql": "stand-in"})
    assert _reasons(on_mariadb)["products-service-mysql"] is Unpredicted.STAND_IN


@pytest.mark.parametrize(("own", "is_the_same"), [(_PRODUCTS, True), (None, False)])
def test_no_conclusion_changes_with_the_costs_of_stand_ins(own: tuple[str, ...] | None, is_the_same: bool) -> None:
    def conclusions(measured: Calibration) -> object:
        platform = CapacityModel.of(_TOPOLOGY, "production", measured)
        forecast = platform.forecast(100, 1.0)
        return forecast, findings(platform, forecast, 1.0), platform.rate_of(100)

    dearer = calibration(_COSTS | {"api-gateway": 0.2, "orders-service-mysql": 0.1, "rabbitmq-cluster": 0.3}, own=own)
    dearer = replace(dearer, latency=Latency(0.6, 0.5, 1.5, 2.0))
    assert (conclusions(dearer) == conclusions(calibration(_COSTS, own=own))) == is_the_same


def test_only_the_autoscalers_of_the_users_services_are_judged() -> None:
    platform = CapacityModel.of(_TOPOLOGY, "production", calibration(_COSTS, own=_PRODUCTS))
    found = {finding.kind: finding.names for finding in findings(platform, platform.forecast(100, 1.0), 1.0)}
    assert found[CapacityProblem.UNREACHABLE] == _PRODUCTS
    assert CapacityProblem.NEVER_ACTS not in found
    assert found[CapacityProblem.STAND_IN] == ("api-gateway", "orders-service")


def _measured(*levels: Observation) -> Calibration:
    return calibration_from_history((*at_rest(), *levels), measured_at="", host="", environment="", fidelity={})


def test_a_deployments_cost_does_not_depend_on_what_others_cost() -> None:
    def beside_gateway(rate_per_s: float, gateway_cores: float) -> Observation:
        return level(rate_per_s, cores={"api-gateway": gateway_cores, "rabbitmq-cluster": 0.04 + 0.03 * rate_per_s})

    for gateway_cores in (0.1, 0.9):
        measured = _measured(beside_gateway(4, gateway_cores), beside_gateway(20, 1.0))
        assert measured.cpu_s()["rabbitmq-cluster"] == pytest.approx(0.03)


def test_a_service_that_refuses_its_requests_gives_no_costs() -> None:
    with pytest.raises(TooLittleError, match="even at 4 requests/s, 0 succeeded and 40 failed"):
        _measured(level(4, errors=40))
    assert _measured(level(4), level(20, errors=150, dearer=0.1)).cpu_s()["api-gateway"] == pytest.approx(0.015)
