"""A target cluster, and Kubernetes' answers about a deployment on it."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from datetime import datetime
from enum import StrEnum

from sim.manifests.audit.answers import causes
from sim.manifests.read.autoscalers import autoscalers
from sim.manifests.read.capabilities import Capabilities
from sim.manifests.target.stripping import Object
from sim.support.object_id import ObjectId
from sim.support.settings.target_settings import NodePool

ZONE = "topology.kubernetes.io/zone"


class ScaledBy(StrEnum):
    """Who has set the replicas that a workload has on the target."""

    DEPLOYMENT = "the last deployment"
    HAND = "hand"
    UNKNOWN = "unknown"
    """Its tool leaves no record of what it has applied."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Target:
    """``objects`` are stripped. ``scaled_by`` has each Deployment and StatefulSet."""

    name: str = "the node pools"
    objects: Mapping[ObjectId, Object] = field(default_factory=dict, repr=False)
    pools: Sequence[NodePool] = ()
    saved_at: datetime | None = None
    scaled_by: Mapping[ObjectId, ScaledBy] = field(default_factory=dict)
    capabilities: Capabilities = field(default_factory=Capabilities)

    def of(self, *kinds: str) -> dict[ObjectId, Object]:
        return {known: data for known, data in self.objects.items() if known.kind in kinds}

    def lists(self, kind: str) -> bool:
        """Whether it has all objects of the kind. Every cluster has the others, so a file with them is whole."""
        return bool(self.of(kind) or (self.of("PriorityClass") and self.of("APIService")))


class SchedulerQuestion(StrEnum):
    AT_REST = "at rest"
    ROLLOUT = "in a rollout"
    HPA_MAXIMA = "at the HPAs' maxima"
    NODE_LOSS = "without the largest node"
    ZONE_LOSS = "without a zone"


@dataclass(frozen=True, slots=True)
class Shortfall:
    """A workload lacks pods. ``words`` are the scheduler's, or the API server's if it ``is_rejected``."""

    workload: ObjectId
    missing: int
    wanted: int
    words: str
    is_rejected: bool = False

    @property
    def reason(self) -> str:
        """The words without the name of the pod, and without what the scheduler has tried afterwards."""
        if self.is_rejected:
            return "; ".join(text for text, _, _ in causes(self.words, {}))
        return self.words.partition(" no new claims to deallocate")[0].partition(" preemption: ")[0]


@dataclass(frozen=True, slots=True, kw_only=True)
class SchedulerAnswer:
    """``lost``: the node or the zone. ``others_pending``: the pods of other workloads that find no node then."""

    question: SchedulerQuestion
    shortfalls: Sequence[Shortfall] = ()
    preempted: Sequence[ObjectId] = ()
    added_nodes: int = 0
    lost: str = ""
    others_pending: int = 0


@dataclass(slots=True, kw_only=True)
class Placement:
    """All answers. ``nodes`` and ``pods`` are those at rest, and ``unloaded`` are those of the target that are missing.

    ``rejected`` has the API server's words for what cannot be applied, and ``left_out`` why sim could not ask.
    """

    answers: list[SchedulerAnswer] = field(default_factory=list)
    nodes: Sequence[Object] = ()
    pods: Sequence[Object] = ()
    unloaded: dict[ObjectId, str] = field(default_factory=dict)
    rejected: dict[ObjectId, str] = field(default_factory=dict)
    left_out: dict[ObjectId, str] = field(default_factory=dict)


def workload_of(pod: Object) -> ObjectId:
    """The pod's controller, or the Deployment behind its ReplicaSet; itself if it has none."""
    metadata = pod["metadata"]
    owner: Object = next(iter(metadata.get("ownerReferences", ())), {})
    kind, name = str(owner.get("kind", "Pod")), str(owner.get("name", metadata["name"]))
    if kind == "ReplicaSet" and (revision := metadata.get("labels", {}).get("pod-template-hash")):
        kind, name = "Deployment", name.removesuffix(f"-{revision}")
    return ObjectId(metadata["namespace"], kind, name, str(owner.get("apiVersion", "")).rpartition("/")[0])


def hpa_bounds(objects: Mapping[ObjectId, Object]) -> dict[ObjectId, tuple[int, int]]:
    """The fewest and the most replicas of each workload that an HPA or KEDA scales. A later object counts."""
    bounds = {}
    for autoscaler in autoscalers(objects):
        bounds[ObjectId(*autoscaler.target, "apps")] = autoscaler.fewest, autoscaler.most
    return bounds
