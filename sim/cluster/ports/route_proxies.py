"""Keeps a proxy for each Service that has a route table, and tells it where its backends' pods are."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Iterator, Mapping, Sequence

from sim.cluster.ports.endpoints import Endpoint, service_key, service_ports
from sim.cluster.ports.local_ports import ROUTES_ANNOTATION, ROUTES_PORT, local_port
from sim.cluster.ports.route_proxy import RouteProxy, Routing
from sim.cluster.ports.route_table import RouteTable
from sim.cluster.resources import Object, uid_of
from sim.manifests.discover.connections.route_rules import Backend
from sim.topology.plan.model import LOOPBACK

Reachable = Callable[[Sequence[Endpoint]], Sequence[Endpoint]]
"""Says where this machine reaches these endpoints."""


class RouteProxies:
    def __init__(self, loop: asyncio.AbstractEventLoop, subnet: str, reachable: Reachable) -> None:
        self._loop = loop
        self._subnet = subnet
        self._reachable = reachable
        self._proxies: dict[str, RouteProxy] = {}

    def reconcile(
        self, entrances: Sequence[Object], services: Sequence[Object], slices: Sequence[Object]
    ) -> Mapping[str, Endpoint]:
        """Returns where the proxy of each of the ``entrances`` listens, by the uid of that Service."""
        tables = {
            uid_of(each): RouteTable.from_text(each["metadata"]["annotations"][ROUTES_ANNOTATION]) for each in entrances
        }
        for uid in self._proxies.keys() - tables.keys():
            self._proxies.pop(uid).close()
        by_port = {port: tables[uid_of(each)] for each in entrances if (port := local_port(each, ROUTES_PORT))}
        backends = {backend for table in tables.values() for rule in table.rules for backend in rule.backends}
        endpoints = dict(self._endpoints_of(backends, services, slices))
        for uid, table in tables.items():
            routing = Routing(table, endpoints, by_port)
            if uid not in self._proxies:
                proxy = RouteProxy(self._loop, routing)
                proxy.listen()
                self._proxies[uid] = proxy
            self._proxies[uid].routing = routing
        return {uid: Endpoint(LOOPBACK, proxy.port) for uid, proxy in self._proxies.items()}

    def _endpoints_of(
        self, backends: set[Backend], services: Sequence[Object], slices: Sequence[Object]
    ) -> Iterator[tuple[Backend, Sequence[Endpoint]]]:
        """An ingress controller dials the pods themselves, so a headless Service is as good as any."""
        named = {(backend.namespace, backend.service) for backend in backends}
        by_key = {service_key(service): service for service in services if service_key(service) in named}
        ports = {
            (port.service, port.port): port
            for port in service_ports(by_key.values(), slices, self._subnet, with_headless=True)
            if port.protocol == "TCP"
        }
        for backend in backends:
            key = backend.namespace, backend.service
            for written in by_key.get(key, {}).get("spec", {}).get("ports") or ():
                if backend.port in {written["port"], written.get("name")} and (key, written["port"]) in ports:
                    yield backend, self._reachable(ports[key, written["port"]].usable())
