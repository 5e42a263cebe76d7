"""Recognises pods in a service mesh. Its proxy completes every TCP handshake, whether or not the program listens."""

from __future__ import annotations

from sim.cluster.resources import Object

PROXIES = {
    "istio-proxy": "Istio",
    "linkerd-proxy": "Linkerd",
    "kuma-sidecar": "Kuma",
    "consul-dataplane": "Consul",
    "envoy-sidecar": "Consul",
}
"""The name of an injected container → its mesh."""
_AMBIENT = "ambient.istio.io/redirection"


def mesh_of(pod: Object) -> str:
    """The name of the pod's mesh; empty if it is in none."""
    if (pod["metadata"].get("annotations") or {}).get(_AMBIENT) == "enabled":
        return "Istio"
    containers = (*pod["spec"]["containers"], *pod["spec"].get("initContainers", ()))
    return next((PROXIES[container["name"]] for container in containers if container["name"] in PROXIES), "")


def accepts_everything(mesh: str) -> str:
    return f"the proxy of {mesh} accepts every connection, whether or not an application does"
