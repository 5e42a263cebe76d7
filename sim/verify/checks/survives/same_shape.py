"""Step 5, for a workload that another of the same shape stood for: it gets that one's results, marked as such."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace

from sim.history import Observation
from sim.manifests.discover.inventory import Inventory
from sim.result import Place, Result
from sim.servers.discovered.container import FieldPath
from sim.support.object_id import ObjectId
from sim.verify.checks.subjects import Subjects
from sim.verify.checks.survives.attempts import is_worse_failure
from sim.verify.events.drills import DrillSubject

_Fields = Mapping[tuple[str, Place], FieldPath]
"""A subject and a place in it → the field that is there."""


def stood_for(observations: Sequence[Observation]) -> list[DrillSubject]:
    """The workloads in whose place another was drilled."""
    return [workload for workload in DrillSubject.all_in(observations) if workload.same_as]


def judge_with_same_shapes(
    judge: Callable[[Inventory], Iterable[Result]], observations: Sequence[Observation], inventory: Inventory
) -> list[Result]:
    """The results of ``judge``, and copies of them for the workloads of the same shape.

    What was seen of a workload itself stands, unless a drill that it did not have shows worse.
    """
    fields: dict[tuple[str, Place], FieldPath] = {}

    def locate_and_remember(object_id: ObjectId, path: FieldPath) -> Place:
        place = inventory.locate(object_id, *path)
        fields.setdefault((str(object_id), place), path)
        return place

    results = list(judge(replace(inventory, locator=locate_and_remember)))
    subjects = Subjects(inventory)
    index_of = {result.key: index for index, result in enumerate(results)}
    by_subject: dict[str, list[Result]] = defaultdict(list)
    for result in results:
        by_subject[result.subject].append(result)
    for twin in stood_for(observations):
        for copy in _copies(twin, by_subject[twin.same_as], fields, subjects):
            if copy.key not in index_of:
                results.append(copy)
            elif is_worse_failure(copy, than=results[index_of[copy.key]]):
                results[index_of[copy.key]] = copy
    return results


def _copies(twin: DrillSubject, measured: Sequence[Result], fields: _Fields, subjects: Subjects) -> Iterator[Result]:
    """The drilled workload's results as the twin's. They lose their numbers, which were not measured of it."""
    subject, drilled = twin.target, twin.same_as
    pairs = zip(subjects.workloads[drilled].containers, subjects.workloads[subject].containers, strict=True)
    container_names = {of_drilled.name: of_twin.name for of_drilled, of_twin in pairs}
    for result in measured:
        if result.aspect not in twin.own_drills:
            yield replace(
                result,
                subject=subject,
                message=f"Same as {subjects.name(drilled)}: {result.message}",
                aspect=container_names.get(result.aspect, result.aspect),
                place=subjects.place(subject, *fields.get((drilled, result.place), ())),
                numbers={},
                same_as=drilled,
            )
