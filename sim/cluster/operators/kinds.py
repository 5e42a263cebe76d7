"""The custom kinds of the rendered tree, and stand-ins for their CustomResourceDefinitions.

The schemas are our own. They give the types of the fields that the stand-ins act on, and let all others pass.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass

from sim.cluster.resources import Object, Resource

STAND_IN = "sim.local/stand-in"
"""An annotation: the product that sim replaces in making this object."""
REFRESHED = "sim.local/refreshed"
"""An annotation of a pod: when it changes, the kubelet updates the pod's mounted files at once."""

DEFINITIONS = Resource("apiextensions.k8s.io/v1", "customresourcedefinitions", "CustomResourceDefinition")
EXTERNAL_SECRETS = Resource("external-secrets.io/v1", "externalsecrets", "ExternalSecret")
RABBITMQ_CLUSTERS = Resource("rabbitmq.com/v1beta1", "rabbitmqclusters", "RabbitmqCluster")
CERTIFICATES = Resource("cert-manager.io/v1", "certificates", "Certificate")
INGRESS_ROUTES = Resource("traefik.io/v1alpha1", "ingressroutes", "IngressRoute")
MIDDLEWARES = Resource("traefik.io/v1alpha1", "middlewares", "Middleware")
TLS_OPTIONS = Resource("traefik.io/v1alpha1", "tlsoptions", "TLSOption")
ALERTMANAGERS = Resource("monitoring.coreos.com/v1", "alertmanagers", "Alertmanager")
PROBES = Resource("monitoring.coreos.com/v1", "probes", "Probe")
PROMETHEUSES = Resource("monitoring.coreos.com/v1", "prometheuses", "Prometheus")
PROMETHEUS_RULES = Resource("monitoring.coreos.com/v1", "prometheusrules", "PrometheusRule")
SERVICE_MONITORS = Resource("monitoring.coreos.com/v1", "servicemonitors", "ServiceMonitor")

_TEXT: Object = {"type": "string"}
_FLAG: Object = {"type": "boolean"}
_REPLICAS: Object = {"type": "integer", "minimum": 0, "default": 1}
_PORT: Object = {"x-kubernetes-int-or-string": True}


def _list(items: Object) -> Object:
    return {"type": "array", "items": items}


def _object(*required: str, **fields: Object) -> Object:
    return {
        "type": "object",
        "x-kubernetes-preserve-unknown-fields": True,
        **({"properties": fields} if fields else {}),
        **({"required": list(required)} if required else {}),
    }


_ANY = _object()
_NAMED = _object("name", name=_TEXT, namespace=_TEXT)
_TEXTS: Object = {"type": "object", "additionalProperties": _TEXT}
_SERVER = {
    "image": _TEXT,
    "version": _TEXT,
    "replicas": _REPLICAS,
    "retention": _TEXT,
    "storage": _ANY,
    "resources": _ANY,
    "securityContext": _ANY,
    "serviceAccountName": _TEXT,
}


@dataclass(frozen=True, slots=True)
class CustomKind:
    """The definition of a custom resource. ``product`` is what defines the kind in a real cluster."""

    product: str
    spec: Object


