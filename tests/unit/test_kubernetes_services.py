"""Where a Service's address and names lead: the endpoints, the pods' nftables table, the zone and resolv.conf."""

from __future__ import annotations

from collections import Counter

import pytest

from sim.backends.kubernetes.network.resolver import resolv_conf
from sim.backends.kubernetes.network.service_table import choose_endpoints, render_services
from sim.backends.kubernetes.network.services import ServicePort, service_ports
from sim.backends.kubernetes.network.zone import next_zone, render_records
from sim.backends.kubernetes.resources import Object
from tests.unit.kubernetes_network_sample import SUBNET, endpoint, endpoint_slice, pod, service

_WEB = "web.shop.svc.cluster.local."
_DRAINING = endpoint(13, ready=False, terminating=True)
_UNREADY = endpoint(14, ready=False, serving=False)


def _ports(*endpoints: Object, **spec: str) -> tuple[ServicePort, ...]:
    return service_ports([service(**spec)], [endpoint_slice(*endpoints)], SUBNET)


def _translations(ports: tuple[ServicePort, ...], node: str = "node-1") -> list[str]:
    text = render_services(ports, SUBNET, node, choose_endpoints(ports, "10.200.0.50", node, {}))
    return [
        line.strip().removeprefix("ip daddr 10.96.1.1 tcp dport 80 ") for line in text.splitlines() if "dnat" in line
    ]


def test_each_ready_endpoint_has_the_same_chance() -> None:
    assert _translations(_ports(endpoint(10), endpoint(11), endpoint(12), _DRAINING, _UNREADY)) == [
        "numgen random mod 3 == 0 dnat to 10.200.0.10:8080",
        "numgen random mod 2 == 0 dnat to 10.200.0.11:8080",
        "dnat to 10.200.0.12:8080",
    ]


def test_a_terminating_endpoint_serves_only_when_no_other_is_left() -> None:
    ended = endpoint(15, ready=False, serving=False, terminating=True)
    assert _translations(_ports(_DRAINING, _UNREADY, ended)) == ["dnat to 10.200.0.13:8080"]
    assert _translations(_ports(_UNREADY, ended)) == []


def test_a_named_target_port_can_mean_another_number_in_each_pod() -> None:
    slices = [endpoint_slice(endpoint(10)), endpoint_slice(endpoint(11), port=9090)]
    (port,) = service_ports([service()], slices, SUBNET)
    assert [(found.address, found.port) for found in port.usable()] == [("10.200.0.10", 8080), ("10.200.0.11", 9090)]


@pytest.mark.parametrize("address", ["127.0.0.1", "10.200.0.1", "10.200.0.255", "192.0.2.1"])
def test_an_endpoint_that_is_no_pod_address_is_left_out(address: str) -> None:
    assert _translations(_ports({"addresses": [address]})) == []


@pytest.mark.parametrize("address", ["010.096.001.001", "::ffff:10.96.1.1"])
def test_an_address_in_an_old_form_spoils_neither_table_nor_zone(address: str) -> None:
    assert _translations(_ports({"addresses": ["010.200.000.010"]}, clusterIP=address)) == ["dnat to 10.200.0.10:8080"]
    assert render_records([service(clusterIP=address)], []) == render_records([service()], [])


def test_a_local_traffic_policy_stays_on_the_node() -> None:
    ports = _ports(endpoint(10, nodeName="node-1"), endpoint(11, nodeName="node-2"), internalTrafficPolicy="Local")
    assert _translations(ports, "node-2") == ["dnat to 10.200.0.11:8080"]
    assert _translations(ports, "node-3") == []


