"""Translates Traefik's custom resources into the file of its dynamic configuration."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass

from sim.cluster.operators.certificates import CERTIFICATE, KEY
from sim.cluster.operators.objects import backends, port_name, secret_values
from sim.cluster.resources import Object, name_of, namespace_of
from sim.errors import BadInput

Lookup = Callable[[str, str], Object | None]
"""An object by namespace and name."""
_DEFAULT_OPTIONS = "default"


@dataclass(frozen=True, slots=True)
class Routing:
    """What routes refer to."""

    middlewares: Sequence[Object]
    tls_options: Sequence[Object]
    slices: Sequence[Object]
    service: Lookup
    secret: Lookup


def dynamic_configuration(routes: Sequence[Object], routing: Routing) -> Object:
    """An IngressRoute with a problem is left out."""
    routers: Object = {}
    services: Object = {}
    certificates: dict[str, Object] = {}
    for route in sorted(routes, key=_qualified_name):
        if problem_of(route, routing):
            continue
        for number, rule in enumerate(route["spec"]["routes"]):
            name = f"{_qualified_name(route)}-{number}"
            routers[name] = {**_router(route, rule), "service": name}
            services[name] = {"loadBalancer": {"servers": _servers(route, rule, routing)}}
        if pair := _certificate(route, routing):
            certificates[pair["certFile"]] = pair
    # Traefik refuses a file in which one of these is empty.
    http = _without_empty(
        routers=routers,
        services=services,
        middlewares={
            _qualified_name(middleware): middleware["spec"]
            for middleware in sorted(routing.middlewares, key=_qualified_name)
        },
    )
    options = {_options_name(namespace_of(option), name_of(option)): option["spec"] for option in routing.tls_options}
    if sum(name_of(option) == _DEFAULT_OPTIONS for option in routing.tls_options) > 1:
        del options[_DEFAULT_OPTIONS]  # as Traefik does: a cluster has only one default
    return _without_empty(
        http=http, tls=_without_empty(certificates=list(certificates.values()), options=_without_empty(**options))
    )


def problem_of(route: Object, routing: Routing) -> str | None:
    """What the IngressRoute names and the cluster does not have, or Traefik does not allow."""
    known = {_qualified_name(middleware) for middleware in routing.middlewares}
    try:
        _certificate(route, routing)
        for rule in route["spec"]["routes"]:
            _require_own_namespace(route, rule)
            _servers(route, rule, routing)
            if missing := [name for name in _router(route, rule).get("middlewares", ()) if name not in known]:
                return f"There is no Middleware {missing[0]}."
    except BadInput as error:
        return error.what
    return None


def _require_own_namespace(route: Object, rule: Object) -> None:
    options = route["spec"].get("tls", {}).get("options", {})
    for named in (*rule.get("middlewares", ()), *rule.get("services", ()), options):
        if named.get("namespace") not in {None, "", namespace_of(route)}:
            raise BadInput(
                f"{named['namespace']}/{named['name']} is in another namespace, and allowCrossNamespace is off."
            )


def _router(route: Object, rule: Object) -> Object:
    spec = route["spec"]
    namespace = namespace_of(route)
    through = [
        f"{middleware.get('namespace', namespace)}-{middleware['name']}" for middleware in rule.get("middlewares", ())
    ]
    found = _without_empty(
        rule=rule["match"], entryPoints=spec.get("entryPoints"), middlewares=through, priority=rule.get("priority")
    )
    if "tls" in spec:
        named = spec["tls"].get("options")
        found["tls"] = {"options": _options_name(named.get("namespace", namespace), named["name"])} if named else {}
    return found


def _servers(route: Object, rule: Object, routing: Routing) -> list[Object]:
    """The ready pods themselves: Traefik does not use a Service's address."""
    namespace = namespace_of(route)
    found = []
    for target in rule.get("services", ()):
        service = routing.service(namespace, target["name"])
        port = port_name(service, target.get("port", 0)) if service else None
        if port is None:
            raise BadInput(f"There is no Service {target['name']} with the port {target.get('port')}.")
        pods = backends(routing.slices, namespace, target["name"], port)
        found += [{"url": f"{target.get('scheme', 'http')}://{pod}"} for pod in pods if pod.ready]
    return found


def _certificate(route: Object, routing: Routing) -> Object | None:
    name = route["spec"].get("tls", {}).get("secretName")
    if name is None:
        return None
    values = secret_values(routing.secret(namespace_of(route), name))
    if not {CERTIFICATE, KEY} <= set(values):
        raise BadInput(f"There is no Secret {name} with {CERTIFICATE} and {KEY}.")
    return {"certFile": values[CERTIFICATE], "keyFile": values[KEY]}  # Traefik takes the content in place of a path


def _qualified_name(found: Object) -> str:
    return f"{namespace_of(found)}-{name_of(found)}"


def _options_name(namespace: str, name: str) -> str:
    return name if name == _DEFAULT_OPTIONS else f"{namespace}-{name}"


def _without_empty(**fields: object) -> Object:
    return {key: value for key, value in fields.items() if value}
