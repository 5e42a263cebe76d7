"""Reads all parts of a folder."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path

from sim.manifests.read.manifest_set import ManifestSet, join_sets
from sim.manifests.read.paths import FoundSources, read_found
from sim.manifests.read.placeholders import substituted
from sim.manifests.read.recognising import environment_in
from sim.manifests.units.gitops import deployers_in, without_flux_itself
from sim.manifests.units.part import Part
from sim.manifests.units.scope import Scope


def read_parts(found: FoundSources, scope: Scope, namespace: str) -> tuple[list[Part], ManifestSet]:
    """And the notes on what was left out. What a GitOps object deploys is read as it does, and only so."""
    *sets, notes = read_found(replace(found, charts=()), scope.charts, namespace, partial(substituted, scope.variables))
    files = set(found.files)
    plain = [manifests for manifests in sets if manifests.paths[0] in files and (manifests.read or manifests.failures)]
    built = [without_flux_itself(manifests) for manifests in sets if manifests.paths[0] not in files]
    parts, covered = _followed([*_by_folder(plain), *built], scope, found.root)
    if found.charts:
        from sim.manifests.units import chart_search  # noqa: PLC0415 - only a chart needs Helm

        parts += chart_search.parts_of_applications(found, scope, namespace, covered)
    parts += (Part(manifests.paths[0], manifests) for manifests in built if not covered.issuperset(manifests.entries))
    left = [manifests for manifests in plain if not covered.issuperset(manifests.entries)]
    is_alone = not (parts or found.charts) and all(manifests.paths[0].parent == found.root for manifests in left)
    parts += _plain_parts(left, found.root, is_named=is_alone)
    if found.charts:
        parts += chart_search.parts_of_charts(found, scope, namespace, covered)
    return parts, notes


def _followed(sets: Sequence[ManifestSet], scope: Scope, root: Path) -> tuple[list[Part], set[Path]]:
    """The parts that GitOps objects deploy, and the files that were read for them."""
    if not any(map(deployers_in, sets)):
        return [], set()
    from sim.manifests.units.deployed_parts import followed_parts  # noqa: PLC0415 - only GitOps objects need it

    return followed_parts(sets, scope, root)


def _by_folder(files: Sequence[ManifestSet]) -> list[ManifestSet]:
    folders: dict[Path, list[ManifestSet]] = defaultdict(list)
    for file in files:
        folders[file.paths[0].parent].append(file)
    return [join_sets([folder], own) for folder, own in folders.items()]


def _plain_parts(files: Sequence[ManifestSet], root: Path, *, is_named: bool) -> Iterator[Part]:
    """Files of one folder that define a workload differently, or are named after environments, are alternatives.

    Not if the user has named just that folder.
    """
    by_file = {file.paths[0]: file for file in files}
    for folder in _by_folder(files):
        rivals = (pair for pair in folder.conflicts if pair[0].file != pair[1].file)
        environments = {
            environment_in(manifest.file.stem)
            for manifest in folder.read
            if manifest.file and manifest.id.group == "apps"
        }
        if not is_named and "production" in environments and len(environments - {""}) > 1:
            files_of_folder = sorted(folder.entries)
            yield from (Part(file, by_file[file], environment=environment_in(file.stem)) for file in files_of_folder)
        elif not is_named and any(pair[0].id.group in {"apps", "extensions"} for pair in rivals):
            yield from (Part(file, by_file[file]) for file in sorted(folder.entries))
        else:
            yield Part(root if root.is_file() else folder.paths[0], folder)
