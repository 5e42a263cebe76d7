"""Services, EndpointSlices and policies as the API server returns them."""

from __future__ import annotations

from typing import Any

from sim.cluster.resources import Object

SUBNET = "10.200.0.0/24"
WEB_ADDRESS = "10.96.1.1"


def service(name: str = "web", **spec: Any) -> Object:
    ports = [{"name": "http", "port": 80, "protocol": "TCP", "targetPort": "serving"}]
    return {
        "kind": "Service",
        "metadata": {"namespace": "shop", "name": name, "uid": f"uid-of-{name}"},
        "spec": {"type": "ClusterIP", "clusterIP": WEB_ADDRESS, "ports": ports, **spec},
    }


def endpoint(host: int, *, ready: bool = True, serving: bool = True, terminating: bool = False, **more: str) -> Object:
    conditions = {"ready": ready, "serving": serving, "terminating": terminating}
    return {"addresses": [f"10.200.0.{host}"], "conditions": conditions, **more}


def endpoint_slice(*endpoints: Object, name: str = "web", port: int = 8080) -> Object:
    return {
        "metadata": {"namespace": "shop", "name": f"{name}-{port}", "labels": {"kubernetes.io/service-name": name}},
        "addressType": "IPv4",
        "ports": [{"name": "http", "port": port, "protocol": "TCP"}],
        "endpoints": list(endpoints) or None,
    }


def policy(**spec: Any) -> Object:
    return {"metadata": {"namespace": "shop", "name": "rules"}, "spec": {"policyTypes": ["Ingress"], **spec}}
