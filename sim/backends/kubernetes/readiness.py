"""Conditions of a ready cluster. Each returns what is still missing, or None."""

from __future__ import annotations

from collections.abc import Iterable

from sim.backends.kubernetes.api import KubernetesApi
from sim.backends.kubernetes.operators.kinds import DEFINITIONS
from sim.backends.kubernetes.power import is_off
from sim.backends.kubernetes.resources import API_SERVICES, NODES, Object, Resource, name_of
from sim.errors import Refused, Unreachable

_SERVICE_ACCOUNTS = Resource("v1", "serviceaccounts", "ServiceAccount")
_NOT_READY_TAINT = "node.kubernetes.io/not-ready"


def api_unready(api: KubernetesApi) -> str | None:
    try:
        api.request("GET", "/readyz")
    except Refused as error:
        failed = [line for line in error.evidence.splitlines() if line.startswith("[-]")]
        return f"the API server is not ready: {', '.join(failed) or error.code}"
    except Unreachable as error:
        return error.what
    return None


def cluster_unready(api: KubernetesApi, nodes: Iterable[str]) -> str | None:
    """None once a pod can be created and scheduled, and custom resources and metrics are served."""
    if api.get(_SERVICE_ACCOUNTS, "default", "default") is None:
        return "the controller manager has not created the default ServiceAccount"
    found = {name_of(node): node for node in api.items(NODES)}
    waiting = [name for name in nodes if name not in found or not (_usable(found[name]) or is_off(found[name]))]
    if waiting:
        return f"not Ready: {', '.join(waiting)}"
    for resource, condition in ((DEFINITIONS, "Established"), (API_SERVICES, "Available")):
        if waiting := [name_of(one) for one in api.items(resource) if not has_condition(one, condition)]:
            return f"not {condition}: {', '.join(waiting)}"
    return None


def has_condition(found: Object, kind: str) -> bool:
    conditions = found.get("status", {}).get("conditions") or ()
    return any(one["type"] == kind and one["status"] == "True" for one in conditions)


def _usable(node: Object) -> bool:
    taints = {taint["key"] for taint in node["spec"].get("taints", ())}
    return has_condition(node, "Ready") and _NOT_READY_TAINT not in taints
