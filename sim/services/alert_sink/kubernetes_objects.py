"""The stack's containers as Pods, Deployments and StatefulSets, with the fields that sim can measure.

Source: Kubernetes API reference, Workload Resources.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from typing import Any

from sim.services.alert_sink.pod_state import ContainerState

KubernetesObject = Mapping[str, Any]

RESOURCES: Mapping[str, tuple[str, str]] = {
    "/api/v1/pods": ("v1", "Pod"),
    "/apis/apps/v1/deployments": ("apps/v1", "Deployment"),
    "/apis/apps/v1/statefulsets": ("apps/v1", "StatefulSet"),
}
"""Path of a list → its items' ``apiVersion`` and ``kind``."""
_WITH_REPLICAS = frozenset({"Deployment", "StatefulSet"})


def kubernetes_objects(containers: Iterable[ContainerState]) -> tuple[KubernetesObject, ...]:
    """Pods and their workloads. ``spec.replicas`` is the number of existing pods, since no controller runs."""
    pods: dict[tuple[str, str], list[ContainerState]] = {}
    for container in sorted(containers, key=lambda container: (container.pod, container.name)):
        pods.setdefault((container.namespace, container.pod), []).append(container)
    readiness: dict[tuple[str, str, str], list[bool]] = {}
    for members in pods.values():
        first = members[0]
        if first.owner_kind in _WITH_REPLICAS:
            ready = all(member.ready for member in members)
            readiness.setdefault((first.owner_kind, first.namespace, first.owner), []).append(ready)
    return (*map(_pod, pods.values()), *(_workload(*owner, ready) for owner, ready in readiness.items()))


def _pod(containers: Sequence[ContainerState]) -> KubernetesObject:
    """The ``uid`` is the first container's id, so a recreated container looks like a new pod without restarts."""
    first = containers[0]
    ready = str(all(container.ready for container in containers))
    return {
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": {"namespace": first.namespace, "name": first.pod, "uid": first.id},
        "spec": {"containers": [{"name": one.name, "resources": {"limits": _limits(one)}} for one in containers]},
        "status": {
            "phase": "Running",
            "conditions": [{"type": "Ready", "status": ready}],
            "containerStatuses": [
                {
                    "name": one.name,
                    "containerID": f"docker://{one.id}",
                    "ready": one.ready,
                    "restartCount": one.restarts,
                    "state": {"running": {}} if one.running else {"waiting": {}},
                }
                for one in containers
            ],
        },
    }


def _limits(container: ContainerState) -> Mapping[str, str]:
    memory = {"memory": str(container.memory_limit_bytes)} if container.memory_limit_bytes else {}
    return memory | ({"cpu": f"{round(1000 * container.cpu_limit_cores)}m"} if container.cpu_limit_cores else {})


def _workload(kind: str, namespace: str, name: str, readiness: Sequence[bool]) -> KubernetesObject:
    replicas, ready = len(readiness), sum(readiness)
    status = {"replicas": replicas, "readyReplicas": ready, "availableReplicas": ready, "updatedReplicas": replicas}
    return {
        "apiVersion": "apps/v1",
        "kind": kind,
        "metadata": {"namespace": namespace, "name": name, "uid": f"{kind}/{namespace}/{name}"},
        "spec": {"replicas": replicas},
        "status": status | ({"unavailableReplicas": replicas - ready} if kind == "Deployment" else {}),
    }
