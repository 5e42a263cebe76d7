"""Reads all parts of a folder."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from functools import partial
from pathlib import Path

from sim.manifests.read.builds import AT_ONCE
from sim.manifests.read.charts import CHART_FILE
from sim.manifests.read.manifest_set import ManifestSet, join_sets
from sim.manifests.read.paths import FoundSources, read_found
from sim.manifests.read.placeholders import substituted
from sim.manifests.read.recognising import environment_in
from sim.manifests.units.chart_parts import chart_parts
from sim.manifests.units.deployed_parts import deployed_by_chart, followed_parts, renders_applications
from sim.manifests.units.flux import without_flux_itself
from sim.manifests.units.part import Part
from sim.manifests.units.release_names import sharing_names, sharing_pods
from sim.manifests.units.target import Scope


def read_parts(found: FoundSources, scope: Scope, namespace: str) -> tuple[list[Part], ManifestSet]:
    """And the notes on what was left out. What a GitOps object deploys is read as it does, and only so."""
    *sets, notes = read_found(replace(found, charts=()), scope.charts, namespace, partial(substituted, scope.variables))
    files = set(found.files)
    plain = [manifests for manifests in sets if manifests.paths[0] in files and (manifests.read or manifests.failures)]
    built = [without_flux_itself(manifests) for manifests in sets if manifests.paths[0] not in files]
    parts, covered = followed_parts([*_by_folder(plain), *built], scope, found.root)
    for chart in found.charts:
        if chart / CHART_FILE not in covered and renders_applications(chart):
            parts += deployed_by_chart(chart, scope, namespace, found.root)
            covered.update({chart / CHART_FILE}, *(part.manifests.entries for part in parts))
    parts += (Part(manifests.paths[0], manifests) for manifests in built if not covered.issuperset(manifests.entries))
    left = [manifests for manifests in plain if not covered.issuperset(manifests.entries)]
    is_alone = not (parts or found.charts) and all(manifests.paths[0].parent == found.root for manifests in left)
    parts += _plain_parts(left, found.root, is_named=is_alone)
    is_named = bool(scope.charts.values) or found.charts == [found.root] or found.root.name == CHART_FILE
    charts = [chart for chart in found.charts if chart / CHART_FILE not in covered]
    variants = _variants(charts, scope, namespace, is_named=is_named)
    # Charts that share names are alternatives, and never in one unit.
    if colliding := sharing_pods(variants) - sharing_names(variants):
        variants = _variants(charts, replace(scope, named_apart=colliding), namespace, is_named=is_named)
    parts += variants
    return parts, notes


def _variants(charts: Sequence[Path], scope: Scope, namespace: str, *, is_named: bool) -> list[Part]:
    with ThreadPoolExecutor(AT_ONCE, thread_name_prefix="helm") as pool:
        variants = pool.map(lambda chart: chart_parts(chart, scope, namespace, is_named=is_named), charts)
        return [part for variant in variants for part in variant]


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
