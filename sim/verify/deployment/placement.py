"""On sim's own nodes, pods get the worst placement that their manifests allow."""

from __future__ import annotations

from collections.abc import Collection

from sim.cluster.drilled import DrilledCluster
from sim.cluster.resources import NODES, Object, name_of
from sim.manifests.discover.containers import at
from sim.manifests.discover.model import Workload
from sim.manifests.read.values import entries
from sim.verify.deployment.adaptations import ensure_mapping

_AVOIDED = {"key": "sim.local/avoided", "effect": "PreferNoSchedule"}
_REPELLING = [{"key": f"sim.local/left-{number}", "effect": "PreferNoSchedule"} for number in range(4)]
"""The scheduler counts a node's taints. These outweigh the other, and its liking for a node that has the image."""
_AFFINITIES = ("nodeAffinity", "podAffinity", "podAntiAffinity")
_REQUIRED = "requiredDuringSchedulingIgnoredDuringExecution"
_PREFERRED = "preferredDuringSchedulingIgnoredDuringExecution"


def crowd_one_node(cluster: DrilledCluster) -> None:
    """Taints all nodes but the first, so that the scheduler avoids them.

    Pods then share a node unless their manifests keep them apart, so one drain tries them all, and at their worst.
    """
    for node in cluster.api.items(NODES)[1:]:
        if _AVOIDED not in _taints(node):
            cluster.api.patch(NODES, "", name_of(node), {"spec": {"taints": [*_taints(node), _AVOIDED]}})


def keep_new_pods_from(cluster: DrilledCluster, nodes: Collection[str]) -> None:
    """Taints these nodes, so that they get only pods that fit nowhere else. All other nodes lose those taints."""
    for node in cluster.api.items(NODES):
        wanted = [taint for taint in _taints(node) if taint not in _REPELLING]
        if name_of(node) in nodes:
            wanted += _REPELLING
        if wanted != _taints(node):
            cluster.api.patch(NODES, "", name_of(node), {"spec": {"taints": wanted}})


def prefer_other_nodes(pod: Object, nodes: Collection[str]) -> None:
    """Changes that pod's spec, so that it runs on one of these nodes only if its own rules demand it."""
    pod["tolerations"] = [*entries(pod.get("tolerations")), {"effect": _AVOIDED["effect"], "operator": "Exists"}]
    elsewhere = {"matchExpressions": [{"key": "kubernetes.io/hostname", "operator": "NotIn", "values": sorted(nodes)}]}
    ensure_mapping(pod, "affinity", "nodeAffinity")[_PREFERRED] = [{"weight": 100, "preference": elsewhere}]


def fits_on_any_node(workload: Workload, among: Collection[Workload]) -> bool:
    """Whether neither a rule of its own nor a PVC that another pod has mounted keeps its new pods from a node."""
    spec = workload.spec
    is_selective = any(spec.get(key) for key in ("nodeSelector", "nodeName", "hostNetwork"))
    has_affinity = any(at(spec, "affinity", kind, _REQUIRED) for kind in _AFFINITIES)
    spreads = entries(spec.get("topologySpreadConstraints"))
    must_spread = any(at(spread, "whenUnsatisfiable") != "ScheduleAnyway" for spread in spreads)
    ports = (port for container in workload.containers for port in entries(container.spec.get("ports")))
    has_host_port = any(at(port, "hostPort") for port in ports)
    pods_on_its_pvcs = sum(other.replicas for other in among if named_pvcs(other) & named_pvcs(workload))
    return not (is_selective or has_affinity or must_spread or has_host_port or pods_on_its_pvcs > 1)


def named_pvcs(workload: Workload) -> set[tuple[str, str]]:
    names = (at(volume, "persistentVolumeClaim", "claimName") for volume in entries(workload.spec.get("volumes")))
    return {(workload.namespace, str(name)) for name in names if name}


def _taints(node: Object) -> list[Object]:
    return list(node["spec"].get("taints", ()))