def test_session_affinity_spreads_clients_and_outlasts_new_endpoints() -> None:
    two = _ports(endpoint(10), endpoint(11), sessionAffinity="ClientIP")
    many = _ports(*map(endpoint, range(10, 20)), sessionAffinity="ClientIP")
    other = _ports(endpoint(12), sessionAffinity="ClientIP")
    assert len(_translations(many)) == 1
    chosen: Counter[tuple[str, int]] = Counter()
    for client in (f"10.200.0.{host}" for host in range(100, 140)):
        first = choose_endpoints(two, client, "", {})
        chosen.update(first.values())
        assert choose_endpoints(many, client, "", first) == first
        assert list(choose_endpoints(other, client, "", first).values()) == [("10.200.0.12", 8080)]
    assert sorted(chosen) == [("10.200.0.10", 8080), ("10.200.0.11", 8080)]


def test_a_service_has_its_names_without_endpoints() -> None:
    assert render_records([service()], []).splitlines() == [
        f"1.1.96.10.in-addr.arpa. 0 IN PTR {_WEB}",
        f"_http._tcp.{_WEB} 0 IN SRV 0 100 80 {_WEB}",
        f"{_WEB} 0 IN A 10.96.1.1",
        f"{_WEB} 0 IN SRV 0 100 80 {_WEB}",
    ]


def test_a_headless_service_names_its_ready_pods() -> None:
    headless, slices = (
        service(clusterIP="None"),
        [endpoint_slice(endpoint(10, hostname="db-0"), endpoint(11), _UNREADY)],
    )
    records = render_records([headless], slices).splitlines()
    assert [record for record in records if " A " in record] == [
        f"10-200-0-11.{_WEB} 0 IN A 10.200.0.11",
        f"db-0.{_WEB} 0 IN A 10.200.0.10",
        f"{_WEB} 0 IN A 10.200.0.10",
        f"{_WEB} 0 IN A 10.200.0.11",
    ]
    assert f"_http._tcp.{_WEB} 0 IN SRV 0 100 8080 db-0.{_WEB}" in records
    assert service_ports([headless], slices, SUBNET) == ()


@pytest.mark.parametrize(
    ("target", "records"),
    [
        ("db.other.svc.cluster.local", f"{_WEB} 0 IN CNAME db.other.svc.cluster.local.\n"),
        ("db.example.", f"{_WEB} 0 IN CNAME db.example.\n"),
        (f"{'a' * 64}.example", ""),
    ],
)
def test_an_external_name_is_an_alias_if_dns_can_hold_it(target: str, records: str) -> None:
    assert render_records([service(type="ExternalName", externalName=target, clusterIP="")], []) == records


def test_the_zone_gets_a_new_serial_only_with_new_records() -> None:
    first = next_zone("", "")
    assert first is not None
    assert " 1 7200 " in first
    assert next_zone(first, "") is None
    assert " 2 7200 " in (next_zone(first, render_records([service()], [])) or "")


_CLUSTER_FIRST = "search shop.svc.cluster.local svc.cluster.local cluster.local"
_CONFIG = {
    "nameservers": ["10.96.0.53"],
    "searches": ["a.example"],
    "options": [{"name": "ndots", "value": "2"}, {"name": "edns0"}],
}


@pytest.mark.parametrize(
    ("spec", "lines"),
    [
        ({}, [_CLUSTER_FIRST, "nameserver 10.96.0.10", "options ndots:5"]),
        (
            {"dnsConfig": _CONFIG},
            [f"{_CLUSTER_FIRST} a.example", "nameserver 10.96.0.10", "nameserver 10.96.0.53", "options ndots:2 edns0"],
        ),
        (
            {"dnsPolicy": "None", "dnsConfig": _CONFIG},
            ["search a.example", "nameserver 10.96.0.53", "options ndots:2 edns0"],
        ),
        ({"dnsPolicy": "Default"}, ["nameserver 127.0.0.1"]),
        ({"hostNetwork": True}, ["nameserver 127.0.0.1"]),
    ],
)
def test_resolv_conf_follows_the_dns_policy(spec: Object, lines: list[str]) -> None:
    assert resolv_conf(pod(**spec)).splitlines() == lines
