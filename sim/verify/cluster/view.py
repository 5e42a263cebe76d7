"""What the cluster has made of the user's workloads and Services, kept up to date by watches."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import dataclass
from functools import cache as cache_of

from sim.cluster.cache import Cache
from sim.cluster.inspection.pod_status import is_ready
from sim.cluster.inspection.readiness import has_condition
from sim.cluster.resources import (
    DAEMON_SETS,
    DEPLOYMENTS,
    ENDPOINT_SLICES,
    EVENTS,
    JOBS,
    PODS,
    SERVICES,
    STATEFUL_SETS,
    Object,
    Resource,
    name_of,
    namespace_of,
    uid_of,
)
from sim.errors import RigError
from sim.manifests.discover.model import Service, ServicePort, Workload
from sim.servers.stores import OPERANDS
from sim.support.object_id import ObjectId

CONTROLLERS = {resource.kind: resource for resource in (DEPLOYMENTS, STATEFUL_SETS, DAEMON_SETS, JOBS)}
_CACHE_SYNC_TIMEOUT_S = 60.0
_SCALE_UP = frozenset({"TriggeredScaleUp", "Nominated"})


@dataclass(frozen=True, slots=True, order=True)
class ServiceBackend:
    """Where a connection to a Service goes."""

    pod: str
    address: str
    port: int


def controller_of(workload: Workload) -> tuple[str, str]:
    """Kind and name of what owns its pods."""
    if operand := OPERANDS.get(workload.id.kind):
        return "StatefulSet", workload.name + operand.stateful_set_suffix
    return workload.id.kind, workload.name


class WorkloadView:
    """The workloads' controllers, pods, endpoints and events, read from a cache."""

    def __init__(self, cache: Cache) -> None:
        self._cache = cache
        self.done_jobs: set[ObjectId] = set()
        """Those that have succeeded in an earlier run. They may have deleted themselves."""
        self._by_owner = cache_of(self._group_pods)
        cache.store(PODS).on_change(self._forget_pods)

    def wait_until_synced(self) -> None:
        resources = (PODS, SERVICES, ENDPOINT_SLICES, EVENTS, *CONTROLLERS.values())
        stores = [self._cache.store(resource) for resource in resources]
        for store in stores:
            if not store.synced.wait(_CACHE_SYNC_TIMEOUT_S):
                raise RigError(f"The API server did not list its {store.resource.plural}.", next_step="sim doctor")

    def follow(self, pods: Callable[[str, Object], None], events: Callable[[str, Object], None]) -> None:
        """Calls ``pods`` and ``events`` with every change from now on, on the watch's thread."""
        self._cache.store(PODS).on_update(pods)
        self._cache.store(EVENTS).on_update(events)

    def controller(self, workload: Workload) -> Object:
        """The live object that owns its pods. Empty for a bare pod, and while there is none."""
        kind, name = controller_of(workload)
        if kind not in CONTROLLERS:
            return {}
        return self._cache.store(CONTROLLERS[kind]).get(workload.namespace, name) or {}

    def wanted(self, workload: Workload) -> int:
        """The number of pods that its controller wants now: an HPA changes it at any time."""
        live = self.controller(workload)
        if workload.id.kind == "DaemonSet":
            return int(live.get("status", {}).get("desiredNumberScheduled") or 1)
        return int(live.get("spec", {}).get("replicas", workload.replicas))

    def pods(self, workload: Workload) -> list[Object]:
        """Its pods, sorted by name, including those that are ending or have ended."""
        return list(self._by_owner().get((workload.namespace, *controller_of(workload)), ()))

    def objects(self, resource: Resource) -> list[Object]:
        return self._cache.store(resource).objects()

    def find(self, resource: Resource, namespace: str, name: str) -> Object | None:
        return self._cache.store(resource).get(namespace, name)

    def pods_in(self, namespace: str) -> list[Object]:
        return sorted((pod for pod in self.objects(PODS) if namespace_of(pod) == namespace), key=name_of)

    def _forget_pods(self) -> None:
        # A new cache, not an emptied one: a thread may be about to store what it has read before the change.
        self._by_owner = cache_of(self._group_pods)

    def _group_pods(self) -> dict[tuple[str, str, str], list[Object]]:
        grouped: dict[tuple[str, str, str], list[Object]] = {}
        for pod in sorted(self._cache.store(PODS).objects(), key=name_of):
            grouped.setdefault((namespace_of(pod), *owner_of(pod)), []).append(pod)
        return grouped

    def ready_pods(self, workload: Workload) -> list[Object]:
        return [pod for pod in self.pods(workload) if is_ready(pod)]

    def uncreated(self, workload: Workload) -> int:
        """How many pods of an OrderedReady StatefulSet wait for an earlier one to become Ready."""
        live, pods = self.controller(workload), self.pods(workload)
        is_ordered = live.get("kind") == "StatefulSet" and live["spec"].get("podManagementPolicy") != "Parallel"
        return max(0, self.wanted(workload) - len(pods)) if is_ordered and not all(map(is_ready, pods)) else 0

    def is_complete(self, workload: Workload) -> bool:
        """Whether it has all its pods ready, or has done its work."""
        if workload.id.kind == "Job":
            live = self.controller(workload)
            return has_condition(live, "Complete") if live else workload.id in self.done_jobs
        if workload.runs_to_completion and any(
            pod["status"].get("phase") == "Succeeded" for pod in self.pods(workload)
        ):
            return True
        if workload.id in self.done_jobs and not self.pods(workload):  # Helm has deleted a pod that was its hook
            return True
        return len(self.ready_pods(workload)) >= self.wanted(workload)

    def address_of(self, service: Service) -> str:
        """The Service's cluster IP; empty if it has none."""
        live = self._cache.store(SERVICES).get(service.id.created_in, service.id.name)
        address = live["spec"].get("clusterIP", "") if live else ""
        return "" if address == "None" else str(address)

    def backends(self, service: Service, port: ServicePort) -> list[ServiceBackend]:
        """As kube-proxy chooses: the ready endpoints, or else those that still serve while they terminate."""
        endpoints = list(self._endpoints(service, port))
        for condition in ("ready", "serving"):
            if usable := sorted(backend for backend, conditions in endpoints if conditions.get(condition)):
                return usable
        return []

    def _endpoints(self, service: Service, port: ServicePort) -> Iterator[tuple[ServiceBackend, Object]]:
        """The endpoints of that port, each with its conditions."""
        for endpoint_slice in self._cache.store(ENDPOINT_SLICES).objects():
            service_name = (endpoint_slice["metadata"].get("labels") or {}).get("kubernetes.io/service-name")
            if (namespace_of(endpoint_slice), service_name) != (service.id.created_in, service.id.name):
                continue
            for slice_port in endpoint_slice.get("ports") or ():
                if slice_port.get("name", "") == port.name:
                    yield from self._pod_endpoints(endpoint_slice, slice_port["port"])

    def _pod_endpoints(self, endpoint_slice: Object, port: int) -> Iterator[tuple[ServiceBackend, Object]]:
        """The slice's endpoints that are pods of this cluster. Manifests can name any address as an endpoint."""
        for endpoint in endpoint_slice.get("endpoints") or ():
            name = endpoint.get("targetRef", {}).get("name", "")
            address = endpoint["addresses"][0]
            pod = self._cache.store(PODS).get(namespace_of(endpoint_slice), name)
            if pod is not None and pod["status"].get("podIP") == address:
                yield ServiceBackend(name, address, port), endpoint.get("conditions", {})

    def is_getting_a_node(self, pod: Object) -> bool:
        """Whether the cluster autoscaler or Karpenter has announced a node for it."""
        events = (event for event in self._cache.store(EVENTS).objects() if event.get("reason") in _SCALE_UP)
        return any(event["involvedObject"].get("uid") == uid_of(pod) for event in events)

    def warnings(self, namespace: str) -> list[Object]:
        """The namespace's Warning events, the latest first."""
        events = self._cache.store(EVENTS).objects()
        warnings = (event for event in events if event.get("type") == "Warning" and namespace_of(event) == namespace)
        return sorted(warnings, key=lambda event: -int(event["metadata"]["resourceVersion"]))


def owner_of(pod: Object) -> tuple[str, str]:
    """Kind and name of the pod's Deployment or other controller; its own for a bare pod."""
    metadata = pod["metadata"]
    owner = next((reference for reference in metadata.get("ownerReferences", ()) if reference.get("controller")), None)
    if owner is None:
        return "Pod", name_of(pod)
    if owner["kind"] == "ReplicaSet" and (revision := (metadata.get("labels") or {}).get("pod-template-hash")):
        return "Deployment", owner["name"].removesuffix(f"-{revision}")
    return owner["kind"], owner["name"]
