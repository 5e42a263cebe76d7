"""sim's own CustomResourceDefinitions for all kinds that Traefik 3.7 watches: its packages have only the program.

The API server rejects an unknown field, except below one that is ``_OPEN``. It checks types, but no patterns or ranges.
"""

from __future__ import annotations

from sim.cluster.operators.kinds import DEFINITIONS, INGRESS_ROUTES, bare_definition
from sim.cluster.resources import Object, Resource

_TEXT: Object = {"type": "string"}
_FLAG: Object = {"type": "boolean"}
_NUMBER: Object = {"type": "integer"}
_NUMBER_OR_TEXT: Object = {"x-kubernetes-int-or-string": True}
_OPEN: Object = {"type": "object", "x-kubernetes-preserve-unknown-fields": True}


def _list(items: Object) -> Object:
    return {"type": "array", "items": items}


def _object_schema(*required: str, **fields: Object) -> Object:
    return {"type": "object", "properties": fields, **({"required": list(required)} if required else {})}


def _each(names: str, schema: Object) -> dict[str, Object]:
    return dict.fromkeys(names.split(), schema)


def _routes(route: Object, **more: Object) -> Object:
    return _object_schema("routes", routes=_list(route), entryPoints=_list(_TEXT), ingressClassName=_TEXT, **more)


_REFERENCE = _object_schema("name", name=_TEXT, namespace=_TEXT)
_SERVICE = _object_schema(
    "name",
    port=_NUMBER_OR_TEXT,
    weight=_NUMBER,
    middlewares=_list(_REFERENCE),
    **_each("name namespace kind scheme strategy serversTransport", _TEXT),
    **_each("passHostHeader nativeLB nodePortLB", _FLAG),
    **_each("sticky responseForwarding healthCheck passiveHealthCheck", _OPEN),
)
_RULE = {"match": _TEXT, "syntax": _TEXT, "priority": _NUMBER, "middlewares": _list(_REFERENCE)}
_TLS = {"secretName": _TEXT, "certResolver": _TEXT, "options": _REFERENCE, "store": _REFERENCE, "domains": _list(_OPEN)}
_SPECS = {
    "IngressRoute": _routes(
        _object_schema(
            "match", **_RULE, kind={**_TEXT, "enum": ["Rule"]}, services=_list(_SERVICE), observability=_OPEN
        ),
        tls=_object_schema(**_TLS),
        parentRefs=_list(_REFERENCE),
    ),
    "IngressRouteTCP": _routes(
        _object_schema("match", **_RULE, services=_list(_OPEN)), tls=_object_schema(**_TLS, passthrough=_FLAG)
    ),
    "IngressRouteUDP": _routes(_object_schema(services=_list(_OPEN))),
    "Middleware": _object_schema(
        chain=_object_schema(middlewares=_list(_REFERENCE)),
        redirectScheme=_object_schema(scheme=_TEXT, port=_TEXT, permanent=_FLAG),
        rateLimit=_object_schema(
            average=_NUMBER, burst=_NUMBER, period=_NUMBER_OR_TEXT, sourceCriterion=_OPEN, redis=_OPEN
        ),
        circuitBreaker=_object_schema(
            expression=_TEXT,
            responseCode=_NUMBER,
            **_each("checkPeriod fallbackDuration recoveryDuration", _NUMBER_OR_TEXT),
        ),
        **_each(
            "addPrefix basicAuth buffering compress contentType digestAuth encodedCharacters errors forwardAuth"
            " grpcWeb headers inFlightReq ipAllowList ipWhiteList passTLSClientCert plugin redirectRegex replacePath"
            " replacePathRegex retry stripPrefix stripPrefixRegex",
            _OPEN,
        ),
    ),
    "MiddlewareTCP": _object_schema(**_each("inFlightConn ipAllowList ipWhiteList", _OPEN)),
    "ServersTransport": _object_schema(
        rootCAs=_list(_OPEN),
        maxIdleConnsPerHost=_NUMBER,
        **_each("serverName minVersion maxVersion peerCertURI", _TEXT),
        **_each("rootCAsSecrets certificatesSecrets cipherSuites", _list(_TEXT)),
        **_each("insecureSkipVerify disableHTTP2", _FLAG),
        **_each("forwardingTimeouts spiffe", _OPEN),
    ),
    "ServersTransportTCP": _object_schema(
        proxyProtocol=_OPEN, tls=_OPEN, **_each("dialTimeout dialKeepAlive terminationDelay", _NUMBER_OR_TEXT)
    ),
    "TLSOption": _object_schema(
        clientAuth=_object_schema(secretNames=_list(_TEXT), clientAuthType=_TEXT),
        **_each("minVersion maxVersion", _TEXT),
        **_each("cipherSuites curvePreferences alpnProtocols", _list(_TEXT)),
        **_each("sniStrict disableSessionTickets preferServerCipherSuites", _FLAG),
    ),
    "TLSStore": _object_schema(defaultCertificate=_OPEN, defaultGeneratedCert=_OPEN, certificates=_list(_OPEN)),
    "TraefikService": _object_schema(**_each("weighted mirroring highestRandomWeight failover", _OPEN)),
}


def definitions() -> list[Object]:
    return [
        {"apiVersion": DEFINITIONS.api_version, "kind": DEFINITIONS.kind}
        | bare_definition(
            Resource(INGRESS_ROUTES.api_version, f"{kind.lower()}s", kind),
            _object_schema("spec", spec=spec) | {"description": "Written for sim; Traefik's own schema checks more."},
        )
        for kind, spec in _SPECS.items()
    ]
