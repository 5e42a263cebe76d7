"""Which paths of which Services the drills request. Pure."""

from __future__ import annotations

import re
from collections.abc import Collection, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from urllib.parse import quote

from sim.errors import BadInput
from sim.manifests.discover.connections.ingress_routes import IngressRoute, ingress_routes
from sim.manifests.discover.containers import at
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Service, ServicePort, Workload
from sim.manifests.read.values import entries
from sim.verify.observers.http.http_load import UrlTarget, target_of
from sim.verify.options import LiveOptions

_MAX_PATHS = 8
"""Of one port. The user's own come first."""
_HOST = re.compile(r"[\w.:-]+", re.ASCII)


@dataclass(frozen=True, slots=True)
class ServicePath:
    """One path of one port of a Service.

    ``target`` has the query. ``probe``: a probe asks it, so a pod may fail it on purpose while it stops.
    """

    service: Service
    port: ServicePort
    host: str
    target: str
    probe: bool
    is_named: bool = False
    """The user has named its URL."""

    @property
    def path(self) -> str:
        """The target without its query, for the history and the report: a query may hold a token."""
        return self.target.partition("?")[0]

    @property
    def request(self) -> tuple[str, str]:
        return self.host, self.target

    def __hash__(self) -> int:
        return hash((self.service.id, self.port, self.target))

    def leads_to(self, workload: Workload) -> bool:
        return any(selected.id == workload.id for selected in self.service.workloads)


def _project_urls(options: LiveOptions) -> tuple[str, ...]:
    """The project's URLs that may be requested: none in the user's cluster, since a GET may have an effect."""
    return options.urls if options.capabilities.may_change_workloads else ()


def unusable_urls(inventory: Inventory, options: LiveOptions) -> Iterator[tuple[str, str]]:
    """Yields each of the project's URLs that leads nowhere, with the reason."""
    for url in _project_urls(options):
        try:
            target_of(url, inventory)
        except BadInput as error:
            yield url, error.what.replace("--url", "It")


def declared_routes(inventory: Inventory, options: LiveOptions) -> list[tuple[ServicePath, IngressRoute | None]]:
    """Lists the project's URLs, and then the public routes, each with its rule. None in the user's cluster."""
    if not options.capabilities.may_change_workloads:
        return []
    declared: list[tuple[ServicePath, IngressRoute | None]] = []
    for url in _url_targets(inventory, replace(options, url="")):
        route = ServicePath(url.service, url.port, url.host, _quoted(url.path), probe=False, is_named=True)
        declared.append((route, None))
    for rule in ingress_routes(inventory):
        host = rule.host or host_in_cluster(rule.service)
        declared.append((ServicePath(rule.service, rule.port, host, _quoted(rule.path), probe=False), rule))
    return declared


def host_in_cluster(service: Service) -> str:
    return f"{service.id.name}.{service.id.created_in}"


def routes_of(inventory: Inventory, programs: Collection[Workload], options: LiveOptions) -> list[ServicePath]:
    """The routes to request of the Services that lead only to ``programs``.

    In the user's cluster only what the kubelet requests anyway, and ``--url``: any other GET may have an effect.
    """
    program_ids = {program.id for program in programs}
    targets = _url_targets(inventory, options)
    rules = [route for route in ingress_routes(inventory) if not route.rule.has_conditions]
    routes: list[ServicePath] = []
    for service in inventory.services:
        if service.selects_one_pod or service.headless or not service.workloads:
            continue
        if any(workload.id not in program_ids for workload in service.workloads):
            continue
        for port in service.ports:
            if port.protocol == "TCP":
                routes += _routes_of_port(rules, service, port, targets, options)
    return routes


def _url_targets(inventory: Inventory, options: LiveOptions) -> list[UrlTarget]:
    """Where ``--url`` and the project's URLs lead, without those that lead nowhere."""
    targets = []
    for url in (options.url, *_project_urls(options)):
        if url:
            with suppress(BadInput):
                targets.append(target_of(url, inventory))
    return targets


def _routes_of_port(
    rules: Sequence[IngressRoute],
    service: Service,
    port: ServicePort,
    targets: Sequence[UrlTarget],
    options: LiveOptions,
) -> list[ServicePath]:
    named = [
        (target.host, target.path or "/")
        for target in targets
        if (target.service.id, target.port) == (service.id, port)
    ]
    probed = list(_probe_requests(service, port))
    public = []
    if options.capabilities.may_change_workloads:
        public = [(rule.host, rule.path) for rule in rules if (rule.service.id, rule.port) == (service.id, port)]
        public.append(("", "/"))
    routes = _distinct_routes(service, port, [*named, *probed, *public], {path for _, path in probed})
    named_targets = {_quoted(path) for _, path in named}
    return [replace(route, is_named=route.target in named_targets) for route in routes]


def _quoted(path: str) -> str:
    return quote(f"/{path.removeprefix('/')}", safe="/?&=%:@,;+", errors="replace")


def _distinct_routes(
    service: Service, port: ServicePort, wanted: Sequence[tuple[str, str]], probed: Collection[str]
) -> list[ServicePath]:
    """One route for each distinct path among the ``wanted`` hosts and paths, with those of probes last.

    A program may answer only under its public name, so that is the Host of a request that has none.
    """
    usable = [(host if _HOST.fullmatch(host) else "", path) for host, path in wanted]
    default_host = next((host for host, _ in usable if host), host_in_cluster(service))
    by_target: dict[str, ServicePath] = {}
    for host, path in usable:
        target = _quoted(path)
        by_target.setdefault(
            target, ServicePath(service, port, host=host or default_host, target=target, probe=path in probed)
        )
    kept = sorted(by_target.values(), key=lambda route: route.target != "/")[:_MAX_PATHS]
    return sorted(kept, key=lambda route: route.probe)


def _probe_requests(service: Service, port: ServicePort) -> Iterator[tuple[str, str]]:
    """The Host header and the path of each HTTP probe of that port."""
    for workload in service.workloads:
        for container in workload.containers:
            for kind in ("readinessProbe", "livenessProbe", "startupProbe"):
                http_get = at(container.spec, kind, "httpGet")
                probe_port = at(http_get, "port")
                if not isinstance(probe_port, int | str) or at(http_get, "host") or at(http_get, "scheme") == "HTTPS":
                    continue
                if ServicePort(0, probe_port).target_in(workload) == port.target_in(workload):
                    headers = entries(at(http_get, "httpHeaders"))
                    hosts = (
                        str(at(header, "value")) for header in headers if str(at(header, "name")).lower() == "host"
                    )
                    yield next(hosts, ""), str(at(http_get, "path") or "/")
