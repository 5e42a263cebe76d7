"""The Prometheus Operator, which also serves its admission webhooks."""

from __future__ import annotations

from pathlib import Path

from sim.cluster.builders import kubernetes_object
from sim.cluster.operators.certificates import AUTHORITY, CERTIFICATE, issue, new_authority
from sim.cluster.operators.objects import CHECKSUM, checksum, secret
from sim.cluster.operators.real.operator import RealOperator, read_objects
from sim.cluster.resources import DEPLOYMENTS, SERVICES, Object, name_of, namespace_of

_NAME = "prometheus-operator"
_GROUP = "monitoring.coreos.com"


def _objects(folder: Path) -> list[Object]:
    """Returns its makers' bundle, which has no webhooks, moved out of ``default``, where NetworkPolicies may apply."""
    bundle = folder / "bundle.yaml"
    bundle.write_bytes(bundle.read_bytes().replace(b" - =\n", b' - "="\n'))  # PyYAML cannot load a bare "="
    upstream = read_objects(bundle)
    tls = secret(f"{_NAME}-tls", issue([f"{_NAME}.{_NAME}.svc"], new_authority()), namespace=_NAME)
    for found in upstream:
        if namespace_of(found):
            found["metadata"]["namespace"] = _NAME
        for subject in found.get("subjects", ()):
            subject["namespace"] = _NAME
        if found["kind"] == DEPLOYMENTS.kind:
            _adapt(found["spec"]["template"], tls)
        elif found["kind"] == SERVICES.kind:
            del found["spec"]["clusterIP"]  # the API server calls no headless Service
            found["spec"]["ports"][0]["port"] = 443
    return [
        *upstream,
        kubernetes_object("Namespace", "v1", _NAME),
        tls,
        _webhooks("MutatingWebhookConfiguration", "mutate", tls, "prometheusrules"),
        _webhooks("ValidatingWebhookConfiguration", "validate", tls, "prometheusrules", "alertmanagerconfigs"),
        # The operator fills it in. It is listed here so that it is removed with the operator.
        kubernetes_object("Service", "v1", "kubelet", namespace="kube-system", spec={"clusterIP": "None"}),
    ]


def _adapt(pod: Object, tls: Object) -> None:
    """Gives the pod TLS, and removes the limits for it and its sidecars, which are sized for an optimised build."""
    container = pod["spec"]["containers"][0]
    del container["resources"]["limits"]
    container["args"] += ["--web.enable-tls", "--config-reloader-cpu-limit=0", "--config-reloader-memory-limit=0"]
    container["volumeMounts"] = [{"name": "tls", "mountPath": "/etc/tls/private", "readOnly": True}]
    pod["spec"]["volumes"] = [{"name": "tls", "secret": {"secretName": name_of(tls)}}]
    pod["metadata"]["annotations"][CHECKSUM] = checksum(tls["data"][CERTIFICATE])


def _webhooks(kind: str, action: str, tls: Object, *plurals: str) -> Object:
    writes = {"apiGroups": [_GROUP], "apiVersions": ["*"], "operations": ["CREATE", "UPDATE"]}
    webhooks = [
        {
            "name": f"{action}-{plural}.{_GROUP}",
            "rules": [{**writes, "resources": [plural]}],
            "clientConfig": {
                "service": {"namespace": _NAME, "name": _NAME, "path": f"/admission-{plural}/{action}"},
                "caBundle": tls["data"][AUTHORITY],
            },
            "admissionReviewVersions": ["v1"],
            "sideEffects": "None",
        }
        for plural in plurals
    ]
    return kubernetes_object(kind, "admissionregistration.k8s.io/v1", _NAME, webhooks=webhooks)


OPERATOR = RealOperator(
    name=_NAME,
    product="the Prometheus Operator",
    groups=(_GROUP,),
    components=(_NAME, "prometheus-config-reloader"),
    objects=_objects,
    canary=kubernetes_object("PrometheusRule", f"{_GROUP}/v1", "sim-canary", spec={"groups": [{"name": "empty"}]}),
)
