"""The ingress: Traefik's routes to the gateway, and cert-manager's certificate for each environment's host."""

from __future__ import annotations

from sim.cluster.builders import Object, kubernetes_object, recommended_labels
from sim.documented.render.kustomize.allowing import allow, peer, tcp
from sim.documented.servers.traefik.routing import TLS_OPTIONS, entrances, middlewares, routing_rule
from sim.servers.traefik.entry_points import SECURE
from sim.topology.model import Environment, Topology

SOLVER = "acme-http01-solver"
_SOLVER_LABELS = {"acme.cert-manager.io/http01-solver": "true"}
_SOLVER_PORT = 8089
_TRAEFIK = "traefik.io/v1alpha1"


def ingress_objects(topology: Topology) -> list[Object]:
    """Returns the objects of the ingress. Each overlay sets the host name."""
    ingress, gateway = topology.ingress, topology.gateway
    if ingress is None:
        return []
    labels = recommended_labels(topology.name, gateway.name, "ingress")
    found = [
        kubernetes_object("Middleware", _TRAEFIK, name, labels=labels, spec=spec)
        for name, spec in middlewares(ingress).items()
    ]
    for entry_point, through in entrances(ingress).items():
        rule: Object = {
            "match": routing_rule(ingress, f"{topology.name}.example.com"),
            "kind": "Rule",
            "services": [{"name": gateway.name, "port": gateway.http_port}],
            **({"middlewares": [{"name": name} for name in through]} if through else {}),
        }
        spec = {"entryPoints": [entry_point], "routes": [rule]}
        if entry_point == SECURE:
            spec["tls"] = {"secretName": _tls_secret(topology)}
        name = gateway.name if entry_point == SECURE else f"{gateway.name}-http"
        found.append(kubernetes_object("IngressRoute", _TRAEFIK, name, labels=labels, spec=spec))
    if ingress.tls_termination:
        found.append(kubernetes_object("TLSOption", _TRAEFIK, "default", labels=labels, spec=TLS_OPTIONS))
    return found


def certificate(topology: Topology, environment: Environment) -> list[Object]:
    if topology.ingress is None or not topology.ingress.tls_termination:
        return []
    spec = {
        "secretName": _tls_secret(topology),
        "dnsNames": [environment.ingress_host],
        "issuerRef": {"kind": "ClusterIssuer", "name": topology.ingress.certificate_issuer},
    }
    labels = recommended_labels(topology.name, topology.gateway.name, "ingress")
    return [kubernetes_object("Certificate", "cert-manager.io/v1", topology.gateway.name, labels=labels, spec=spec)]


def solver_policy(topology: Topology) -> list[Object]:
    """Returns the policy that admits the challenge.

    For an HTTP-01 challenge cert-manager starts a pod beside the Certificate, which deny-all would cut off.
    """
    if topology.ingress is None or not topology.ingress.tls_termination:
        return []
    rule = {"from": [peer({}, topology.ingress.namespace)], "ports": tcp(_SOLVER_PORT)}
    reason = "the certificate authority reaches cert-manager's solver through the ingress controller"
    return [allow(SOLVER, _SOLVER_LABELS, rule, reason=reason, part_of=SOLVER)]


def _tls_secret(topology: Topology) -> str:
    return f"{topology.gateway.name}-tls"
