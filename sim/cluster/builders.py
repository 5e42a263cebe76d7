"""Shared by all rendered Kubernetes objects: recommended labels, quantities, spread constraints, security contexts."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from sim.support.quantities import format_cpu, format_memory
from sim.topology.model import Spread
from sim.topology.plan.model import Limits
from sim.topology.plan.pod_labels import APP, NAME, PART

PART_OF = "app.kubernetes.io/part-of"
INSTANCE = "app.kubernetes.io/instance"
Object = dict[str, Any]
PROBE_TIMEOUT_S = 5
"""The default of 1 s is too short for a container that its CPU limit throttles."""


def recommended_labels(platform: str, name: str, component: str) -> dict[str, str]:
    return {NAME: name, PART: component, PART_OF: platform}


def kubernetes_object(
    kind: str,
    version: str,
    name: str,
    *,
    labels: Mapping[str, str] | None = None,
    namespace: str | None = None,
    **fields: Any,
) -> Object:
    """Returns an object with its metadata. ``namespace``: None for the main one, which each overlay names."""
    metadata: Object = {"name": name}
    if namespace is not None:
        metadata["namespace"] = namespace
    if labels:
        metadata["labels"] = dict(labels)
    return {"apiVersion": version, "kind": kind, "metadata": metadata, **fields}


def quantities(limits: Limits) -> dict[str, str]:
    found: dict[str, str] = {}
    if limits.memory_bytes is not None:
        found["memory"] = format_memory(limits.memory_bytes)
    if limits.cpu_cores is not None:
        found["cpu"] = format_cpu(limits.cpu_cores)
    return found


def resources(requests: Limits, limits: Limits) -> Object:
    both = {"requests": quantities(requests), "limits": quantities(limits)}
    return {key: value for key, value in both.items() if value}


def spread_constraints(spread: Spread, app: str) -> list[Object]:
    """Preferred, not required: pods must still be scheduled when a zone or a node is lost."""
    keys = [
        *(["topology.kubernetes.io/zone"] if spread.over_zones else []),
        *(["kubernetes.io/hostname"] if spread.prefer_different_nodes else []),
    ]
    return [
        {
            "maxSkew": 1,
            "topologyKey": key,
            "whenUnsatisfiable": "ScheduleAnyway",
            "labelSelector": {"matchLabels": {APP: app}},
            # Counted with the pods that it replaces, a rolling update can leave a zone empty.
            "matchLabelKeys": ["pod-template-hash"],
        }
        for key in keys
    ]


def startup_probe(port: str) -> Object:
    """Five minutes to open the port. Without it the liveness probe kills a server that starts slowly, each time."""
    return {"tcpSocket": {"port": port}, "periodSeconds": 10, "failureThreshold": 30}


def container_security(*, read_only_root: bool) -> Object:
    """The container's security context for the Pod Security Standard ``restricted``."""
    return {
        "allowPrivilegeEscalation": False,
        "readOnlyRootFilesystem": read_only_root,
        "capabilities": {"drop": ["ALL"]},
    }


def pod_security(user: int | None, group: int | None = None) -> Object:
    """The pod's security context for ``restricted``. ``user`` None keeps the image's user, which must not be root."""
    found: Object = {"runAsNonRoot": True, "seccompProfile": {"type": "RuntimeDefault"}}
    if user is not None:
        found |= {"runAsUser": user, "runAsGroup": group or user, "fsGroup": group or user}
    return found
