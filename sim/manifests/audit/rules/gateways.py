"""Finds routes of the Gateway API that no listener accepts, and references that no ReferenceGrant allows."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass

from sim.facts import Facts
from sim.manifests.audit.audited import Audited, Data, members
from sim.manifests.audit.model import AuditRule, Remark, Severity
from sim.manifests.read.manifest_set import FieldPath
from sim.manifests.read.values import entries, mapping, selector, texts
from sim.support.object_id import ObjectId
from sim.support.plain import at
from sim.support.wording import listed

_GROUP = "gateway.networking.k8s.io"
_ROUTES = ("HTTPRoute", "GRPCRoute", "TLSRoute", "TCPRoute", "UDPRoute")
_KINDS_OF_PROTOCOL: Mapping[str, Sequence[str]] = {
    "HTTP": ("HTTPRoute", "GRPCRoute"),
    "HTTPS": ("HTTPRoute", "GRPCRoute"),
    "TLS": ("TLSRoute", "TCPRoute"),
    "TCP": ("TCPRoute",),
    "UDP": ("UDPRoute",),
}
_HOSTNAME = re.compile(r"(?:\*\.)?[a-z0-9.-]+")
_NAME_LABEL = "kubernetes.io/metadata.name"


@dataclass(frozen=True, slots=True)
class _Refusal:
    """Why a Gateway does not accept a route. ``values``: the names in ``why``."""

    why: str
    fix: str
    values: tuple[str, ...] = ()
    is_certain: bool = True


def _of_gateway_api(audited: Audited, *kinds: str) -> Iterator[tuple[ObjectId, Data]]:
    """Istio and Linkerd have kinds of the same names."""
    return ((known, data) for known, data in audited.of(*kinds) if known.group == _GROUP)


def _gateways(audited: Audited) -> dict[tuple[str, str], ObjectId]:
    return {(known.created_in, known.name): known for known, _ in _of_gateway_api(audited, "Gateway")}


def _gateway_named_by(route: ObjectId, parent: Data) -> tuple[str, str] | None:
    """Its namespace and name. None for another kind of parent, such as a Service in a mesh."""
    if (parent.get("group", _GROUP), parent.get("kind", "Gateway")) != (_GROUP, "Gateway"):
        return None
    return str(parent.get("namespace") or route.created_in), str(parent.get("name"))


def _not_accepted(audited: Audited) -> Iterator[Remark]:
    gateways = _gateways(audited)
    for route, data in _of_gateway_api(audited, *_ROUTES):
        parents = list(members(data, (), "spec", "parentRefs"))
        refusals: list[tuple[FieldPath, str, _Refusal]] = []
        for path, parent in parents:
            if (named := _gateway_named_by(route, parent)) is None:
                continue
            if named in gateways:
                refusal = _refusal(audited, route, parent, gateways[named])
            else:
                refusal = _in_another_namespace(audited, parent, named[1])
            if refusal:
                refusals.append((path, f"Gateway {named[1]}", refusal))
        serves_nothing = len(refusals) == len(parents) and all(refusal.is_certain for _, _, refusal in refusals)
        for path, gateway, refusal in refusals:
            facts = Facts(referenced=gateway, values=refusal.values)
            message = f"{gateway} {refusal.why}"
            yield Remark(route, message, path, doubtful=not serves_nothing, facts=facts, fix=refusal.fix)


def _in_another_namespace(audited: Audited, parent: Data, name: str) -> _Refusal | None:
    """A Gateway that is absent is usually the platform team's, unless these manifests have one of that name."""
    for other in audited.named("Gateway", name).values():
        if other.group == _GROUP and other.namespace and not parent.get("namespace"):
            why = f"is in namespace {other.namespace}, but parentRefs looks for it in the route's"
            fix = f"Add namespace: {other.namespace} to the entry of parentRefs."
            return _Refusal(why, fix, (other.namespace,), is_certain=False)
    return None


def _refusal(audited: Audited, route: ObjectId, parent: Data, gateway: ObjectId) -> _Refusal | None:
    """Narrows the listeners down as a controller does, and names the condition that leaves none."""
    listeners = [mapping(listener) for listener in entries(at(audited.objects[gateway], "spec", "listeners"))]
    for field, of_listener in (("sectionName", "name"), ("port", "port")):
        if wanted := parent.get(field):
            present = [str(listener.get(of_listener)) for listener in listeners]
            listeners = [listener for listener in listeners if str(listener.get(of_listener)) == str(wanted)]
            if not listeners:
                why = f"has no listener with the {of_listener} {wanted}, only {listed(present) or 'none'}"
                return _Refusal(why, f"Set {field} to a listener's {of_listener}, or omit it.", (field, str(wanted)))
    listeners = [listener for listener in listeners if _takes_kind(listener, route.kind)]
    if not listeners:
        fix = "Attach it to a listener whose protocol and allowedRoutes.kinds suit this kind of route."
        return _Refusal(f"has no listener there that takes a {route.kind}", fix, (route.kind,))
    listeners = [listener for listener in listeners if _may_take_namespace(audited, listener, route, gateway)]
    if not listeners:
        fix = "Set the listener's allowedRoutes.namespaces to All, or to a Selector that the route's namespace matches."
        # An object without a namespace gets one only when it is applied.
        is_certain = bool(route.namespace and gateway.namespace)
        return _Refusal(f"allows no routes from namespace {route.created_in}", fix, (route.created_in,), is_certain)
    hostnames = texts(at(audited.objects[route], "spec", "hostnames"))
    if hostnames and not any(_may_serve(listener, hostname) for listener in listeners for hostname in hostnames):
        served = [str(listener.get("hostname")) for listener in listeners]
        fix = "Use a hostname that a listener matches, or add a listener for it. *.example.org excludes example.org."
        return _Refusal(f"listens for {listed(served)}, not for {listed(hostnames)}", fix, tuple(hostnames))
    return None


