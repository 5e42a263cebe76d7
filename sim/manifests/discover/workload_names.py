"""The names by which ``--workload`` selects a workload."""

from __future__ import annotations

from collections.abc import Sequence

from sim.support.object_id import ObjectId


def names_of(workload: ObjectId) -> tuple[str, ...]:
    """What ``--workload`` takes for it, the shortest first."""
    in_namespace = f"{workload.created_in}/{workload.name}"
    return workload.name, in_namespace, f"{workload.kind}/{in_namespace}"


def shortest_name(workload: ObjectId, among: Sequence[ObjectId]) -> str:
    """The shortest of its names that no other of these workloads has."""
    namesakes = [object_id for object_id in among if object_id != workload and object_id.name == workload.name]
    taken = {name for namesake in namesakes for name in names_of(namesake)}
    names = names_of(workload)
    return next((name for name in names if name not in taken), names[-1])
