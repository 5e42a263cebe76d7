"""The nodes of the target cluster with their pods, as a report stores them."""

from __future__ import annotations

from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class PodRow:
    workload: str
    is_own: bool
    cpu_cores: float
    memory_bytes: float


@dataclass(frozen=True, slots=True)
class NodeRow:
    name: str
    zone: str
    cpu_cores: float
    memory_bytes: float
    pods: tuple[PodRow, ...]


@dataclass(frozen=True, slots=True)
class TargetPicture:
    """``nodes``: those with most of the deployment's pods. ``added_nodes``: a sentence on the node autoscaler."""

    description: str
    nodes: tuple[NodeRow, ...]
    more_nodes: int
    pending: tuple[str, ...]
    added_nodes: str
