"""A stand-in for metrics-server: ``metrics.k8s.io``, for ``kubectl top`` and the HorizontalPodAutoscaler.

The API server authorizes each request before it passes it on.
"""

from __future__ import annotations

import base64
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from http import HTTPStatus

from sim.backends.kubernetes.api import KubernetesApi
from sim.backends.kubernetes.control_plane.certificates import METRICS_NAMESPACE, METRICS_SERVICE
from sim.backends.kubernetes.node.endpoint.exchange import HttpError
from sim.backends.kubernetes.node.endpoint.usage import Consumption, Round, UsageMeter
from sim.backends.kubernetes.resources import API_SERVICES, NODES, PODS, SERVICES, Object, Resource
from sim.errors import Refused
from sim.topology.plan.model import LOOPBACK

GROUP, VERSION = "metrics.k8s.io", "v1beta1"
_API_VERSION = f"{GROUP}/{VERSION}"
_KINDS = {PODS: "PodMetrics", NODES: "NodeMetrics"}
_ONLY_METADATA = {"Accept": "application/json;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1"}
_METADATA = ("name", "namespace", "labels", "creationTimestamp")
_NANO, _KIB = 1_000_000_000, 1024


def register_metrics_api(api: KubernetesApi, port: int) -> None:
    """Have the API server pass the group's requests on to this port of loopback."""
    service = {"name": METRICS_SERVICE, "namespace": METRICS_NAMESPACE}
    api.apply(SERVICES, {"metadata": service, "spec": {"type": "ExternalName", "externalName": LOOPBACK}})
    spec = {
        "group": GROUP,
        "version": VERSION,
        "groupPriorityMinimum": 100,
        "versionPriority": 100,
        "service": service | {"port": port},
        "caBundle": base64.b64encode(api.access.authority.read_bytes()).decode(),
    }
    api.apply(API_SERVICES, {"metadata": {"name": f"{VERSION}.{GROUP}"}, "spec": spec})


@dataclass(frozen=True, slots=True)
class MetricsApi:
    api: KubernetesApi
    meter: UsageMeter

    def answer(self, path: Sequence[str], selectors: Mapping[str, str]) -> Object:
        """``path`` is what follows the group and version. Raises HttpError."""
        match path:
            case []:
                return _discovery()
            case ["nodes"]:
                return self._listing(NODES, "", selectors)
            case ["nodes", name]:
                return self._one(NODES, "", name)
            case ["pods"]:
                return self._listing(PODS, "", selectors)
            case ["namespaces", namespace, "pods"]:
                return self._listing(PODS, namespace, selectors)
            case ["namespaces", namespace, "pods", name]:
                return self._one(PODS, namespace, name)
        raise HttpError(HTTPStatus.NOT_FOUND, "the server could not find the requested resource")

    def _one(self, resource: Resource, namespace: str, name: str) -> Object:
        items: list[Object] = self._listing(resource, namespace, {"fieldSelector": f"metadata.name={name}"})["items"]
        if not items:
            raise HttpError(HTTPStatus.NOT_FOUND, f'{_KINDS[resource].lower()}.{GROUP} "{name}" not found')
        return {"apiVersion": _API_VERSION, "kind": _KINDS[resource], **items[0]}

    def _listing(self, resource: Resource, namespace: str, selectors: Mapping[str, str]) -> Object:
        """The API server evaluates the selectors."""
        try:
            listed = self.api.request("GET", resource.path(namespace), parameters=selectors, headers=_ONLY_METADATA)
        except Refused as error:
            raise HttpError(HTTPStatus(int(error.code)), error.evidence) from error
        latest, metrics = self.meter.latest, pod_metrics if resource is PODS else node_metrics
        items = [found for item in listed.json()["items"] or () if (found := metrics(item["metadata"], latest))]
        return {"apiVersion": _API_VERSION, "kind": f"{_KINDS[resource]}List", "metadata": {}, "items": items}


def pod_metrics(metadata: Object, latest: Round) -> Object | None:
    pod = latest.pods.get(metadata["uid"])
    if pod is None:
        return None
    containers = [{"name": name, "usage": _total([used])} for name, used in pod.containers.items()]
    return _common(metadata, latest) | {"containers": containers}


def node_metrics(metadata: Object, latest: Round) -> Object:
    """The sum of its pods: the nodes share one machine, whose own usage belongs to none of them."""
    used = [one for pod in latest.pods.values() if pod.node == metadata["name"] for one in pod.containers.values()]
    return _common(metadata, latest) | {"usage": _total(used)}


def _common(metadata: Object, latest: Round) -> Object:
    return {
        "metadata": {key: metadata[key] for key in _METADATA if key in metadata},
        "timestamp": latest.ended_at.strftime("%Y-%m-%dT%H:%M:%SZ"),
        "window": f"{latest.window_s:.3f}s",
    }


def _total(parts: Sequence[Consumption]) -> dict[str, str]:
    return {
        "cpu": f"{round(sum(one.cpu_cores for one in parts) * _NANO)}n",
        "memory": f"{sum(one.memory_bytes for one in parts) // _KIB}Ki",
    }


def _discovery() -> Object:
    resources = [
        {"name": of.plural, "singularName": "", "namespaced": of is PODS, "kind": kind, "verbs": ["get", "list"]}
        for of, kind in _KINDS.items()
    ]
    return {"apiVersion": "v1", "kind": "APIResourceList", "groupVersion": _API_VERSION, "resources": resources}
