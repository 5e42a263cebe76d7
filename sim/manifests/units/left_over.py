"""Finds the parts that nothing is known to deploy, in a repository that says how it is deployed."""

from __future__ import annotations

import re
from collections.abc import Iterable, Sequence
from pathlib import Path

from sim.manifests.discover.connections.spelling import misspelling_of
from sim.manifests.discover.containers import at
from sim.manifests.read.chart_values import document_of, text_of
from sim.manifests.read.installers import is_applied_by_hand
from sim.manifests.read.repository import Repository
from sim.manifests.read.values import entries, mapping, texts
from sim.manifests.units.finding import Unit
from sim.manifests.units.following import deployers_in
from sim.manifests.units.grouping import group_of, is_workload, merged_groups
from sim.manifests.units.part import Part
from sim.manifests.units.roots import NEEDED_KINDS
from sim.topology.policy.kustomizations import kustomization_in

_GITOPS_API = re.compile(r"argoproj\.io/|fluxcd\.io/")
_MIN_DEPLOYED_SHARE = 1 / 3
"""Of the workloads. With fewer, GitOps is a side matter, and the rest is deployed in another way."""


def parts_left_over(units: Sequence[Unit]) -> set[Part]:
    """Returns the parts that nothing deploys.

    Not what a script or a README applies, nor what the deployed parts refer to.
    """
    parts = {part for unit in units for part in unit.parts}
    deployed = {part for part in parts if part.is_deployed}
    if not deployed or any(map(_may_deploy_more, parts)):
        return set()
    if len(_workloads_of(deployed)) < _MIN_DEPLOYED_SHARE * len(_workloads_of(parts)):
        return set()
    folder = units[0].manifests.paths[0]
    repository = Repository.around(folder)
    merged = merged_groups([group_of(part, folder) for part in deployed])
    wanted = {word for _, word in merged.wants}
    beside = {part for unit in units if unit.is_deployed for part in unit.parts}

    def is_needed(part: Part) -> bool:
        names = (manifest.id.name for manifest in part.manifests.read if manifest.id.kind in NEEDED_KINDS)
        is_referred_to = part in beside and not wanted.isdisjoint(names)
        return is_referred_to or _has_gitops_objects(part) or is_applied_by_hand(part.path, repository)

    return {part for part in parts - deployed if part.path != folder and not is_needed(part)}


def parts_come_across(units: Sequence[Unit]) -> set[Part]:
    """Returns the kustomizations that lack files, and that nothing names: a tool may have to put those there first.

    Only in the search of a whole repository that has other workloads. A misspelt name stays a mistake.
    """
    parts = {part for unit in units for part in unit.parts}
    failed = [part for part in parts if part.manifests.failures and not part.is_deployed]
    if not failed or not _workloads_of(parts):
        return set()
    folder = units[0].manifests.paths[0]
    repository = Repository.around(folder)
    if folder != repository.root:
        return set()
    lacking = (part for part in failed if part.path != folder and _lacks_a_folder(part.path))
    return {part for part in lacking if not _has_gitops_objects(part) and not is_applied_by_hand(part.path, repository)}


def _lacks_a_folder(folder: Path) -> bool:
    """Whether its kustomization lists something in a subfolder that is not there, nor under a similar name."""
    file = kustomization_in(folder)
    listed = texts(at(document_of(file).data, "resources")) if file else ()
    subfolders = {Path(entry).parts[0] for entry in listed if Path(entry).parts and ":" not in entry}
    absent = [name for name in subfolders if "." not in name and not (folder / name).exists()]
    if not absent:
        return False
    present = [path.name for path in folder.iterdir()]
    return not any(misspelling_of(name, present) for name in absent)


def _workloads_of(parts: Iterable[Part]) -> set[str]:
    return {manifest.id.name for part in parts for manifest in part.manifests.read if is_workload(manifest)}


def _may_deploy_more(part: Part) -> bool:
    """Whether it has a GitOps object that sim could not follow, and that may point into this repository."""
    for by in deployers_in(part.manifests):
        spec = at(by.data, "spec", "template", "spec") or by.data.get("spec")
        sources = [mapping(source) for source in (at(spec, "source"), *entries(at(spec, "sources")))]
        is_hidden = (
            by.id.kind == "ApplicationSet" or not part.is_deployed or any("plugin" in source for source in sources)
        )
        if is_hidden and by.id not in part.manifests.around.followed and any("path" in source for source in sources):
            return True
    return False


def _has_gitops_objects(part: Part) -> bool:
    """Such a folder is applied by hand, and deploys the rest."""
    if not part.manifests.failures:
        return bool(deployers_in(part.manifests))
    return any(_GITOPS_API.search(text_of(file)) for file in part.path.glob("*.y*ml"))
