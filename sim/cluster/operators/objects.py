"""Ordinary objects that several stand-in operators create or read."""

from __future__ import annotations

import hashlib
from base64 import b64decode, b64encode
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass
from functools import cache

from sim.cluster.builders import kubernetes_object
from sim.cluster.resources import Object, namespace_of
from sim.engine.images.lock import load_lock

CHECKSUM = "sim.local/configuration-checksum"
"""An annotation of a pod template, so that the pods are replaced when what they read at their start changes."""
_SERVICE_NAME = "kubernetes.io/service-name"


@dataclass(frozen=True, slots=True, order=True)
class PodBackend:
    """One port of one pod behind a Service."""

    address: str
    port: int
    pod: str
    ready: bool

    def __str__(self) -> str:
        return f"{self.address}:{self.port}"


def secret(name: str, values: Mapping[str, str], *, namespace: str | None = None, kind: str = "Opaque") -> Object:
    data = {key: b64encode(value.encode(errors="surrogateescape")).decode() for key, value in values.items()}
    return {**kubernetes_object("Secret", "v1", name, namespace=namespace, data=data), "type": kind}


def secret_values(found: Object | None) -> dict[str, str]:
    """Decodes a Secret's values. Empty for a Secret that does not exist."""
    data = (found or {}).get("data") or {}
    return {key: b64decode(value).decode(errors="surrogateescape") for key, value in data.items()}


def checksum(*texts: str) -> str:
    return hashlib.sha256("\0".join(texts).encode(errors="surrogateescape")).hexdigest()[:16]


@cache
def documented_image(component: str) -> str:
    return str(load_lock().components[component].image)


def data_claim(name: str, spec: Object) -> Object:
    """An entry of a StatefulSet's ``volumeClaimTemplates``."""
    return {"metadata": {"name": name}, "spec": {"accessModes": ["ReadWriteOnce"], **spec}}


def ready_replicas(workload: Object | None) -> int:
    return int((workload or {}).get("status", {}).get("readyReplicas", 0))


def port_name(service: Object, port: str | int) -> str | None:
    """The name of the Service's port that has this name or number, as its EndpointSlices have it."""
    named = (
        declared.get("name", "")
        for declared in service["spec"].get("ports", ())
        if port in (declared.get("name"), declared["port"])
    )
    return next(named, None)


def backends(slices: Iterable[Object], namespace: str, service: str, port: str | None) -> list[PodBackend]:
    """The pods behind the Service's port of that name, ready or not, without those that are terminating."""
    return sorted(
        found
        for endpoint_slice in slices
        if namespace_of(endpoint_slice) == namespace
        and endpoint_slice["metadata"].get("labels", {}).get(_SERVICE_NAME) == service
        for found in _backends_of(endpoint_slice, port)
    )


def _backends_of(endpoint_slice: Object, port: str | None) -> Iterator[PodBackend]:
    numbers = [declared["port"] for declared in endpoint_slice.get("ports") or () if declared.get("name", "") == port]
    for endpoint in endpoint_slice.get("endpoints") or ():
        conditions = endpoint.get("conditions", {})
        pod = endpoint.get("targetRef", {}).get("name", "")
        if not conditions.get("terminating"):
            for number in numbers:
                yield PodBackend(endpoint["addresses"][0], number, pod, conditions.get("ready", True))
