"""How many pods each PodDisruptionBudget lets a node drain evict."""

from __future__ import annotations

import math
from collections.abc import Mapping
from dataclasses import dataclass

from sim.manifests.read.autoscalers import autoscalers
from sim.manifests.read.objects import Objects
from sim.support.marked_yaml import Plain


@dataclass(frozen=True, slots=True)
class Budget:
    """What a PDB allows.

    ``evictable`` of ``pods`` pods may be evicted at once while all are healthy. With 0 of some, no drain ends.
    """

    pods: int
    evictable: int


def fewest_replicas(objects: Objects) -> dict[tuple[str, str, str], int]:
    """Namespace, kind and name of each workload that an autoscaler scales → the fewest replicas that it keeps."""
    return {autoscaler.target: autoscaler.fewest for autoscaler in autoscalers(objects)}


def budget_over(spec: Mapping[str, Plain], pods: int) -> Budget:
    if spec.get("maxUnavailable") is not None:
        needed = pods - _share(spec["maxUnavailable"], pods)
    else:
        needed = _share(spec.get("minAvailable"), pods)
    return Budget(pods, max(0, pods - max(0, needed)))


def forbids_eviction(spec: Mapping[str, Plain]) -> bool:
    """Whether the PDB blocks with any number of replicas, so that its author must have meant that."""
    return str(spec.get("maxUnavailable")) in {"0", "0%"} or spec.get("minAvailable") == "100%"


def _share(value: Plain, pods: int) -> int:
    """A number of pods, or a percentage of them, which Kubernetes rounds up."""
    text = str(value)
    if text.endswith("%") and text[:-1].isdecimal():
        return math.ceil(int(text[:-1]) * pods / 100)
    return int(text) if text.isdecimal() else 0
