"""Keeps a fix from changing the other units that share its files, unless they need the very same one."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path

from sim.manifests.read.manifest_set import Manifest
from sim.manifests.read.ownership import chart_of
from sim.manifests.read.repository import CHART_FILE
from sim.manifests.units.finding import Unit
from sim.result import Result, Step
from sim.support.object_id import ObjectId
from sim.verify.fixes.candidates import STATIC_STEPS, Candidate, candidate_for
from sim.verify.fixes.change import NoPatchError
from sim.verify.fixes.chart_edits import DEFAULTS_FILE, values_files_of
from sim.verify.fixes.placement import place_locally
from sim.verify.fixes.tree import Tree


@dataclass
class Neighbours:
    """The units of the repository at one state of the copy. ``audit`` returns what step 1 finds in one of them."""

    tree: Tree
    audit: Callable[[Unit], Sequence[Result]]
    units: Sequence[Unit] = field(init=False)
    _failures: dict[str, Sequence[Result]] = field(default_factory=dict)

    def __post_init__(self) -> None:
        self.units = self.tree.neighbours()

    def failures(self, unit: Unit) -> Sequence[Result]:
        if unit.name not in self._failures:
            self._failures[unit.name] = self.audit(unit)
        return self._failures[unit.name]

    def sharing_files_with(self, candidate: Candidate) -> list[Unit]:
        """The other units that are built from a file that the candidate edits."""
        files = {edit.file for edit in candidate.edits}
        return [unit for unit in self.units if _reads_any(unit, files) and not _is_own(unit, candidate)]

    def bystanders(self, candidate: Candidate) -> dict[str, list[ObjectId]]:
        """By name, the sharing units that do not need this fix, each with its copies of the edited objects."""
        return {
            unit.name: list(_edited_objects_in(unit, candidate))
            for unit in self.sharing_files_with(candidate)
            if not self._needs_same_fix(unit, candidate)
        }

    def unbuilt(self, candidate: Candidate) -> list[Unit]:
        """The sharing units that lack the edited objects and did not build, so that any effect is possible."""
        return [
            unit
            for unit in self.sharing_files_with(candidate)
            if not unit.manifests.is_whole and not any(_edited_objects_in(unit, candidate))
        ]

    def changed_in(self, after: Sequence[Unit], objects_by_unit: dict[str, list[ObjectId]]) -> list[Unit]:
        """The units in which one of those objects differs ``after`` an edit."""
        objects_after = {unit.name: unit.inventory.objects for unit in after}
        return [
            unit
            for unit in self.units
            if any(
                unit.inventory.objects[object_id] != objects_after.get(unit.name, {}).get(object_id)
                for object_id in objects_by_unit.get(unit.name, ())
            )
        ]

    def _needs_same_fix(self, unit: Unit, candidate: Candidate) -> bool:
        """Whether the unit has the finding, and would get the same edits for it.

        Only one unit runs on a cluster, so a measured finding is assumed to hold for an object that gets the same fix.
        """
        own_unit, change = candidate.changes[0]
        finding = candidate.findings[0]
        manifest = next((item for item in own_unit.manifests.read if str(item.id) == finding.subject), None)
        counterpart = _counterpart(manifest, unit) if manifest else None
        if counterpart is None:
            return False
        results = [replace(finding, subject=str(counterpart))]
        start_failure = next(iter(change.also_fixes), None)
        if finding.rule.step in STATIC_STEPS:
            results = [failure for failure in self.failures(unit) if failure.key[:2] == results[0].key[:2]]
        elif finding.rule.step is Step.STARTS:
            start_failure = finding
        twins = (candidate_for(result, unit, self.tree, start_failure, is_beside_others=True) for result in results)
        return any(twin is not None and twin.edits == candidate.edits for twin in twins)


def keep_to_own_units(candidate: Candidate, bystanders: Sequence[Unit], tree: Tree) -> None:
    """Moves the candidate's edits into its units' own overlays or values files. Failing that, it becomes advice."""
    reason = f"it would also change {bystanders[0].name}, which is not known to need it"
    try:
        placements = [place_locally(change, unit, tree) for unit, change in candidate.changes]
    except NoPatchError as error:
        candidate.obstacle = f"{reason}, and {error}"
        return
    edits = []
    for placement in placements:
        edits += [edit for edit in placement.edits if edit not in edits]
    if any(_reads_any(unit, {edit.file for edit in edits}) for unit in bystanders):
        candidate.obstacle = reason
        return
    candidate.edits = tuple(edits)
    candidate.obstacle = next((placement.obstacle for placement in placements if placement.obstacle), "")


def _reads_any(unit: Unit, files: set[Path]) -> bool:
    read = {*unit.manifests.entries, *unit.manifests.used, *unit.values_files}
    for file in files:
        chart = chart_of(file)
        is_part_of_chart = chart and (file == chart / DEFAULTS_FILE or file.is_relative_to(chart / "templates"))
        if file in read or (chart and is_part_of_chart and chart / CHART_FILE in read):
            return True
    return False


def _is_own(unit: Unit, candidate: Candidate) -> bool:
    """Whether it builds the edited objects from the same folder and values as one of the candidate's units."""
    for own_unit, change in candidate.changes:
        manifest = own_unit.manifests.manifests[change.edits[0].object_id]
        same_object = unit.manifests.manifests.get(manifest.id)
        # Two GitOps objects may build one folder with different settings.
        builds_the_same = all(
            unit.inventory.objects.get(object_id) == data
            for object_id, data in own_unit.inventory.objects.items()
            if str(object_id) in candidate.subjects
        )
        has_same_values = same_object and values_files_of(same_object) == values_files_of(manifest)
        if has_same_values and same_object and same_object.part == manifest.part and builds_the_same:
            return True
    return False


def _edited_objects_in(unit: Unit, candidate: Candidate) -> Iterator[ObjectId]:
    for own_unit, change in candidate.changes:
        for object_id in {edit.object_id for edit in change.edits}:
            if counterpart := _counterpart(own_unit.manifests.manifests[object_id], unit):
                yield counterpart


def _counterpart(manifest: Manifest, unit: Unit) -> ObjectId | None:
    """The unit's object that comes from the same lines. An overlay may have renamed it."""
    source = manifest.locate("metadata", "name")
    same_source = [
        other.id
        for other in unit.manifests.manifests.values()
        if other.id.kind == manifest.id.kind and other.locate("metadata", "name") == source
    ]
    same_name = [object_id for object_id in same_source if object_id.name == manifest.id.name]
    return next(iter(same_name or same_source), None)
