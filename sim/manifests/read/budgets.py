"""How many pods each PodDisruptionBudget lets a node drain evict."""

from __future__ import annotations

import math
from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from sim.manifests.read.objects import ObjectId, Objects
from sim.manifests.read.values import mapping, selector
from sim.topology.marked_yaml import Plain
from sim.topology.policy.workloads import Workload


@dataclass(frozen=True, slots=True)
class Budget:
    """``evictable`` of ``pods`` pods may be evicted at once while all are healthy. With 0 of some, no drain ends."""

    pods: int
    evictable: int


def budgets_of(objects: Objects, workloads: Sequence[Workload]) -> dict[ObjectId, Budget]:
    scaled = fewest_replicas(objects)
    return {
        known: _budget(known, mapping(data.get("spec")), scaled, workloads)
        for known, data in objects.items()
        if known.kind == "PodDisruptionBudget"
    }


def fewest_replicas(objects: Objects) -> dict[tuple[str, str, str], int]:
    """Namespace, kind and name of each workload that an autoscaler scales → the fewest replicas that it keeps."""
    found = {}
    for known, data in objects.items():
        if known.kind == "HorizontalPodAutoscaler":
            spec = mapping(data.get("spec"))
            target, fewest = mapping(spec.get("scaleTargetRef")), spec.get("minReplicas", 1)
            scaled = (known.created_in, str(target.get("kind")), str(target.get("name")))
            found[scaled] = fewest if isinstance(fewest, int) else 1
    return found


def _budget(
    known: ObjectId,
    spec: Mapping[str, Plain],
    scaled: Mapping[tuple[str, str, str], int],
    workloads: Sequence[Workload],
) -> Budget:
    if spec.get("selector") is None:  # unlike an empty one, it selects nothing
        return Budget(0, 0)
    selected = selector(spec.get("selector"))
    namespace = known.created_in
    pods = sum(
        scaled.get((namespace, workload.kind, workload.name), workload.replicas)
        for workload in workloads
        if workload.namespace == namespace and workload.pods and selected.matches(workload.pods[0].labels)
    )
    if spec.get("maxUnavailable") is not None:
        needed = pods - _share(spec["maxUnavailable"], pods)
    else:
        needed = _share(spec.get("minAvailable", 1), pods)
    return Budget(pods, max(0, pods - max(0, needed)))


def _share(value: Plain, pods: int) -> int:
    """A number of pods, or a percentage of them, which Kubernetes rounds up."""
    text = str(value)
    if text.endswith("%") and text[:-1].isdecimal():
        return math.ceil(int(text[:-1]) * pods / 100)
    return int(text) if text.isdecimal() else 0