def _takes_kind(listener: Data, kind: str) -> bool:
    allowed = [str(at(entry, "kind")) for entry in entries(at(listener, "allowedRoutes", "kinds"))]
    if allowed and kind not in allowed:
        return False
    if kind == "TLSRoute" and at(listener, "tls", "mode") == "Passthrough":
        return True
    return kind in _KINDS_OF_PROTOCOL.get(str(listener.get("protocol")), _ROUTES)


def _may_take_namespace(audited: Audited, listener: Data, route: ObjectId, gateway: ObjectId) -> bool:
    namespace, allowed = route.created_in, mapping(at(listener, "allowedRoutes", "namespaces"))
    if allowed.get("from") != "Selector":
        return allowed.get("from") not in (None, "Same") or namespace == gateway.created_in
    wanted = selector(allowed.get("selector"))
    if declared := audited.namespaces.get(namespace):
        return wanted.matches(declared.labels)
    # Of a namespace that is created elsewhere, only the label with its name is known.
    keys = {*(key for key, _ in wanted.match_labels), *(expression.key for expression in wanted.match_expressions)}
    return keys != {_NAME_LABEL} or wanted.matches({_NAME_LABEL: namespace})


def _may_serve(listener: Data, hostname: str) -> bool:
    """A wildcard stands for one label or several, on either side."""
    own = str(listener.get("hostname") or "")
    if not (_HOSTNAME.fullmatch(own) and _HOSTNAME.fullmatch(hostname)):  # it has none, or one is a placeholder
        return True
    pairs = (own, hostname), (hostname, own)
    return own == hostname or any(outer.startswith("*") and inner.endswith(outer[1:]) for outer, inner in pairs)


def _references(known: ObjectId, data: Data) -> Iterator[tuple[FieldPath, Data, str]]:
    """Yields those that need a grant to leave their namespace, each with its default kind."""
    if known.kind == "Gateway":
        for where, listener in members(data, (), "spec", "listeners"):
            yield from ((path, entry, "Secret") for path, entry in members(listener, where, "tls", "certificateRefs"))
        return
    for where, rule in members(data, (), "spec", "rules"):
        yield from ((path, entry, "Service") for path, entry in members(rule, where, "backendRefs"))
        for path, entry in members(rule, where, "filters"):
            yield (*path, "requestMirror"), mapping(at(entry, "requestMirror", "backendRef")), "Service"


def _is_granted(grants: Sequence[Data], source: ObjectId, kind: str, name: str) -> bool:
    for grant in grants:
        sources = [(at(entry, "kind"), at(entry, "namespace")) for entry in entries(at(grant, "spec", "from"))]
        targets = [(at(entry, "kind"), at(entry, "name") or name) for entry in entries(at(grant, "spec", "to"))]
        if (source.kind, source.created_in) in sources and (kind, name) in targets:
            return True
    return False


def _not_granted(audited: Audited) -> Iterator[Remark]:
    gateways = _gateways(audited)
    grants: dict[str, list[Data]] = {}
    for known, data in _of_gateway_api(audited, "ReferenceGrant"):
        grants.setdefault(known.namespace, []).append(data)
    beyond = audited.found.beyond
    has_unread = bool(beyond.anything or beyond.charts or beyond.names or beyond.without_pods)
    for known, data in _of_gateway_api(audited, "Gateway", *_ROUTES):
        parents = [_gateway_named_by(known, parent) for _, parent in members(data, (), "spec", "parentRefs")]
        if known.kind != "Gateway" and not any(parents):
            continue  # a mesh needs no grant
        has_gateway = known.kind == "Gateway" or any(parent in gateways for parent in parents)
        for path, reference, default_kind in _references(known, data):
            namespace = str(reference.get("namespace") or known.created_in)
            kind, name = str(reference.get("kind") or default_kind), str(reference.get("name"))
            # The grant belongs with what it opens. If that is elsewhere, the grant may be there too.
            if namespace == known.created_in or namespace not in audited.named(kind, name):
                continue
            if not _is_granted([*grants.get(namespace, ()), *grants.get("", ())], known, kind, name):
                yield Remark(
                    known,
                    f"no ReferenceGrant in namespace {namespace} lets it use {kind} {name}",
                    path,
                    doubtful=has_unread or not has_gateway or not known.namespace,
                    facts=Facts(referenced=f"{kind} {name}", values=(namespace,)),
                )


RULES = (
    AuditRule(
        "route-not-accepted",
        Severity.ERROR,
        "A Gateway does not accept a route",
        finds="No listener of a Gateway in the manifests matches a route's `sectionName`, `port`, kind, namespace and "
        "`hostnames`. It is a warning if another parent may accept the route, or a namespace is not written out.",
        reason="Every object is valid and the apply succeeds, but no request reaches the route's backends.",
        fix="Match the route's parentRefs and hostnames to a listener, and allow its namespace in allowedRoutes.",
        check=_not_accepted,
    ),
    AuditRule(
        "reference-grant-missing",
        Severity.ERROR,
        "A reference to another namespace has no ReferenceGrant",
        finds="A route's backend or a Gateway's certificate is in another namespace of the manifests, and no "
        "ReferenceGrant there allows it. It is a warning if the Gateway or other parts are deployed from elsewhere.",
        reason="The controller reports RefNotPermitted. Requests for that backend fail, and a listener without its "
        "certificate does not open.",
        fix="Add a ReferenceGrant to the namespace of the Service or Secret, from this object's kind and namespace.",
        check=_not_granted,
    ),
)
