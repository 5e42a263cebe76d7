"""Which pod of the cluster is which server of the plan."""

from __future__ import annotations

import math
import threading
import time
from collections.abc import Mapping, Sequence

from sim.cluster.api import KubernetesApi
from sim.cluster.inspection.pod_status import has_ended, is_ending
from sim.cluster.inspection.readiness import has_condition
from sim.cluster.resources import PODS, Object, name_of, namespace_of, uid_of
from sim.errors import Unreachable
from sim.topology.plan.model import Plan, ServerSpec
from sim.topology.plan.pod_labels import APP, NAME

_FRESH_S = 0.5
"""Clients look a server up for each connection, and a load test must not be one of the API server."""


class ServerPods:
    """A server keeps its pod for as long as that exists, ready or not; then it gets another of its workload."""

    def __init__(self, api: KubernetesApi, plan: Plan, namespaces: Sequence[str] = ("",)) -> None:
        self.namespaces = namespaces
        self._api = api
        self._plan = plan
        self._lock = threading.Lock()
        self._pods: Mapping[str, Object] = {}
        self._seen_s: dict[str, float] = {}

    def all(self) -> Mapping[str, Object]:
        """Server → its pod right now; servers without one are left out."""
        with self._lock:
            pods = [pod for namespace in self.namespaces for pod in self._api.items(PODS, namespace)]
            self._pods = assign_pods(self._plan.pods, pods, self._pods)
            return self._pods

    def of(self, server: str, *, fresh: bool = False) -> Object:
        """Returns the server's pod. Raises Unreachable when the server has no pod."""
        last = self._pods.get(server)
        if last is not None and not fresh and time.monotonic() - self._seen_s.get(server, -math.inf) < _FRESH_S:
            return last
        pod = self._api.get(PODS, namespace_of(last), name_of(last)) if last else None
        if last is None or pod is None or uid_of(pod) != uid_of(last) or not _lasting(pod):
            pod = self.all().get(server)
        if pod is None:
            namespace = self._plan.server(server).namespace
            raise Unreachable(f"{server} has no pod.", next_step=f"kubectl get pods,events -n {namespace}")
        with self._lock:
            self._pods, self._seen_s[server] = {**self._pods, server: pod}, time.monotonic()
        return pod


def assign_pods(
    servers: Sequence[ServerSpec], pods: Sequence[Object], before: Mapping[str, Object]
) -> dict[str, Object]:
    """Ready pods are given out first. A StatefulSet's pod goes to the server with its ordinal."""
    free = {uid_of(pod): pod for pod in sorted(filter(_lasting, pods), key=_preference)}
    found = {name: free.pop(uid_of(pod)) for name, pod in before.items() if uid_of(pod) in free}
    for server in servers:
        candidates = (candidate for candidate in free.values() if _can_be(candidate, server))
        if server.name not in found and (pod := next(candidates, None)):
            found[server.name] = free.pop(uid_of(pod))
    return found


def _can_be(pod: Object, server: ServerSpec) -> bool:
    labels = pod["metadata"].get("labels") or {}
    if namespace_of(pod) != server.namespace or server.app not in {labels.get(APP), labels.get(NAME)}:
        return False
    ordinal = labels.get("apps.kubernetes.io/pod-index")
    wanted = server.name.rpartition("-")[2]
    return ordinal is None or not wanted.isdigit() or ordinal == wanted


def _lasting(pod: Object) -> bool:
    return not is_ending(pod) and not has_ended(pod)


def _preference(pod: Object) -> tuple[bool, str]:
    return not has_condition(pod, "Ready"), name_of(pod)
