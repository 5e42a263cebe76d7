"""What the cluster has made of the user's workloads and Services, kept up to date by watches."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import dataclass
from functools import cache as cache_of

from sim.backends.kubernetes.cache import Cache
from sim.backends.kubernetes.readiness import has_condition
from sim.backends.kubernetes.resources import (
    DAEMON_SETS,
    DEPLOYMENTS,
    ENDPOINT_SLICES,
    EVENTS,
    JOBS,
    PODS,
    SERVICES,
    STATEFUL_SETS,
    Object,
    name_of,
    namespace_of,
    uid_of,
)
from sim.errors import RigError
from sim.manifests.discover.model import Service, ServicePort, Workload
from sim.servers.kinds import OPERANDS

CONTROLLERS = {each.kind: each for each in (DEPLOYMENTS, STATEFUL_SETS, DAEMON_SETS, JOBS)}
_SYNCED_S = 60.0
_SCALE_UP = frozenset({"TriggeredScaleUp", "Nominated"})


@dataclass(frozen=True, slots=True, order=True)
class Backend:
    """Where a connection to a Service goes."""

    pod: str
    address: str
    port: int


def controller_of(workload: Workload) -> tuple[str, str]:
    """Kind and name of what owns its pods."""
    if operand := OPERANDS.get(workload.id.kind):
        return "StatefulSet", workload.name + operand.stateful_set_suffix
    return workload.id.kind, workload.name


def is_ending(pod: Object) -> bool:
    return "deletionTimestamp" in pod["metadata"]


def is_ready(pod: Object) -> bool:
    return not is_ending(pod) and has_condition(pod, "Ready")


def has_ended(pod: Object) -> bool:
    return pod["status"].get("phase") in {"Succeeded", "Failed"}


class View:
    def __init__(self, cache: Cache) -> None:
        self._cache = cache
        self._by_owner = cache_of(self._group_pods)
        cache.store(PODS).on_change(self._forget_pods)

    def wait_until_synced(self) -> None:
        for store in [
            self._cache.store(each) for each in (PODS, SERVICES, ENDPOINT_SLICES, EVENTS, *CONTROLLERS.values())
        ]:
            if not store.synced.wait(_SYNCED_S):
                raise RigError(f"The API server did not list its {store.resource.plural}.", next_step="sim doctor")

    def follow(self, pods: Callable[[str, Object], None], events: Callable[[str, Object], None]) -> None:
        """Each is called with every change from now on, on the watch's thread."""
        self._cache.store(PODS).on_update(pods)
        self._cache.store(EVENTS).on_update(events)

    def controller(self, workload: Workload) -> Object:
        """Empty for a bare pod, and while there is none."""
        kind, name = controller_of(workload)
        return (kind in CONTROLLERS and self._cache.store(CONTROLLERS[kind]).get(workload.namespace, name)) or {}

    def wanted(self, workload: Workload) -> int:
        """As the controller has it now: an HPA changes it at any time."""
        live = self.controller(workload)
        if workload.id.kind == "DaemonSet":
            return int(live.get("status", {}).get("desiredNumberScheduled") or 1)
        return int(live.get("spec", {}).get("replicas", workload.replicas))

    def pods(self, workload: Workload) -> list[Object]:
        """By name, with those that are ending or have ended."""
        return list(self._by_owner().get((workload.namespace, *controller_of(workload)), ()))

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
            return has_condition(self.controller(workload), "Complete")
        if workload.runs_to_completion and any(
            pod["status"].get("phase") == "Succeeded" for pod in self.pods(workload)
        ):
            return True
        return len(self.ready_pods(workload)) >= self.wanted(workload)

    def address_of(self, service: Service) -> str:
        """Empty for one that has none."""
        live = self._cache.store(SERVICES).get(service.id.created_in, service.id.name)
        address = live["spec"].get("clusterIP", "") if live else ""
        return "" if address == "None" else str(address)

    def backends(self, service: Service, port: ServicePort) -> list[Backend]:
        """As kube-proxy chooses: the ready endpoints, or else those that still serve while they terminate."""
        found = list(self._endpoints(service, port))
        for condition in ("ready", "serving"):
            if usable := sorted(backend for backend, conditions in found if conditions.get(condition)):
                return usable
        return []

    def _endpoints(self, service: Service, port: ServicePort) -> Iterator[tuple[Backend, Object]]:
        for found in self._cache.store(ENDPOINT_SLICES).objects():
            of = (found["metadata"].get("labels") or {}).get("kubernetes.io/service-name")
            if (namespace_of(found), of) != (service.id.created_in, service.id.name):
                continue
            for number in [each["port"] for each in found.get("ports") or () if each.get("name", "") == port.name]:
                for each in found.get("endpoints") or ():
                    # Manifests can name any address as an endpoint. Only those of this cluster's pods are used.
                    name, address = each.get("targetRef", {}).get("name", ""), each["addresses"][0]
                    pod = self._cache.store(PODS).get(namespace_of(found), name)
                    if pod is not None and pod["status"].get("podIP") == address:
                        yield Backend(name, address, number), each.get("conditions", {})

    def is_getting_a_node(self, pod: Object) -> bool:
        """Whether the cluster autoscaler or Karpenter has announced a node for it."""
        events = (each for each in self._cache.store(EVENTS).objects() if each.get("reason") in _SCALE_UP)
        return any(each["involvedObject"].get("uid") == uid_of(pod) for each in events)

    def warnings(self, namespace: str) -> list[Object]:
        """The namespace's Warning events, the latest first."""
        events = self._cache.store(EVENTS).objects()
        found = (each for each in events if each.get("type") == "Warning" and namespace_of(each) == namespace)
        return sorted(found, key=lambda each: -int(each["metadata"]["resourceVersion"]))


def owner_of(pod: Object) -> tuple[str, str]:
    metadata = pod["metadata"]
    owner = next((each for each in metadata.get("ownerReferences", ()) if each.get("controller")), None)
    if owner is None:
        return "Pod", name_of(pod)
    if owner["kind"] == "ReplicaSet" and (revision := (metadata.get("labels") or {}).get("pod-template-hash")):
        return "Deployment", owner["name"].removesuffix(f"-{revision}")
    return owner["kind"], owner["name"]