_PROMETHEUS_OPERATOR = "the Prometheus Operator"
_TRAEFIK = "Traefik's provider for custom resources"
CUSTOM_KINDS: Mapping[Resource, CustomKind] = {
    EXTERNAL_SECRETS: CustomKind(
        "the External Secrets Operator",
        _object(
            refreshInterval=_TEXT,
            secretStoreRef=_NAMED,
            target=_object(
                name=_TEXT,
                template=_object(type=_TEXT, data=_TEXTS, mergePolicy={**_TEXT, "enum": ["Replace", "Merge"]}),
            ),
            data=_list(
                _object("secretKey", "remoteRef", secretKey=_TEXT, remoteRef=_object("key", key=_TEXT, property=_TEXT))
            ),
        ),
    ),
    RABBITMQ_CLUSTERS: CustomKind(
        "the RabbitMQ Cluster Operator",
        _object(
            image=_TEXT,
            replicas=_REPLICAS,
            persistence=_object(storage=_TEXT),
            resources=_ANY,
            affinity=_ANY,
            rabbitmq=_object(additionalConfig=_TEXT, additionalPlugins=_list(_TEXT)),
            override=_ANY,
            secretBackend=_object(externalSecret=_NAMED),
            terminationGracePeriodSeconds={"type": "integer", "minimum": 0},
        ),
    ),
    CERTIFICATES: CustomKind(
        "cert-manager",
        _object(
            "secretName",
            "issuerRef",
            secretName=_TEXT,
            dnsNames=_list(_TEXT),
            issuerRef=_NAMED,
            duration=_TEXT,
            renewBefore=_TEXT,
        ),
    ),
    INGRESS_ROUTES: CustomKind(
        _TRAEFIK,
        _object(
            "routes",
            entryPoints=_list(_TEXT),
            routes=_list(
                _object(
                    "match",
                    match=_TEXT,
                    kind={**_TEXT, "enum": ["Rule"]},
                    priority={"type": "integer"},
                    middlewares=_list(_NAMED),
                    services=_list(_object("name", name=_TEXT, port=_PORT)),
                )
            ),
            tls=_object(secretName=_TEXT, options=_NAMED),
        ),
    ),
    MIDDLEWARES: CustomKind(_TRAEFIK, _ANY),
    TLS_OPTIONS: CustomKind(_TRAEFIK, _object(sniStrict=_FLAG, minVersion=_TEXT)),
    PROMETHEUSES: CustomKind(
        _PROMETHEUS_OPERATOR,
        _object(
            **_SERVER,
            serviceMonitorSelector=_ANY,
            probeSelector=_ANY,
            ruleSelector=_ANY,
            alerting=_object(alertmanagers=_list(_object("name", "port", name=_TEXT, namespace=_TEXT, port=_PORT))),
        ),
    ),
    ALERTMANAGERS: CustomKind(
        _PROMETHEUS_OPERATOR, _object(**_SERVER, configSecret=_TEXT, automountServiceAccountToken=_FLAG)
    ),
    SERVICE_MONITORS: CustomKind(
        _PROMETHEUS_OPERATOR,
        _object(
            "selector",
            "endpoints",
            selector=_ANY,
            namespaceSelector=_object(any=_FLAG, matchNames=_list(_TEXT)),
            endpoints=_list(_object(port=_TEXT, path=_TEXT, scheme=_TEXT, interval=_TEXT, honorLabels=_FLAG)),
        ),
    ),
    PROBES: CustomKind(
        _PROMETHEUS_OPERATOR,
        _object(
            "prober",
            jobName=_TEXT,
            interval=_TEXT,
            prober=_object("url", url=_TEXT, path=_TEXT),
            targets=_object(staticConfig=_object(static=_list(_TEXT))),
        ),
    ),
    PROMETHEUS_RULES: CustomKind(
        _PROMETHEUS_OPERATOR, _object(groups=_list(_object("name", name=_TEXT, rules=_list(_object("expr")))))
    ),
}


def definition_name(resource: Resource) -> str:
    return f"{resource.plural}.{resource.api_version.partition('/')[0]}"


def is_defined_by_sim(defined: Object | None) -> bool:
    """Whether nobody but sim has written this definition's schema. A real operator's installation does."""
    writers = defined["metadata"].get("managedFields", ()) if defined else ()
    return all(writer["manager"] == "sim" for writer in writers if "f:versions" in writer["fieldsV1"].get("f:spec", {}))


def definition(resource: Resource, kind: CustomKind) -> Object:
    """The CustomResourceDefinition. ``kubectl get`` shows the condition Ready and its message."""
    columns = [
        {"name": name, "type": "string", "jsonPath": f'.status.conditions[?(@.type=="Ready")].{field}'}
        for name, field in (("Ready", "status"), ("Message", "message"))
    ]
    schema = {
        "type": "object",
        "description": f"A stand-in, written for sim, for the schema of {kind.product}.",
        "required": ["spec"],
        "properties": {"spec": kind.spec, "status": _ANY},
    }
    found = bare_definition(resource, schema, subresources={"status": {}}, additionalPrinterColumns=columns)
    found["metadata"]["annotations"] = {STAND_IN: kind.product}
    return found


def bare_definition(resource: Resource, schema: Object, **of_version: object) -> Object:
    group, _, version = resource.api_version.partition("/")
    return {
        "metadata": {"name": definition_name(resource)},
        "spec": {
            "group": group,
            "scope": "Namespaced",
            "names": {"kind": resource.kind, "plural": resource.plural, "singular": resource.kind.lower()},
            "versions": [
                {"name": version, "served": True, "storage": True, "schema": {"openAPIV3Schema": schema}, **of_version}
            ],
        },
    }


def ignored_fields(resource: Resource, found: Object) -> list[str]:
    """The fields of the object's ``spec`` that no stand-in acts on."""
    known = CUSTOM_KINDS[resource].spec.get("properties")
    return sorted(set(found["spec"]) - set(known)) if known else []
