"""Which paths of which Services the drills request. Pure."""

from __future__ import annotations

import re
from collections.abc import Collection, Iterator, Sequence
from dataclasses import dataclass
from urllib.parse import quote

from sim.errors import BadInput
from sim.manifests.discover.containers import at
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Service, ServicePort, Workload
from sim.manifests.read.values import entries
from sim.verify.observers.http_load import target_of
from sim.verify.options import LiveOptions

_MOST_PATHS = 8
"""Of one port. The user's own come first."""
_PATTERN = re.compile(r"[()*+?^$|\[\]\\]")
_HOST = re.compile(r"[\w.:-]+", re.ASCII)


@dataclass(frozen=True, slots=True)
class Route:
    """``target`` has the query. ``probe``: a probe asks it, so a pod may fail it on purpose while it stops."""

    service: Service
    port: ServicePort
    host: str
    target: str
    probe: bool

    @property
    def path(self) -> str:
        """For the history and the report: a query may hold a token."""
        return self.target.partition("?")[0]

    @property
    def request(self) -> tuple[str, str]:
        return self.host, self.target

    def __hash__(self) -> int:
        return hash((self.service.id, self.port, self.target))

    def leads_to(self, workload: Workload) -> bool:
        return any(each.id == workload.id for each in self.service.workloads)


def _project_urls(options: LiveOptions) -> tuple[str, ...]:
    """Those that may be requested: a GET may have an effect."""
    return options.urls if options.capabilities.may_change_workloads else ()


def unusable_urls(inventory: Inventory, options: LiveOptions) -> Iterator[str]:
    """A project's URLs may be meant for other manifests than these."""
    for url in _project_urls(options):
        try:
            target_of(url, inventory)
        except BadInput as error:
            yield f"one of the project's urls is not requested: {error.what.replace('--url', 'it')}"


def routes_of(inventory: Inventory, programs: Collection[Workload], options: LiveOptions) -> list[Route]:
    """In the user's cluster only what the kubelet requests anyway, and ``--url``: any other GET may have an effect."""
    given, own, routes = [], {each.id for each in programs}, list[Route]()
    for url in filter(None, (options.url, *_project_urls(options))):
        try:
            given.append(target_of(url, inventory))
        except BadInput:
            continue
    for service in (each for each in inventory.services if not each.selects_one_pod):
        if service.headless or not service.workloads or any(each.id not in own for each in service.workloads):
            continue
        for port in (each for each in service.ports if each.protocol == "TCP"):
            named = [
                (each.host, each.path or "/") for each in given if (each.service.id, each.port) == (service.id, port)
            ]
            probed = list(_of_probes(service, port))
            public = []
            if options.capabilities.may_change_workloads:
                public = [*_of_ingresses(inventory, service, port), ("", "/")]
            routes += _distinct(service, port, [*named, *probed, *public], {path for _, path in probed})
    return routes


def _distinct(
    service: Service, port: ServicePort, wanted: Sequence[tuple[str, str]], probed: Collection[str]
) -> list[Route]:
    """A program may answer only under its public name, so that is the Host of a request that has none."""
    usable = [(host if _HOST.fullmatch(host) else "", path) for host, path in wanted]
    usual = next((host for host, _ in usable if host), f"{service.id.name}.{service.id.created_in}")
    found: dict[str, Route] = {}
    for host, path in usable:
        target = quote(f"/{path.removeprefix('/')}", safe="/?&=%:@,;+", errors="replace")
        found.setdefault(target, Route(service, port, host or usual, target, path in probed))
    kept = sorted(found.values(), key=lambda each: each.target != "/")[:_MOST_PATHS]
    return sorted(kept, key=lambda each: each.probe)


def _of_probes(service: Service, port: ServicePort) -> Iterator[tuple[str, str]]:
    for workload in service.workloads:
        for container in workload.containers:
            for kind in ("readinessProbe", "livenessProbe", "startupProbe"):
                asked = at(container.spec, kind, "httpGet")
                written = at(asked, "port")
                if not isinstance(written, int | str) or at(asked, "host") or at(asked, "scheme") == "HTTPS":
                    continue
                if ServicePort(0, written).target_in(workload) == port.target_in(workload):
                    headers = entries(at(asked, "httpHeaders"))
                    hosts = (str(at(each, "value")) for each in headers if str(at(each, "name")).lower() == "host")
                    yield next(hosts, ""), str(at(asked, "path") or "/")


def _of_ingresses(inventory: Inventory, service: Service, port: ServicePort) -> Iterator[tuple[str, str]]:
    for known, ingress in inventory.of("Ingress"):
        for rule in entries(at(ingress, "spec", "rules")) if known.created_in == service.id.created_in else ():
            for each in entries(at(rule, "http", "paths")):
                backend, path = at(each, "backend", "service"), str(at(each, "path") or "/")
                is_port = at(backend, "port", "number") == port.number or at(backend, "port", "name") == port.name
                if at(backend, "name") == service.id.name and is_port:
                    yield str(at(rule, "host") or "").replace("*", "www"), "/" if _PATTERN.search(path) else path
