"""Where a Service's port on loopback leads."""

from __future__ import annotations

import pytest

from sim.cluster.ports.endpoints import service_ports
from sim.cluster.resources import Object
from tests.unit.samples.policies.kubernetes_network_sample import SUBNET, endpoint, endpoint_slice, service

_DRAINING = endpoint(13, ready=False, terminating=True)
_UNREADY = endpoint(14, ready=False, serving=False)


def _usable(*endpoints: Object) -> list[str]:
    (port,) = service_ports([service()], [endpoint_slice(*endpoints)], SUBNET)
    return [found.address for found in port.usable()]


def test_a_terminating_endpoint_serves_only_when_no_other_is_left() -> None:
    ended = endpoint(15, ready=False, serving=False, terminating=True)
    assert _usable(endpoint(10), endpoint(11), _DRAINING, _UNREADY) == ["10.200.0.10", "10.200.0.11"]
    assert _usable(_DRAINING, _UNREADY, ended) == ["10.200.0.13"]
    assert _usable(_UNREADY, ended) == []


def test_a_named_target_port_can_mean_another_number_in_each_pod() -> None:
    slices = [endpoint_slice(endpoint(10)), endpoint_slice(endpoint(11), port=9090)]
    (port,) = service_ports([service()], slices, SUBNET)
    assert [(found.address, found.port) for found in port.usable()] == [("10.200.0.10", 8080), ("10.200.0.11", 9090)]


@pytest.mark.parametrize("address", ["127.0.0.1", "10.200.0.1", "10.200.0.255", "192.0.2.1"])
def test_an_endpoint_that_is_no_pod_address_is_left_out(address: str) -> None:
    assert _usable({"addresses": [address]}) == []


@pytest.mark.parametrize("address", ["010.200.000.010", "::ffff:10.200.0.10"])
def test_an_address_in_an_old_form_is_understood(address: str) -> None:
    assert _usable({"addresses": [address]}) == ["10.200.0.10"]


def test_a_headless_service_has_no_port() -> None:
    assert service_ports([service(clusterIP="None")], [endpoint_slice(endpoint(10))], SUBNET) == ()
