"""Choosing a /24 subnet for the pods that neither the container engine nor the host uses."""

from __future__ import annotations

import ipaddress
import random
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from sim.engine.network import subnets
from sim.engine.network.subnets import RANGE, choose_subnet, engine_networks, free_subnets, host_routes
from sim.engine.on_host.machine import routes
from sim.errors import BadInput, RigError

_RNG = random.Random(1)  # noqa: S311 - reproducible, not secret
_ROUTES = """\
Iface\tDestination\tGateway \tFlags\tRefCnt\tUse\tMetric\tMask\t\tMTU\tWindow\tIRTT
eth0\t00000000\t010011AC\t0003\t0\t0\t0\t00000000\t0\t0\t0
docker0\t000011AC\t00000000\t0001\t0\t0\t0\t0000FFFF\t0\t0\t0
eth0\t0000000A\t010011AC\t0003\t0\t0\t0\t000000FF\t0\t0\t0
br-1\t0007D50A\t00000000\t0001\t0\t0\t0\t00FFFFFF\t0\t0\t0
tun0\t0100D50A\t00000000\t0001\t0\t0\t0\tFFFFFFFF\t0\t0\t0
"""


def _engine(*pools: str | None) -> Any:
    networks = [{"IPAM": {"Config": [{"Subnet": pool}] if pool is not None else None}} for pool in pools]
    return SimpleNamespace(api=SimpleNamespace(networks=lambda: networks))


def test_host_routes_are_read_from_the_kernels_table(tmp_path: Path) -> None:
    """Its addresses are hexadecimal with the last byte first. The default route is left out."""
    table = tmp_path / "route"
    table.write_text(_ROUTES)
    (tmp_path / "tun0").mkdir()
    (tmp_path / "tun0/flags").write_text("0x1091\n")
    expected = {"172.17.0.0/16": True, "10.213.7.0/24": True, "10.213.0.1/32": False, "10.0.0.0/8": False}
    assert routes(str(table), str(tmp_path)) == expected


@pytest.mark.parametrize(
    ("found", "free"),
    [
        (None, 256),
        ({"10.0.0.0/8": False, "0.0.0.0/1": False}, 256),
        ({"10.213.0.0/17": False}, 128),
        ({"10.0.0.0/8": True}, 0),
    ],
)
def test_only_a_wide_route_of_a_vpn_takes_no_subnet(monkeypatch, found, free):
    monkeypatch.setattr(subnets, "ask_host", lambda *_: found)
    assert len(free_subnets(host_routes(_engine()))) == free


def test_the_range_is_a_setting(monkeypatch):
    monkeypatch.setenv("SIM_SUBNETS", "192.168.40.0/23")
    assert list(map(str, free_subnets([]))) == ["192.168.40.0/24", "192.168.41.0/24"]


@pytest.mark.parametrize("written", ["many", "192.0.2.0/24", "10.0.0.0/8", "10.96.4.0/24", "10.1.1.0/25", "fd00::/16"])
def test_a_range_that_cannot_serve_is_refused(monkeypatch, written):
    monkeypatch.setenv("SIM_SUBNETS", written)
    with pytest.raises(BadInput, match="SIM_SUBNETS"):
        free_subnets([])


def test_networks_of_the_engine_without_an_ipv4_subnet_are_left_out() -> None:
    """Docker's networks ``host`` and ``none`` have no subnet at all."""
    found = engine_networks(_engine("172.17.0.0/16", None, "fd00::/64", "10.213.4.0/22"))
    assert [str(n) for n in found] == ["172.17.0.0/16", "10.213.4.0/22"]


def test_subnets_that_overlap_a_network_or_an_address_are_not_free() -> None:
    """Of the 256 subnets, a /22 takes four and a single address one."""
    free = {
        str(n) for n in free_subnets([ipaddress.IPv4Network("10.213.4.0/22"), ipaddress.IPv4Network("10.213.9.1/32")])
    }
    assert len(free) == 256 - 5
    assert not {"10.213.4.0/24", "10.213.7.0/24", "10.213.9.0/24"} & free


def test_only_subnet_free_of_engine_networks_and_host_routes_is_chosen(monkeypatch: pytest.MonkeyPatch) -> None:
    taken = [str(n) for n in RANGE.subnets(new_prefix=24)]
    taken.remove("10.213.77.0/24")
    taken.remove("10.213.88.0/24")
    monkeypatch.setattr(subnets, "host_routes", lambda _: (ipaddress.IPv4Network("10.213.88.0/25"),))
    assert choose_subnet(_engine(*taken), _RNG) == "10.213.77.0/24"


def test_without_a_free_subnet_the_error_suggests_sim_sweep(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(subnets, "host_routes", lambda _: ())
    with pytest.raises(RigError, match=r"10\.213\.0\.0/16") as caught:
        choose_subnet(_engine("10.0.0.0/8"), _RNG)
    assert "sim sweep" in caught.value.next_step
