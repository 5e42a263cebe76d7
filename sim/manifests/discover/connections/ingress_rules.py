"""Reads the rules of the Ingresses, with the annotations of the usual controllers."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from fnmatch import fnmatchcase

from sim.manifests.discover.connections.route_rules import Backend, PathMatch, Rewrite, RouteRule
from sim.manifests.discover.containers import at
from sim.manifests.discover.inventory import Inventory
from sim.manifests.read.values import entries, labels, mapping, texts
from sim.servers.discovered.container import FieldPath
from sim.support.marked_yaml import Plain
from sim.support.object_id import ObjectId

PATTERN = re.compile(r"\.[*+?]|[()*+?^$|\[\]\\{]")
"""What makes a path a regular expression."""
NOT_PLAIN_HTTP = "its backend may not speak plain HTTP"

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
_OF_A_CONTROLLER = re.compile(r"[^/]*(?:ingress|nginx|traefik|haproxy|konghq|projectcontour|networking\.gke)[^/]*/")
_FOLLOWED = frozenset(f"{_NGINX}{name}" for name in ("app-root", "upstream-vhost", "use-regex"))
_PLAIN_PROTOCOLS = frozenset({"http", "http1", "false"})


def ingress_rules(inventory: Inventory) -> Iterator[RouteRule]:
    for ingress_id, ingress in inventory.of("Ingress"):
        for written_at, host, entry in _entries_of(ingress):
            yield _rule(inventory, ingress_id, written_at, host, entry)


def _entries_of(ingress: Mapping[str, Plain]) -> Iterator[tuple[FieldPath, str, Plain]]:
    hosts = []
    for rule_index, rule in enumerate(entries(at(ingress, "spec", "rules"))):
        hosts.append(str(at(rule, "host") or ""))
        for path_index, entry in enumerate(entries(at(rule, "http", "paths"))):
            yield ("spec", "rules", rule_index, "http", "paths", path_index), hosts[-1], entry
    if backend := at(ingress, "spec", "defaultBackend"):
        for host in dict.fromkeys(hosts or [""]):
            yield ("spec", "defaultBackend"), host, {"backend": backend}


def _rule(inventory: Inventory, ingress_id: ObjectId, written_at: FieldPath, host: str, entry: Plain) -> RouteRule:
    ingress, path = inventory.objects[ingress_id], str(at(entry, "path") or "/")
    service = at(entry, "backend", "service")
    name, port = str(at(service, "name")), at(service, "port", "number") or at(service, "port", "name")
    namesakes = (ObjectId(namespace, "Service", name) for namespace in _spellings_of(ingress_id.created_in))
    of_service = next(filter(None, map(inventory.objects.get, namesakes)), None)
    annotations = labels(at(of_service, "metadata", "annotations")) | labels(at(ingress, "metadata", "annotations"))
    effects = _Effects(inventory, path)
    for key, value in annotations.items():
        effects.add(key, value)
    backend = Backend(
        namespace=ingress_id.created_in,
        service=name,
        port=port if isinstance(port, int) else str(port),
        speaks_tls="https" in effects.protocols,
        obstacle=NOT_PLAIN_HTTP if effects.protocols - _PLAIN_PROTOCOLS else "",
    )
    is_error_page = "defaultBackend" in written_at and bool(at(ingress, "spec", "rules"))
    settings = [f"{key}={value}" for key, value in annotations.items()]
    return RouteRule(
        source=ingress_id,
        written_at=written_at,
        host=host,
        path=path,
        match=_match_of(path, at(entry, "pathType")),
        is_fallback=is_error_page or annotations.get(f"{_NGINX}canary") == "true",
        backends=(backend,) if service else (),
        app_root=annotations.get(f"{_NGINX}app-root", ""),
        rewrites=tuple(effects.rewrites),
        upstream_host=annotations.get(f"{_NGINX}upstream-vhost", ""),
        is_https=_has_certificate(ingress, host) or any(map(_ENDS_TLS.search, settings)),
        is_sticky=any(re.search("affinity|stick|cookie-pers", setting) for setting in settings),
        obstacle=next(iter(effects.obstacles), ""),
        ignored=(*effects.ignored, *(() if service else ("a backend that is no Service",))),
    )


def _spellings_of(namespace: str) -> tuple[str, ...]:
    return (namespace, "") if namespace == "default" else (namespace,)


def _match_of(path: str, path_type: Plain) -> PathMatch:
    if path_type == "Exact":
        return PathMatch.EXACT
    return PathMatch.PREFIX if path_type == "Prefix" and not PATTERN.search(path) else PathMatch.PATTERN


def _has_certificate(ingress: Mapping[str, Plain], host: str) -> bool:
    for tls in entries(at(ingress, "spec", "tls")):
        if any(fnmatchcase(host, covered) for covered in texts(at(tls, "hosts")) or ["*"]):
            return True
    return False


@dataclass(slots=True)
class _Effects:
    """What the annotations do to the requests for one path."""

    inventory: Inventory
    path: str
    rewrites: list[Rewrite] = field(default_factory=list)
    protocols: set[str] = field(default_factory=set)
    obstacles: list[str] = field(default_factory=list)
    ignored: list[str] = field(default_factory=list)

    def add(self, key: str, value: str) -> None:
        if key == f"{_NGINX}rewrite-target":
            self._add_rewrite_target(key, value)
        elif key == "konghq.com/strip-path":
            if value == "true":
                self.rewrites.append(_stripping(PATTERN.split(self.path)[:1]))
        elif key == _MIDDLEWARES:
            for name in filter(None, map(str.strip, value.split(","))):
                self._add_middleware(name)
        elif _NAMES_A_PROTOCOL.search(key):
            self.protocols.add(value.lower())
            if value.lower() not in {*_PLAIN_PROTOCOLS, "https"}:
                self.ignored.append(key)
        elif _may_change_requests(key, value):
            self.obstacles.append(f"sim does not follow the annotation {key}")
            self.ignored.append(key)
        elif _OF_A_CONTROLLER.match(key) and key not in _FOLLOWED:
            self.ignored.append(key)

    def _add_rewrite_target(self, key: str, target: str) -> None:
        if re.search(r"\$(?!\d)|://", target):
            self.obstacles.append(f"sim does not follow the rewrite to {target}")
            self.ignored.append(key)
        else:
            self.rewrites.append(Rewrite(self.path, target))

    def _add_middleware(self, name: str) -> None:
        middlewares = {
            f"{known.created_in}-{known.name}@kubernetescrd": mapping(middleware.get("spec"))
            for known, middleware in self.inventory.of("Middleware")
        }
        spec = middlewares.get(name)
        if prefixes := texts(at(spec, "stripPrefix", "prefixes")):
            self.rewrites.append(_stripping(prefixes))
        elif prefix := at(spec, "addPrefix", "prefix"):
            self.rewrites.append(Rewrite("(.*)", f"{prefix}$1"))
        elif replacement := at(spec, "replacePath", "path"):
            self.rewrites.append(Rewrite("", str(replacement)))
        else:
            self.ignored.append(f"the middleware {name}")
            if spec is None or any(map(_CHANGES_REQUESTS.search, spec)) or "redirectRegex" in spec:
                self.obstacles.append(f"sim does not know what the middleware {name} does")


def _stripping(prefixes: list[str]) -> Rewrite:
    return Rewrite(f"(?:{'|'.join(map(re.escape, prefixes))})?(.*)", "$1")


def _may_change_requests(key: str, value: str) -> bool:
    if "snippet" in key:
        return bool(_IN_A_SNIPPET.search(value))
    return bool(_CHANGES_REQUESTS.search(key) or _ANSWERS_ITSELF.search(key)) and not key.endswith("-log")
