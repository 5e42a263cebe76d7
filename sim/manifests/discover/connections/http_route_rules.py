"""Reads the rules of the Gateway API's HTTPRoutes, with their filters and the listeners that they attach to."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from http import HTTPStatus

from sim.manifests.discover.connections.route_rules import (
    Backend,
    Condition,
    HeaderChanges,
    PathMatch,
    Redirect,
    Rewrite,
    RouteRule,
)
from sim.manifests.discover.containers import at
from sim.manifests.discover.inventory import Inventory
from sim.manifests.read.values import entries, mapping, texts
from sim.support.marked_yaml import Plain
from sim.support.object_id import ObjectId

_GROUP = "gateway.networking.k8s.io"
_PATH_MATCHES = {"Exact": PathMatch.EXACT, "RegularExpression": PathMatch.WHOLE_PATTERN}
_IGNORED_FIELDS = ("timeouts", "retry", "sessionPersistence")
_NAMED_FOR_TLS = re.compile("https|websecure|tls")


def http_route_rules(inventory: Inventory) -> list[RouteRule]:
    """A redirect that only leads from HTTP to HTTPS is no rule here: it says that the host's visitors come with TLS."""
    rules: list[RouteRule] = []
    for route_id, route in inventory.of("HTTPRoute"):
        if route_id.group == _GROUP:
            rules += _rules_of(route_id, route, _listeners_of(route_id, route, inventory))
    secured = {rule.host for rule in rules if _only_adds_tls(rule)}
    return [replace(rule, is_https=rule.is_https or rule.host in secured) for rule in rules if not _only_adds_tls(rule)]


def _only_adds_tls(rule: RouteRule) -> bool:
    redirect = rule.redirect
    stays = redirect is not None and redirect.host.partition(":")[0] in {"", rule.host} and not rule.rewrites
    return stays and redirect is not None and redirect.scheme == "https"


def _listeners_of(route_id: ObjectId, route: Mapping[str, Plain], inventory: Inventory) -> list[Plain]:
    """Has none for a route of a mesh. The Gateway is often the platform team's, and then only a name tells anything."""
    gateways = {
        (known.created_in, known.name): data for known, data in inventory.of("Gateway") if known.group == _GROUP
    }
    listeners: list[Plain] = []
    for parent in map(mapping, entries(at(route, "spec", "parentRefs"))):
        if parent.get("kind") == "Service":
            continue
        gateway = gateways.get((str(parent.get("namespace") or route_id.created_in), str(parent.get("name"))), {})
        section, port = parent.get("sectionName"), parent.get("port")
        attached = [
            listener
            for listener in entries(at(gateway, "spec", "listeners"))
            if section in (None, at(listener, "name")) and port in (None, at(listener, "port"))
            if at(listener, "protocol") in ("HTTP", "HTTPS")
        ]
        is_named_for_tls = port == 443 or _NAMED_FOR_TLS.search(str(section))
        listeners += attached or [{"protocol": "HTTPS" if is_named_for_tls else "HTTP"}]
    return listeners


def _rules_of(route_id: ObjectId, route: Mapping[str, Plain], listeners: Sequence[Plain]) -> Iterator[RouteRule]:
    if not listeners:
        return
    of_listeners = [str(at(listener, "hostname") or "") for listener in listeners]
    for host in dict.fromkeys(texts(at(route, "spec", "hostnames")) or of_listeners):
        for index, written in enumerate(entries(at(route, "spec", "rules"))):
            for match in entries(at(written, "matches")) or [None]:
                rule = RouteRule(
                    source=route_id,
                    written_at=("spec", "rules", index),
                    host=host,
                    path=str(at(match, "path", "value") or "/"),
                    match=_PATH_MATCHES.get(str(at(match, "path", "type")), PathMatch.PREFIX),
                    method=str(at(match, "method") or ""),
                    headers=_conditions(at(match, "headers")),
                    query=_conditions(at(match, "queryParams")),
                    is_https=any(at(listener, "protocol") == "HTTPS" for listener in listeners),
                    is_sticky=at(written, "sessionPersistence") is not None,
                    ignored=tuple(name for name in _IGNORED_FIELDS if at(written, name)),
                )
                for written_filter in entries(at(written, "filters")):
                    rule = _with_filter(rule, written_filter)
                for reference in entries(at(written, "backendRefs")):
                    rule = _with_backend(rule, reference)
                yield rule


