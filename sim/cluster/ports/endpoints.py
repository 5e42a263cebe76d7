"""Joins Services with their EndpointSlices: where each port of a Service leads, by kube-proxy's rules."""

from __future__ import annotations

import ipaddress
import re
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass

from sim.cluster.resources import Object, name_of, namespace_of

SERVICE_NAME_LABEL = "kubernetes.io/service-name"
HEADLESS = "None"

ServiceKey = tuple[str, str]
"""Namespace and name."""


@dataclass(frozen=True, slots=True, order=True)
class Endpoint:
    """One that can serve: ready, or else terminating."""

    address: str
    port: int
    ready: bool = True


@dataclass(frozen=True, slots=True)
class PortEndpoints:
    """One port of a Service, with its endpoints. ``sticky``: ``sessionAffinity: ClientIP``."""

    service: ServiceKey
    protocol: str
    port: int
    endpoints: tuple[Endpoint, ...]
    sticky: bool = False

    def usable(self) -> tuple[Endpoint, ...]:
        """Returns where a new connection may go: to terminating endpoints only if none is ready."""
        return tuple(found for found in self.endpoints if found.ready) or self.endpoints


def service_key(service: Object) -> ServiceKey:
    return namespace_of(service), name_of(service)


def slices_by_service(slices: Iterable[Object]) -> Mapping[ServiceKey, Sequence[Object]]:
    """The IPv4 slices, since the pods have no other addresses."""
    found: dict[ServiceKey, list[Object]] = defaultdict(list)
    for endpoint_slice in slices:
        if endpoint_slice["addressType"] == "IPv4":
            found[
                namespace_of(endpoint_slice),
                (endpoint_slice["metadata"].get("labels") or {}).get(SERVICE_NAME_LABEL, ""),
            ].append(endpoint_slice)
    return found


def ipv4(written: str) -> str:
    """Returns the address in the usual form.

    The API server also accepts leading zeros, which a socket reads as octal, and ``::ffff:``.
    """
    text = re.sub(r"\b0+(?=\d)", "", written)
    return str(ipaddress.IPv6Address(text).ipv4_mapped) if ":" in text else text


def is_ready(endpoint: Object) -> bool:
    """An unknown condition counts as true, as the API says."""
    return (endpoint.get("conditions") or {}).get("ready") is not False


def service_ports(
    services: Iterable[Object], slices: Iterable[Object], subnet: str, *, with_headless: bool = False
) -> tuple[PortEndpoints, ...]:
    """The ports of all Services that have an address.

    A slice written by hand can name any address. Those that are no pod addresses of ``subnet`` are left out, so that
    the agent is not led to the machine or beyond it.
    """
    network = ipaddress.ip_network(subnet)
    pod_addresses = frozenset(map(str, network.hosts())) - {str(network[1])}
    of_service = slices_by_service(slices)
    ports = []
    for service in sorted(services, key=service_key):
        spec = service["spec"]
        key = service_key(service)
        if spec.get("clusterIP", "") in {"", HEADLESS} and not with_headless:
            continue
        for port in spec.get("ports") or ():
            endpoints = {
                found for endpoint_slice in of_service.get(key, ()) for found in _endpoints(endpoint_slice, port)
            }
            ports.append(
                PortEndpoints(
                    key,
                    port["protocol"],
                    port["port"],
                    tuple(sorted(found for found in endpoints if found.address in pod_addresses)),
                    sticky=spec.get("sessionAffinity") == "ClientIP",
                )
            )
    return tuple(ports)


def _endpoints(one: Object, port: Object) -> Iterator[Endpoint]:
    """A slice has the number that a named ``targetPort`` means in its pods, under the name of the Service's port."""
    for target in one.get("ports") or ():
        if (target.get("name", ""), target["protocol"]) != (port.get("name", ""), port["protocol"]):
            continue
        for endpoint in one.get("endpoints") or ():
            conditions = endpoint.get("conditions") or {}
            draining = conditions.get("terminating") and conditions.get("serving") is not False
            if target.get("port") and (is_ready(endpoint) or draining):
                yield Endpoint(ipv4(endpoint["addresses"][0]), target["port"], is_ready(endpoint))
