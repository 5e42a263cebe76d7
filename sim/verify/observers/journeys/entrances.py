"""Where a journey's request enters the cluster, and what its route and a browser would add to it. Pure."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, replace
from urllib.parse import urlsplit

from sim.errors import BadInput
from sim.manifests.discover.connections.ingress_routes import ingress_routes, paths_of_host, route_for
from sim.manifests.discover.connections.route_rules import Visit
from sim.manifests.discover.connections.spelling import misspelling_of
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Service, ServicePort, Workload
from sim.support.settings.journeys import Command
from sim.verify.observers.http.http_load import service_target_of


@dataclass(frozen=True, slots=True, kw_only=True)
class Entrance:
    """``host`` and ``path`` are what the Service gets."""

    service: Service
    port: ServicePort
    host: str
    path: str
    is_https: bool


class Entrances:
    """A URL leads to a Service of the manifests or nowhere: no host name is ever looked up."""

    def __init__(self, inventory: Inventory) -> None:
        self._inventory = inventory
        self._routes = [route for route in ingress_routes(inventory) if route.service.workloads]
        self._by_service_name: dict[str, Entrance] = {}

    def of(self, url: str, method: str = "GET", headers: Mapping[str, str] | None = None) -> Entrance:
        """Raises BadInput."""
        parts = urlsplit(url)
        host, path = parts.hostname or "", parts.path or "/"
        try:
            entrance = replace(self._of_service(parts.netloc), path=path)
        except BadInput as error:
            visit = Visit(host=host, path=path, method=method, query=parts.query, headers=headers or {})
            route = route_for(visit, self._routes)
            if route is None:
                raise self._leads_nowhere(host, path, error) from None
            entrance = Entrance(
                service=route.service,
                port=route.port,
                host=route.host_for(host),
                path=route.forwarded(path),
                is_https=route.rule.is_https,
            )
        return replace(entrance, is_https=entrance.is_https or parts.scheme == "https")

    def _of_service(self, netloc: str) -> Entrance:
        if netloc not in self._by_service_name:
            target = service_target_of(f"http://{netloc}", self._inventory)
            routes = [route for route in self._routes if route.service.workloads == target.service.workloads]
            route = max(routes, key=lambda route: (route.port == target.port, bool(route.host)), default=None)
            self._by_service_name[netloc] = Entrance(
                service=target.service,
                port=target.port,
                host=(route and route.host) or netloc,
                path="/",
                is_https=bool(route and route.rule.is_https),
            )
        return self._by_service_name[netloc]

    def _leads_nowhere(self, host: str, path: str, error: BadInput) -> BadInput:
        if paths := paths_of_host(host, self._routes):
            return BadInput(f"No route of {host} leads {path} to pods.", evidence=f"its paths: {', '.join(paths)}")
        hosts = [route.rule.host for route in self._routes]
        for service in self._inventory.services:
            hosts += (service.id.name, f"{service.id.name}.{service.id.created_in}")
        if host not in hosts and (meant := misspelling_of(host, hosts)):
            return BadInput(error.what, evidence=f"did you mean {meant}?")
        return error


def workload_for(command: Command, inventory: Inventory) -> Workload:
    """Returns the workload in which the command runs. Raises BadInput."""
    lasting = {f"{each.namespace}/{each.name}": each for each in inventory.workloads if not each.runs_to_completion}
    named = [name for name, workload in lasting.items() if command.workload in {name, workload.name}]
    if len(named) != 1:
        what = f"{command.workload!r} names {'several workloads' if named else 'no workload'} in the manifests."
        raise BadInput(what, evidence=", ".join(named or lasting)[:400])
    workload = lasting[named[0]]
    containers = [container.name for container in workload.containers if not container.init]
    if command.container and command.container not in containers:
        raise BadInput(f"{workload.name} has no container {command.container!r}.", evidence=", ".join(containers))
    return workload
