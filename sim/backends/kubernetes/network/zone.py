"""Generates the DNS records of the Services, as the Kubernetes DNS specification names them."""

from __future__ import annotations

import ipaddress
import re
from collections.abc import Iterable, Iterator, Sequence

from sim.backends.kubernetes.cluster import CLUSTER_DOMAIN
from sim.backends.kubernetes.network.services import HEADLESS, ipv4, is_ready, service_key, slices_by_service
from sim.backends.kubernetes.resources import Object

_NAME = re.compile(r"(?=.{1,254}$)([\w-]{1,63}\.)+")
_SERIAL = re.compile(r"SOA \S+ \S+ (\d+) ")


def render_records(services: Iterable[Object], slices: Iterable[Object]) -> str:
    """The lines of a zone file."""
    of_service = slices_by_service(slices)
    records = {record for one in services for record in _records(one, of_service.get(service_key(one), ()))}
    return "".join(f"{record}\n" for record in sorted(records))


def next_zone(before: str, records: str) -> str | None:
    """The zone file that follows ``before``; None if that has these records already.

    It is the root zone, so every other name is known not to exist. Nothing may be cached, not even that.
    """
    head, _, old_records = before.partition("\n")
    serial = _SERIAL.search(head)
    if serial is not None and old_records == records:
        return None
    number = 1 if serial is None else int(serial[1]) + 1
    return f". 0 IN SOA ns.dns.{CLUSTER_DOMAIN}. hostmaster.{CLUSTER_DOMAIN}. {number} 7200 1800 86400 0\n{records}"


def _records(service: Object, slices: Sequence[Object]) -> Iterator[str]:
    namespace, name = service_key(service)
    spec, own = service["spec"], f"{name}.{namespace}.svc.{CLUSTER_DOMAIN}."
    if spec.get("type") == "ExternalName":
        target = f"{spec['externalName'].removesuffix('.')}."
        # The API server accepts labels that are too long for DNS, and one of them would spoil the whole zone.
        if _NAME.fullmatch(target):
            yield f"{own} 0 IN CNAME {target}"
    elif spec["clusterIP"] != HEADLESS:
        yield from _host(own, ipv4(spec["clusterIP"]), own, spec.get("ports") or ())
    else:
        for one in slices:
            # With publishNotReadyAddresses the slice calls every endpoint ready.
            for endpoint in filter(is_ready, one.get("endpoints") or ()):
                address = ipv4(endpoint["addresses"][0])
                host = f"{endpoint.get('hostname') or address.replace('.', '-')}.{own}"
                yield f"{own} 0 IN A {address}"
                yield from _host(host, address, own, one.get("ports") or ())


def _host(host: str, address: str, service: str, ports: Iterable[Object]) -> Iterator[str]:
    yield f"{host} 0 IN A {address}"
    yield f"{ipaddress.ip_address(address).reverse_pointer}. 0 IN PTR {host}"
    for port in ports:
        if port.get("port"):
            target = f"0 IN SRV 0 100 {port['port']} {host}"
            yield f"{service} {target}"
            named = f"_{port.get('name')}._{port['protocol'].lower()}.{service}"
            if port.get("name") and _NAME.fullmatch(named):
                yield f"{named} {target}"
