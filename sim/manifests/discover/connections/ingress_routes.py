"""The routes of the Ingresses, each as the request that its controller would send to the Service."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass
from fnmatch import fnmatchcase

from sim.errors import BadInput
from sim.manifests.discover.containers import at
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Service, ServicePort, Workload
from sim.manifests.read.values import entries, labels, mapping, texts
from sim.servers.discovered.container import FieldPath
from sim.support.marked_yaml import Plain
from sim.support.object_id import ObjectId

_PATTERN = re.compile(r"\.[*+?]|[()*+?^$|\[\]\\{]")
_HOST = re.compile(r"[\w.:-]+", re.ASCII)
_NGINX = "nginx.ingress.kubernetes.io/"
_MIDDLEWARES = "traefik.ingress.kubernetes.io/router.middlewares"
_CHANGES_REQUESTS = re.compile(r"rewrite|strip|replace-?path|path-?prefix|add-?prefix|transforms|chain", re.IGNORECASE)
_ANSWERS_ITSELF = re.compile(r"(permanent|temporal)-redirect$")
_IN_A_SNIPPET = re.compile(r"\b(rewrite|return|deny|proxy_pass|set-path|proxy_set_header\s+Host)\b")
_NAMES_A_PROTOCOL = re.compile(r"backend-protocol|ssl-passthrough|server-ssl|(ssl|grpc)-services|serversscheme")
_ENDS_TLS = re.compile(
    r"certificate-arn|managed-certificates|pre-shared-cert|ssl-certificate|router\.tls(?:=true|\.)|websecure"
    r'|force-ssl-redirect=true|"HTTPS"'
)
_NOT_PLAIN_HTTP = re.compile(r"https|tls|ssl|grpc|h2")


@dataclass(frozen=True, slots=True, kw_only=True)
class IngressRoute:
    """One path of an Ingress, as the request that its Service gets.

    ``host`` and ``path`` are what the Service gets. ``obstacle``: why sim cannot tell or send that.
    """

    ingress: ObjectId
    field: FieldPath
    written: str
    """The host and the path of its rule."""
    service: Service
    port: ServicePort
    host: str
    path: str
    is_prefix: bool
    is_sticky: bool
    """A cookie keeps each visitor with one pod."""
    obstacle: str
    is_https: bool
    """Whether its visitors come with TLS."""
    rule: _Rule

    def forwarded(self, path: str) -> str:
        """Returns the path that the Service gets for a visitor's. Raises BadInput if sim cannot tell."""
        try:
            return self.rule.forwarded(path, self.service, self.port)
        except _UnknownRequestError as error:
            raise BadInput(f"{self.written} cannot be followed: {error}.", next_step="name the Service") from error


class _UnknownRequestError(Exception):
    """sim cannot tell what the controller sends. The message says why."""


def ingress_routes(inventory: Inventory) -> list[IngressRoute]:
    """Lists the routes that lead to a port of a Service in the manifests. The audit reports the others."""
    services = {(service.id.created_in, service.id.name): service for service in inventory.services}
    routes = []
    for ingress_id, ingress in inventory.of("Ingress"):
        for field, host, entry in _entries_of(ingress):
            backend = at(entry, "backend", "service")
            service = services.get((ingress_id.created_in, str(at(backend, "name"))))
            for port in service.ports if service else ():
                is_named = at(backend, "port", "number") == port.number or at(backend, "port", "name") == port.name
                if service and is_named and port.protocol == "TCP":
                    routes.append(
                        _Rule(inventory=inventory, ingress=ingress_id, field=field, host=host, entry=entry).route_to(
                            service, port
                        )
                    )
    return routes


def public_hosts(inventory: Inventory, workload: Workload) -> list[str]:
    """Lists the hosts under which the Ingresses reach that workload."""
    routes = [route for route in ingress_routes(inventory) if workload in route.service.workloads]
    return list(dict.fromkeys(route.host for route in routes if route.host))


def https_hosts(inventory: Inventory) -> list[str]:
    """Lists the hosts whose requests reach the Services with ``X-Forwarded-Proto: https``."""
    return sorted({route.host for route in ingress_routes(inventory) if route.host and route.is_https})


def route_for(host: str, path: str, routes: Iterable[IngressRoute]) -> IngressRoute | None:
    """Returns the route of a visitor's request. One for any host does not count: it would hide a misspelt one."""
    matching = [route for route in routes if fnmatchcase(host, route.rule.host) and route.rule.matches(path)]
    return max(
        matching, key=lambda route: (route.rule.host == host, len(route.rule.path), not route.is_prefix), default=None
    )


def _entries_of(ingress: Mapping[str, Plain]) -> Iterator[tuple[FieldPath, str, Plain]]:
    for rule_index, rule in enumerate(entries(at(ingress, "spec", "rules"))):
        for path_index, entry in enumerate(entries(at(rule, "http", "paths"))):
            yield ("spec", "rules", rule_index, "http", "paths", path_index), str(at(rule, "host") or ""), entry
    # Beside rules, a default backend is usually the error page.
    if not at(ingress, "spec", "rules"):
        yield ("spec", "defaultBackend"), "", {"backend": at(ingress, "spec", "defaultBackend")}


