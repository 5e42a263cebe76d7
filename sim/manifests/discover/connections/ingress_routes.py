"""The routes of the Ingresses and HTTPRoutes, each as the request that its controller would send to the Service."""

from __future__ import annotations

import re
from collections.abc import Iterable, Sequence
from dataclasses import dataclass

from sim.errors import BadInput
from sim.manifests.discover.connections.http_route_rules import http_route_rules
from sim.manifests.discover.connections.ingress_rules import NOT_PLAIN_HTTP, PATTERN, ingress_rules
from sim.manifests.discover.connections.route_rules import Backend, PathMatch, RouteRule, Visit, rule_for
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Service, ServicePort, Workload

_HOST = re.compile(r"[\w.:-]+", re.ASCII)
_PORT_OF_ANOTHER_PROTOCOL = re.compile(r"https|tls|ssl|grpc|h2")
_NO_MATCHING_PATH = "sim knows no path that matches its pattern"
_OF_ANY_PROXY = re.compile(r"x-forwarded-.*|x-real-ip|forwarded", re.IGNORECASE)


@dataclass(frozen=True, slots=True, kw_only=True)
class IngressRoute:
    """One backend of one rule, as the request that its Service gets.

    ``host`` and ``path`` are what the Service gets. ``obstacle``: why sim cannot tell or send that.
    """

    rule: RouteRule
    backend: Backend
    service: Service
    port: ServicePort
    host: str
    path: str
    obstacle: str

    @property
    def written(self) -> str:
        """The host and the path of its rule."""
        return self.rule.host + self.rule.path + (" (with conditions)" if self.rule.has_conditions else "")

    @property
    def is_prefix(self) -> bool:
        return self.rule.match is not PathMatch.EXACT

    def host_for(self, visited: str) -> str:
        """Returns the host that the Service gets for a visitor's."""
        return self.host if self.rule.upstream_host and self.host else visited

    def forwarded(self, path: str) -> str:
        """Returns the path that the Service gets for a visitor's. Raises BadInput if sim cannot tell."""
        why, forwarded = _why_unknown(self.rule, self.backend, self.port), _forwarded(self.rule, path)
        if why or forwarded is None:
            what = f"{self.written} cannot be followed: {why or _NO_MATCHING_PATH}."
            raise BadInput(what, next_step="name the Service")
        return forwarded


def route_rules(inventory: Inventory) -> list[RouteRule]:
    return [*ingress_rules(inventory), *http_route_rules(inventory)]


def ingress_routes(inventory: Inventory) -> list[IngressRoute]:
    """Lists the routes that lead to a port of a Service in the manifests. The audit reports the others."""
    services = {(service.id.created_in, service.id.name): service for service in inventory.services}
    routes = []
    for rule in route_rules(inventory):
        if rule.is_fallback and "defaultBackend" in rule.written_at:  # beside rules, it is usually the error page
            continue
        for backend in rule.backends:
            if service := services.get((backend.namespace, backend.service)):
                named = (port for port in service.ports if backend.port in {port.number, port.name})
                routes += [_route(rule, backend, service, port) for port in named if port.protocol == "TCP"]
    return routes


def public_hosts(inventory: Inventory, workload: Workload) -> list[str]:
    """Lists the hosts under which the routes reach that workload."""
    routes = [route for route in ingress_routes(inventory) if workload in route.service.workloads]
    return list(dict.fromkeys(route.host for route in routes if route.host))


def https_hosts(inventory: Inventory) -> list[str]:
    """Lists the hosts whose requests reach the Services with ``X-Forwarded-Proto: https``."""
    return sorted({route.host for route in ingress_routes(inventory) if route.host and route.rule.is_https})


def route_for(visit: Visit, routes: Sequence[IngressRoute]) -> IngressRoute | None:
    """Returns the route of a visitor's request, to the backend with the most weight.

    One for any host does not count: it would hide a misspelt one.
    """
    rule = rule_for(visit, (route.rule for route in routes if route.rule.host))
    return max((route for route in routes if route.rule is rule), key=lambda route: route.backend.weight, default=None)


def paths_of_host(host: str, routes: Iterable[IngressRoute]) -> list[str]:
    return list(dict.fromkeys(route.rule.path for route in routes if route.rule.host and route.rule.serves(host)))


def _route(rule: RouteRule, backend: Backend, service: Service, port: ServicePort) -> IngressRoute:
    host = rule.upstream_host or rule.host.replace("*", "www")
    is_pattern = rule.match in {PathMatch.PATTERN, PathMatch.WHOLE_PATTERN}
    visited = PATTERN.split(rule.path.removeprefix("^"))[0] if is_pattern else rule.path
    path = _forwarded(rule, visited)
    obstacle = _why_unknown(rule, backend, port) or _why_no_plain_get(rule, visited)
    if obstacle or path is None:
        obstacle, path = obstacle or _NO_MATCHING_PATH, "/" if PATTERN.search(rule.path) else rule.path
    return IngressRoute(
        rule=rule,
        backend=backend,
        service=service,
        port=port,
        host=host if _HOST.fullmatch(host) else "",
        path=f"/{path.lstrip('/')}",
        obstacle=obstacle,
    )


def _forwarded(rule: RouteRule, path: str) -> str | None:
    """A visitor of the root is redirected to the ``app_root``, and asks for that next."""
    return rule.rewritten(rule.app_root if rule.app_root and path == "/" else path)


def _why_unknown(rule: RouteRule, backend: Backend, port: ServicePort) -> str:
    if _PORT_OF_ANOTHER_PROTOCOL.search(port.name) or port.number in {443, 8443}:
        return NOT_PLAIN_HTTP
    return backend.obstacle or rule.obstacle


def _why_no_plain_get(rule: RouteRule, path: str) -> str:
    """Says why a GET of that path, without further headers, is no request that the rule would forward."""
    if rule.has_conditions:
        return "it takes only requests with a certain method, header or query"
    if rule.match is PathMatch.WHOLE_PATTERN and not rule.takes(Visit(host=rule.host, path=path)):
        return _NO_MATCHING_PATH
    changes = rule.request_headers
    if names := [name for name in (*changes.replaced, *changes.added) if not _OF_ANY_PROXY.fullmatch(name)]:
        return f"its filter sets the header {names[0]}, which sim's requests lack"
    return ""