def _conditions(written: Plain) -> tuple[Condition, ...]:
    conditions = []
    for entry in entries(written):
        value, is_pattern = str(at(entry, "value")), at(entry, "type") == "RegularExpression"
        conditions.append(Condition(str(at(entry, "name")), value if is_pattern else re.escape(value)))
    return tuple(conditions)


def _with_backend(rule: RouteRule, reference: Plain) -> RouteRule:
    kind, port, weight = at(reference, "kind") or "Service", at(reference, "port"), at(reference, "weight")
    if kind != "Service":
        return replace(rule, ignored=(*rule.ignored, f"a backend of the kind {kind}"))
    if at(reference, "filters"):
        obstacle = "sim does not follow the filters of a backend"
        rule = replace(rule, obstacle=obstacle, ignored=(*rule.ignored, "the filters of a backend"))
    backend = Backend(
        namespace=str(at(reference, "namespace") or rule.source.created_in),
        service=str(at(reference, "name")),
        port=port if isinstance(port, int) else str(port),
        weight=weight if isinstance(weight, int) else 1,
    )
    return replace(rule, backends=(*rule.backends, backend)) if backend.weight > 0 else rule


def _with_filter(rule: RouteRule, written: Plain) -> RouteRule:
    kind = at(written, "type")
    if kind == "URLRewrite":
        rewrite = at(written, "urlRewrite")
        host = str(at(rewrite, "hostname") or rule.upstream_host)
        return replace(rule, rewrites=_rewrites(rule, at(rewrite, "path")), upstream_host=host)
    if kind == "RequestRedirect":
        redirect = at(written, "requestRedirect")
        return replace(rule, rewrites=_rewrites(rule, at(redirect, "path")), redirect=_redirect(redirect))
    if kind == "RequestHeaderModifier":
        return replace(rule, request_headers=_header_changes(at(written, "requestHeaderModifier")))
    if kind == "ResponseHeaderModifier":
        return replace(rule, response_headers=_header_changes(at(written, "responseHeaderModifier")))
    name = f"the filter {at(written, 'extensionRef', 'kind') or kind}"
    obstacle = f"sim does not know what {name} does" if kind == "ExtensionRef" else rule.obstacle
    return replace(rule, obstacle=obstacle, ignored=(*rule.ignored, name))


def _rewrites(rule: RouteRule, modifier: Plain) -> tuple[Rewrite, ...]:
    if (whole := at(modifier, "replaceFullPath")) is not None:
        return (Rewrite("", str(whole)),)
    if (prefix := at(modifier, "replacePrefixMatch")) is not None:
        return (Rewrite(f"{re.escape(rule.path.rstrip('/'))}(.*)", f"{str(prefix).rstrip('/')}$1"),)
    return ()


def _redirect(written: Plain) -> Redirect:
    status, host, port = at(written, "statusCode"), str(at(written, "hostname") or ""), at(written, "port")
    return Redirect(
        status=status if isinstance(status, int) else int(HTTPStatus.FOUND),
        scheme=str(at(written, "scheme") or ""),
        host=f"{host}:{port}" if host and port not in (None, 80, 443) else host,
    )


def _header_changes(written: Plain) -> HeaderChanges:
    def by_name(key: str) -> dict[str, str]:
        return {str(at(entry, "name")): str(at(entry, "value")) for entry in entries(at(written, key))}

    return HeaderChanges(replaced=by_name("set"), added=by_name("add"), removed=tuple(texts(at(written, "remove"))))
