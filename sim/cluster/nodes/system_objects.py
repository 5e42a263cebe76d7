"""What a cluster has before anybody uses it: DNS, the metrics API, RBAC for the nodes, storage and admission. Pure."""

from __future__ import annotations

import base64

from sim.cluster.cluster import DNS_ADDRESS, Cluster
from sim.cluster.control_plane.certificates import DNS_USER, METRICS_NAMESPACE, METRICS_SERVER, POLICIES_USER
from sim.cluster.control_plane.programs import METRICS_PORT, address_of
from sim.cluster.nodes.admission import admission_policies
from sim.cluster.resources import Object
from sim.topology.plan.cluster import DNS_POD

DRIVER = "volumes.sim.local"
DNS_SERVICE = "kube-dns"
METRICS_API = "v1beta1.metrics.k8s.io"
_RBAC = "rbac.authorization.k8s.io"


def system_objects(cluster: Cluster, authority_pem: bytes) -> list[Object]:
    dns = {
        "clusterIP": DNS_ADDRESS,
        "selector": dict(DNS_POD.labels),
        "internalTrafficPolicy": "Local",
        "ports": [{"name": name, "port": 53, "protocol": kind} for name, kind in (("dns", "UDP"), ("dns-tcp", "TCP"))],
    }
    return [
        *_reader(POLICIES_USER, ["", "networking.k8s.io"], ["pods", "namespaces", "nodes", "networkpolicies"]),
        *_reader(DNS_USER, ["", "discovery.k8s.io"], ["services", "namespaces", "pods", "endpoints", "endpointslices"]),
        _object("v1", "Service", DNS_SERVICE, DNS_POD.namespace, spec=dns),
        _object("storage.k8s.io/v1", "CSIDriver", DRIVER, spec={"attachRequired": False, "fsGroupPolicy": "File"}),
        *(_metrics_api(cluster, authority_pem) if cluster.has_metrics else ()),
        *admission_policies(),
    ]


def _metrics_api(cluster: Cluster, authority_pem: bytes) -> list[Object]:
    """metrics-server runs beside the control plane: while its API is away, no namespace can be deleted."""
    version, _, group = METRICS_API.partition(".")
    endpoints = _object(
        "discovery.k8s.io/v1",
        "EndpointSlice",
        METRICS_SERVER,
        METRICS_NAMESPACE,
        addressType="IPv4",
        endpoints=[{"addresses": [address_of(METRICS_SERVER, cluster)], "conditions": {"ready": True}}],
        ports=[{"name": "https", "port": METRICS_PORT}],
    )
    endpoints["metadata"]["labels"] = {"kubernetes.io/service-name": METRICS_SERVER}
    served = {
        "group": group,
        "version": version,
        "groupPriorityMinimum": 100,
        "versionPriority": 100,
        "service": {"namespace": METRICS_NAMESPACE, "name": METRICS_SERVER, "port": 443},
        "caBundle": base64.b64encode(authority_pem).decode(),
    }
    return [
        _object("v1", "Service", METRICS_SERVER, METRICS_NAMESPACE, spec={"ports": [{"name": "https", "port": 443}]}),
        endpoints,
        _object("apiregistration.k8s.io/v1", "APIService", METRICS_API, spec=served),
    ]


def _reader(user: str, groups: list[str], resources: list[str]) -> list[Object]:
    rules = [{"apiGroups": groups, "resources": resources, "verbs": ["get", "list", "watch"]}]
    role, subject = {"apiGroup": _RBAC, "kind": "ClusterRole", "name": user}, {"kind": "User", "name": user}
    return [
        _object(f"{_RBAC}/v1", "ClusterRole", user, rules=rules),
        _object(f"{_RBAC}/v1", "ClusterRoleBinding", user, roleRef=role, subjects=[subject]),
    ]


def _object(version: str, kind: str, name: str, namespace: str = "", **fields: object) -> Object:
    metadata = {"name": name, **({"namespace": namespace} if namespace else {})}
    return {"apiVersion": version, "kind": kind, "metadata": metadata, **fields}
