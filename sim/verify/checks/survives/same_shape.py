"""Step 5, for a workload that another of the same shape stood for: it gets that one's results, marked as such."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace

from sim.history import Observation, only
from sim.manifests.discover.inventory import Inventory
from sim.result import Place, Result
from sim.servers.container import FieldPath
from sim.topology.object_id import ObjectId
from sim.verdict import Status
from sim.verify.checks.subjects import Subjects
from sim.verify.events import operations as ops

_Fields = Mapping[tuple[str, Place], FieldPath]
"""A subject and a place in it → the field that is there."""


def stood_for(observations: Sequence[Observation]) -> list[Observation]:
    """``same_as`` names the workload that was drilled in its place, and ``own_drills`` those that it had itself."""
    return [each for each in only(observations, ops.SUBJECT) if each.detail.get("same_as")]


def with_same_shapes(
    judge: Callable[[Inventory], Iterable[Result]], observations: Sequence[Observation], inventory: Inventory
) -> list[Result]:
    """What was seen of a workload itself stands, unless a drill that it did not have shows worse."""
    fields: dict[tuple[str, Place], FieldPath] = {}

    def locate(known: ObjectId, path: FieldPath) -> Place:
        fields.setdefault((str(known), place := inventory.locate(known, *path)), path)
        return place

    results, subjects = list(judge(replace(inventory, locator=locate))), Subjects(inventory)
    position = {each.key: number for number, each in enumerate(results)}
    by_subject: dict[str, list[Result]] = defaultdict(list)
    for each in results:
        by_subject[each.subject].append(each)
    for twin in stood_for(observations):
        for copy in _copies(twin, by_subject[twin.detail["same_as"]], fields, subjects):
            if copy.key not in position:
                results.append(copy)
            elif _is_worse(copy, results[position[copy.key]]):
                results[position[copy.key]] = copy
    return results


def _copies(twin: Observation, measured: Sequence[Result], fields: _Fields, subjects: Subjects) -> Iterator[Result]:
    """Without the numbers, which were not measured of it."""
    subject, drilled = twin.target, twin.detail["same_as"]
    pairs = zip(subjects.workloads[drilled].containers, subjects.workloads[subject].containers, strict=True)
    containers = {theirs.name: own.name for theirs, own in pairs}
    for each in (each for each in measured if each.aspect not in twin.detail["own_drills"]):
        yield replace(
            each,
            subject=subject,
            message=f"Same as {subjects.name(drilled)}: {each.message}",
            aspect=containers.get(each.aspect, each.aspect),
            place=subjects.place(subject, *fields.get((drilled, each.place), ())),
            numbers={},
            same_as=drilled,
        )


def _is_worse(one: Result, other: Result) -> bool:
    return one.status is Status.FAIL and (other.status is not Status.FAIL or one.severity.rank < other.severity.rank)
