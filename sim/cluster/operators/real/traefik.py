"""Traefik, reading its custom resources and Ingresses from the API server."""

from __future__ import annotations

from sim.cluster.builders import kubernetes_object
from sim.cluster.operators.real.operator import ClusterPurpose, RealOperator, service_account
from sim.cluster.operators.real.traefik_kinds import definitions
from sim.cluster.operators.traefik import traefik_location, traefik_server
from sim.cluster.resources import Object
from sim.servers.traefik.entry_points import KIND

_GROUP, _NETWORKING = "traefik.io", "networking.k8s.io"
_WATCHED = {
    "": ["configmaps", "nodes", "secrets", "services"],
    "discovery.k8s.io": ["endpointslices"],
    _NETWORKING: ["ingressclasses", "ingresses"],
    _GROUP: ["*"],
}


def _objects(name: str = KIND, namespace: str = KIND, load_balancer: str = "") -> list[Object]:
    providers = [
        # A Service without a ready pod then answers 503 instead of 404.
        *(f"--providers.{provider}.allowEmptyServices=true" for provider in ("kubernetesCRD", "kubernetesIngress")),
        f"--providers.kubernetesIngress.ingressEndpoint.publishedService={namespace}/{name}",
    ]
    rules = [
        {"apiGroups": [of], "resources": kinds, "verbs": ["get", "list", "watch"]} for of, kinds in _WATCHED.items()
    ]
    rules.append({"apiGroups": [_NETWORKING], "resources": ["ingresses/status"], "verbs": ["update"]})
    ingress_class = kubernetes_object(
        "IngressClass", f"{_NETWORKING}/v1", KIND, spec={"controller": f"{_GROUP}/ingress-controller"}
    )
    return [
        *definitions(),
        kubernetes_object("ClusterRole", "rbac.authorization.k8s.io/v1", name, rules=rules),
        *service_account(name, namespace, cluster_role=name),
        ingress_class,
        *traefik_server(name, namespace, load_balancer, providers, {"serviceAccountName": name}),
    ]


def _on_platform(_: list[Object], platform: ClusterPurpose) -> list[Object]:
    return _objects(*traefik_location(platform.topology), platform.load_balancer)


OPERATOR = RealOperator(
    name=KIND,
    product="Traefik",
    groups=(_GROUP,),
    components=(KIND,),
    objects=lambda _: _objects(),
    on_platform=_on_platform,
)