@dataclass(frozen=True, slots=True, eq=False, repr=False)
class _Rule:
    inventory: Inventory
    ingress: ObjectId
    field: FieldPath
    host: str
    entry: Plain

    @property
    def path(self) -> str:
        return str(at(self.entry, "path") or "/")

    def matches(self, path: str) -> bool:
        path_type = at(self.entry, "pathType")
        if path_type == "Exact":
            return path == self.path
        if path_type == "Prefix" and not _PATTERN.search(self.path):
            return f"{path}/".startswith(f"{self.path.rstrip('/')}/")
        try:
            return bool(re.match(self.path, path))
        except re.error:
            return False

    def route_to(self, service: Service, port: ServicePort) -> IngressRoute:
        annotations = {**self._annotations_of(service.id), **self._annotations_of(self.ingress)}
        written = self.path
        host = annotations.get(f"{_NGINX}upstream-vhost", self.host.replace("*", "www"))
        obstacle = ""
        try:
            path = self.forwarded(_PATTERN.split(written.removeprefix("^"))[0], service, port)
        except _UnknownRequestError as error:
            obstacle = str(error)
            path = "/" if _PATTERN.search(written) else written
        return IngressRoute(
            ingress=self.ingress,
            field=self.field,
            written=self.host + written,
            service=service,
            port=port,
            host=host if _HOST.fullmatch(host) else "",
            path=f"/{path.lstrip('/')}",
            is_prefix=at(self.entry, "pathType") != "Exact",
            is_sticky=any(
                re.search("affinity|stick|cookie-pers", f"{key}={value}") for key, value in annotations.items()
            ),
            obstacle=obstacle,
            is_https=self._has_certificate()
            or any(_ENDS_TLS.search(f"{key}={text}") for key, text in annotations.items()),
            rule=self,
        )

    def _has_certificate(self) -> bool:
        for tls in entries(at(self.inventory.objects[self.ingress], "spec", "tls")):
            if any(fnmatchcase(self.host, host) for host in texts(at(tls, "hosts")) or ["*"]):
                return True
        return False

    def _annotations_of(self, object_id: ObjectId) -> Mapping[str, str]:
        return labels(at(self.inventory.objects.get(object_id, {}), "metadata", "annotations"))

    def forwarded(self, path: str, service: Service, port: ServicePort) -> str:
        """Returns what becomes of a path that the rule matches."""
        annotations = {**self._annotations_of(service.id), **self._annotations_of(self.ingress)}
        _require_plain_http(annotations, port)
        for key, value in annotations.items():
            if key == f"{_NGINX}rewrite-target":
                path = _rewritten_by_nginx(self.path, path, value)
            elif key == f"{_NGINX}app-root" and path == "/":
                path = value
            elif key == "konghq.com/strip-path":
                path = path.removeprefix(_PATTERN.split(self.path)[0]) if value == "true" else path
            elif key == _MIDDLEWARES:
                for name in filter(None, map(str.strip, value.split(","))):
                    path = self._after_middleware(name, path)
            elif _may_change_requests(key, value):
                raise _UnknownRequestError(f"sim does not follow the annotation {key}")
        return f"/{path.lstrip('/')}"

    def _after_middleware(self, name: str, path: str) -> str:
        for known, middleware in self.inventory.of("Middleware"):
            if name != f"{known.created_in}-{known.name}@kubernetescrd":
                continue
            spec = mapping(middleware.get("spec"))
            if prefixes := texts(at(spec, "stripPrefix", "prefixes")):
                return path.removeprefix(next(filter(path.startswith, prefixes), ""))
            if prefix := at(spec, "addPrefix", "prefix"):
                return f"{prefix}{path}"
            if replacement := at(spec, "replacePath", "path"):
                return str(replacement)
            if not any(map(_CHANGES_REQUESTS.search, spec)) and "redirectRegex" not in spec:
                return path
        raise _UnknownRequestError(f"sim does not know what the middleware {name} does")


def _may_change_requests(key: str, value: str) -> bool:
    if "snippet" in key:
        return bool(_IN_A_SNIPPET.search(value))
    return bool(_CHANGES_REQUESTS.search(key) or _ANSWERS_ITSELF.search(key)) and not key.endswith("-log")


def _require_plain_http(annotations: Mapping[str, str], port: ServicePort) -> None:
    protocols = {value.lower() for key, value in annotations.items() if _NAMES_A_PROTOCOL.search(key)}
    if protocols - {"http", "http1", "false"} or _NOT_PLAIN_HTTP.search(port.name) or port.number in {443, 8443}:
        raise _UnknownRequestError("its backend may not speak plain HTTP")


def _rewritten_by_nginx(pattern: str, prefix: str, target: str) -> str:
    try:
        match = re.match(pattern, prefix) or re.match(pattern, f"{prefix}/")
    except re.error:
        match = None
    if match is None:
        raise _UnknownRequestError("sim knows no path that matches its pattern")
    groups = dict(enumerate(match.groups(""), 1))
    rewritten = re.sub(r"\$(\d)", lambda reference: groups.get(int(reference[1]), ""), target)
    if "$" in rewritten or "://" in rewritten:
        raise _UnknownRequestError(f"sim does not follow the rewrite to {target}")
    return rewritten
