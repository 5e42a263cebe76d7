"""The stand-in for a cloud's load balancer and for node ports: a port of 127.0.0.1 for each TCP port of a Service.

The port is the ``nodePort``, unless something else on the machine has it.
"""

from __future__ import annotations

import asyncio
import threading
from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING

from sim.cluster.agent_context import AgentContext
from sim.cluster.api import NOT_FOUND
from sim.cluster.controller import Controller
from sim.cluster.events import Events
from sim.cluster.ports.endpoints import Endpoint, service_key, service_ports
from sim.cluster.ports.forwarder import Forwarder
from sim.cluster.ports.local_ports import (
    ALIAS_PREFIX,
    ANNOTATION_PREFIX,
    ROUTES_ANNOTATION,
    USUAL_PREFIX,
    WANTED_PREFIX,
    local_port,
)
from sim.cluster.ports.published import published_endpoints
from sim.cluster.resources import ENDPOINT_SLICES, SERVICES, Object
from sim.errors import Refused
from sim.servers.endpoint import Endpoint as HostPort
from sim.topology.plan.model import LOOPBACK

if TYPE_CHECKING:
    from sim.cluster.ports.route_proxies import RouteProxies

_LOAD_BALANCER = "LoadBalancer"

_Key = tuple[str, int, int]
"""The Service's uid, its port, and the wanted port or else its ``nodePort``, which is 0 if it has none."""


def start_load_balancers(context: AgentContext, events: Events) -> None:
    loop = asyncio.new_event_loop()
    threading.Thread(target=loop.run_forever, name="forwarders", daemon=True).start()
    stores = [context.cache.store(SERVICES), context.cache.store(ENDPOINT_SLICES)]
    Controller("load balancers", LoadBalancers(context, loop, events).reconcile, stores).start(context.stopping)


class LoadBalancers:
    def __init__(self, context: AgentContext, loop: asyncio.AbstractEventLoop, events: Events) -> None:
        self._events = events
        self._context = context
        self._loop = loop
        self._forwarders: dict[_Key, Forwarder] = {}
        self._proxies: RouteProxies | None = None
        self._adopting = True
        """At first the ports that an earlier agent published come before the node ports, so that clients keep them."""

    def reconcile(self) -> None:
        store = self._context.cache.store
        services = store(SERVICES).objects()
        wanted = {key: service for service in services for key in _exposed_ports(service)}
        for key in self._forwarders.keys() - wanted.keys():
            self._forwarders.pop(key).close()
        ports = {
            (port.service, port.port): port
            for port in service_ports(
                filter(_exposed_ports, services), store(ENDPOINT_SLICES).objects(), self._context.cluster.subnet
            )
            if port.protocol == "TCP"
        }
        proxies = self._proxies_for(services)
        for key, service in wanted.items():
            port = ports[service_key(service), key[1]]
            forwarder = self._forwarders.get(key) or Forwarder(self._loop)
            proxy = proxies.get(key[0])
            forwarder.lead_to([proxy] if proxy else self._reachable(port.usable()), sticky=port.sticky)
            if key not in self._forwarders:
                self._listen(forwarder, service, key)
                self._forwarders[key] = forwarder
        self._adopting = False
        for service in services:
            self._publish(service, {key[1]: self._forwarders[key] for key in _exposed_ports(service)})

    def _proxies_for(self, services: Sequence[Object]) -> Mapping[str, Endpoint]:
        """Returns where the Services with a route table lead, by their uids."""
        entrances = [each for each in services if ROUTES_ANNOTATION in (each["metadata"].get("annotations") or {})]
        if self._proxies is None:
            if not entrances:
                return {}
            from sim.cluster.ports.route_proxies import RouteProxies  # noqa: PLC0415 - slow to load

            self._proxies = RouteProxies(self._loop, self._context.cluster.subnet, self._reachable)
        return self._proxies.reconcile(entrances, services, self._context.cache.store(ENDPOINT_SLICES).objects())

    def _reachable(self, endpoints: Sequence[Endpoint]) -> list[Endpoint]:
        targets = [HostPort(endpoint.address, endpoint.port) for endpoint in endpoints]
        published = published_endpoints(self._context.engine, self._context.cluster, targets)
        return [Endpoint(local.host, local.port) for local in published]

    def _listen(self, forwarder: Forwarder, service: Object, key: _Key) -> None:
        _, port, node_port = key
        published = local_port(service, port)
        adopted = (published,) if published and self._adopting else ()
        forwarder.listen([*adopted, *((node_port,) if node_port else ())])
        if usual := local_port(service, port, USUAL_PREFIX):
            forwarder.listen_also(usual)
        if node_port and forwarder.port not in {node_port, published}:
            message = f"{LOOPBACK}:{node_port} is in use, so port {port} is at {LOOPBACK}:{forwarder.port}"
            self._events.record(service, "Warning", "NodePortInUse", message)

    def _publish(self, service: Object, forwarders: Mapping[int, Forwarder]) -> None:
        listening = {port: forwarder.port for port, forwarder in forwarders.items()}
        annotations = service["metadata"].get("annotations") or {}
        old = {name: value for name, value in annotations.items() if name.startswith(ANNOTATION_PREFIX)}
        new = {f"{ANNOTATION_PREFIX}{port}": str(local) for port, local in listening.items()}
        new |= {f"{ALIAS_PREFIX}{port}": forwarder.alias for port, forwarder in forwarders.items() if forwarder.alias}
        if old != new:
            self._patch(service, {"metadata": {"annotations": dict.fromkeys(old) | new}})
        if service["spec"].get("type") == _LOAD_BALANCER:
            ports = [{"port": local, "protocol": "TCP"} for local in listening.values()]
            # Proxy: pods do not reach the Service at this address.
            ingress = [{"ip": LOOPBACK, "ipMode": "Proxy", "ports": ports}] if ports else None
            if service.get("status", {}).get("loadBalancer", {}).get("ingress") != ingress:
                self._patch(service, {"status": {"loadBalancer": {"ingress": ingress}}}, "status")

    def _patch(self, service: Object, change: Object, subresource: str = "") -> None:
        try:
            self._context.api.patch(SERVICES, *service_key(service), change, subresource)
        except Refused as error:
            if error.code != NOT_FOUND:
                raise


def _exposed_ports(service: Object) -> list[_Key]:
    spec = service["spec"]
    if spec.get("type") not in {_LOAD_BALANCER, "NodePort"}:
        return []
    uid = service["metadata"]["uid"]
    return [
        (uid, port["port"], local_port(service, port["port"], WANTED_PREFIX) or port.get("nodePort", 0))
        for port in spec["ports"]
        if port["protocol"] == "TCP"
    ]
