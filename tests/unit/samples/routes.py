"""Ingresses and HTTPRoutes that lead to port 80 of Services."""

from __future__ import annotations

from tests.unit.samples.verifications.verify_live_sample import made

NGINX = "nginx.ingress.kubernetes.io/"
GATEWAY_API = "gateway.networking.k8s.io/v1"


def ingress(host, services_by_path, annotations=None, *, name="site", path_type="Prefix", **spec):
    paths = [
        {"path": path, "pathType": path_type, "backend": {"service": {"name": service, "port": {"number": 80}}}}
        for path, service in services_by_path.items()
    ]
    body = made("Ingress", name, "networking.k8s.io/v1", spec={"rules": [{"host": host, "http": {"paths": paths}}]})
    body["metadata"]["annotations"] = annotations or {}
    body["spec"] |= spec
    return body


def http_route(host, *rules, name="site", parent=None):
    spec = {"parentRefs": [parent or {"name": "public"}], "hostnames": [host] if host else [], "rules": list(rules)}
    return made("HTTPRoute", name, GATEWAY_API, spec=spec)


def to(service, *matches, **fields):
    """A rule of an HTTPRoute."""
    return {"matches": list(matches), "backendRefs": [{"name": service, "port": 80}], **fields}
