"""Chooses the files for a change: where its fields are written, or the unit's own overlay or values file."""

from __future__ import annotations

from dataclasses import dataclass, replace

from sim.manifests.read.ownership import chart_of, is_published
from sim.manifests.units.finding import Unit
from sim.manifests.units.gitops import deployers_in
from sim.verify.fixes.change import Change, Edit, NoPatchError
from sim.verify.fixes.chart_edits import DEFAULTS_FILE, ChartPlacer, is_rendered_by_chart, values_files_of
from sim.verify.fixes.manifest_edits import ManifestPlacer
from sim.verify.fixes.overlay_edits import place_in_overlay
from sim.verify.fixes.source_edits import SourceEdit
from sim.verify.fixes.tree import Tree


@dataclass(frozen=True, slots=True)
class Placement:
    """The edits of files that make a change. ``change`` says if a chart's own switch makes it."""

    change: Change
    edits: tuple[SourceEdit, ...]
    obstacle: str = ""
    """Why they are not for the patch, although they can be tried."""


def place_at_source(change: Change, unit: Unit, tree: Tree, *, is_error: bool) -> Placement:
    """Edits the files that have the fields, or the unit's values file if the chart is not its own to change.

    ``is_error``: the finding is one, so nobody can rely on what it is about. Raises NoPatchError.
    """
    placement = _place(change, unit, tree, locally=False)
    obstacle = _why_not_edited(placement, unit, tree, is_error=is_error)
    if not obstacle:
        return placement
    if _has_own_values(change, unit):
        try:
            return place_locally(change, unit, tree)
        except NoPatchError:
            pass
    return replace(placement, obstacle=obstacle)


def place_locally(change: Change, unit: Unit, tree: Tree) -> Placement:
    """Edits only the unit's own overlay or values file. Raises NoPatchError."""
    placement = _place(change, unit, tree, locally=True)
    return replace(placement, obstacle=_why_vendored(placement, tree))


def _is_in_chart(edit: Edit, unit: Unit) -> bool:
    return is_rendered_by_chart(unit.manifests.manifests[edit.object_id])


def _has_own_values(change: Change, unit: Unit) -> bool:
    return bool(values_files_of(unit.manifests.manifests[change.edits[0].object_id]))


def _place(change: Change, unit: Unit, tree: Tree, *, locally: bool) -> Placement:
    def chart_placer(edit: Edit) -> ChartPlacer:
        manifest = unit.manifests.manifests[edit.object_id]
        return ChartPlacer(unit, manifest, tree.read, spares_chart=locally)

    first = change.edits[0]
    is_in_chart = _is_in_chart(first, unit)
    if is_in_chart and change.switched_field and (switch := chart_placer(first).switch_on(change.switched_field)):
        risk = change.risk or "sim does not know what the chart's switch does"
        return Placement(replace(change, risk=risk, is_by_switch=True), (switch,))
    if locally and not is_in_chart:
        return Placement(change, tuple(place_in_overlay(change.edits, unit, tree.read)))
    manifest_placer = ManifestPlacer(unit, tree.read)
    edits = (
        chart_placer(edit).place(edit) if _is_in_chart(edit, unit) else manifest_placer.place(edit)
        for edit in change.edits
    )
    return Placement(change, tuple(edits))


def _why_vendored(placement: Placement, tree: Tree) -> str:
    return next(filter(None, (tree.why_vendored(edit.file) for edit in placement.edits)), "")


def _why_not_edited(placement: Placement, unit: Unit, tree: Tree, *, is_error: bool) -> str:
    """Why the files are not sim's to edit; empty if they are.

    A chart's defaults reach every installation. They change only in a chart that is not published, and there only if
    this repository installs it with them, or the change is right for any installation. A template's own mistake is
    corrected.
    """
    if why := _why_vendored(placement, tree):
        return why
    change = placement.change
    suits_everybody = is_error or (not change.is_by_switch and all(edit.suits_all for edit in change.edits))
    is_installed_here = not _has_own_values(change, unit) and bool(deployers_in(unit.manifests))
    for edit in placement.edits:
        chart = chart_of(edit.file)
        if chart is None:
            continue
        is_default = edit.file == chart / DEFAULTS_FILE
        if is_published(chart):
            is_allowed = not is_default and (suits_everybody or not edit.is_template)
        else:
            is_allowed = not is_default or suits_everybody or is_installed_here
        if not is_allowed:
            return f"it would change the chart {chart.name} for everybody who installs it"
    return ""
