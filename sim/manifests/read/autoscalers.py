"""HorizontalPodAutoscalers, and KEDA's ScaledObjects, of each of which KEDA makes an HPA."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass

from sim.support.marked_yaml import Plain
from sim.support.object_id import ObjectId
from sim.support.plain import at, mapping

HPA, SCALED_OBJECT = "HorizontalPodAutoscaler", "ScaledObject"
AUTOSCALERS = (HPA, SCALED_OBJECT)
_KEDAS_MAXIMUM = 100
_KEDAS_KINDS = {"": "Deployment", "deployment": "Deployment", "statefulset": "StatefulSet"}

ScaleTarget = tuple[str, str, str]
"""A workload's namespace, kind and name."""


@dataclass(frozen=True, slots=True)
class Autoscaler:
    """``fewest`` and ``most`` replicas. A workload that KEDA scales to zero has at least one pod while it has work."""

    id: ObjectId
    target: ScaleTarget
    fewest: int
    most: int


def scale_target(known: ObjectId, data: Mapping[str, Plain]) -> ScaleTarget:
    """KEDA takes the kind in lower case too, and has a default for it."""
    kind, name = (str(at(data, "spec", "scaleTargetRef", key) or "") for key in ("kind", "name"))
    return known.created_in, _KEDAS_KINDS.get(kind, kind) if known.kind == SCALED_OBJECT else kind, name


def autoscalers(objects: Mapping[ObjectId, Mapping[str, Plain]]) -> Iterator[Autoscaler]:
    """Yields those that set a workload's replicas. A ScaledObject that is paused without a number leaves them alone."""
    for known, data in objects.items():
        if known.kind == HPA:
            fewest = _number(data, "minReplicas", 1)
            yield Autoscaler(known, scale_target(known, data), fewest, _number(data, "maxReplicas", fewest))
        elif known.kind == SCALED_OBJECT and (bounds := _kedas_bounds(data)):
            yield Autoscaler(known, scale_target(known, data), *bounds)


def _kedas_bounds(data: Mapping[str, Plain]) -> tuple[int, int] | None:
    annotations = mapping(at(data, "metadata", "annotations"))
    if (paused_at := str(annotations.get("autoscaling.keda.sh/paused-replicas"))).isdecimal():
        return int(paused_at), int(paused_at)
    if str(annotations.get("autoscaling.keda.sh/paused")).lower() == "true":
        return None
    return max(1, _number(data, "minReplicaCount", 0)), _number(data, "maxReplicaCount", _KEDAS_MAXIMUM)


def _number(data: Mapping[str, Plain], field: str, default: int) -> int:
    written = at(data, "spec", field)
    return written if isinstance(written, int) else default
