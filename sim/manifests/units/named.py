"""Reads what the user has named as one deployment: paths, Helm releases and rendered manifests."""

from __future__ import annotations

import json
from collections.abc import Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field, replace
from functools import partial
from pathlib import Path

from sim.manifests.read.builds import AT_ONCE
from sim.manifests.read.charts import CHART_FILE, read_chart
from sim.manifests.read.manifest_set import ManifestSet, join_sets
from sim.manifests.read.paths import find_sources, in_namespace, read_found
from sim.manifests.read.placeholders import substituted
from sim.manifests.read.streams import read_stream
from sim.manifests.units.chart_parts import chart_as_given
from sim.manifests.units.flux import without_flux_itself
from sim.manifests.units.following import follow
from sim.manifests.units.grouping import group_of, is_workload
from sim.manifests.units.part import Part
from sim.manifests.units.release_names import sharing_names, sharing_pods
from sim.manifests.units.target import Scope
from sim.support.settings.deployments import HelmRelease
from sim.support.wording import some


@dataclass(frozen=True, slots=True, kw_only=True)
class Named:
    """What is deployed beside some paths. ``name``: that of ``sim.toml``. ``streams``: each pipe's text by its name."""

    name: str = ""
    releases: tuple[HelmRelease, ...] = ()
    namespace: str = ""
    variables: Mapping[str, str] = field(default_factory=dict, repr=False)
    streams: Mapping[str, str] = field(default_factory=dict, repr=False)


def read_named(roots: Sequence[Path], named: Named, scope: Scope, namespace: str, base: Path) -> list[Part]:
    """Returns the parts: what is given first, and then what its Applications deploy."""
    prepare = partial(substituted, scope.variables)
    sets: list[ManifestSet] = []
    folders: list[Path] = []
    for root in roots:
        found = find_sources(root, scope.charts)
        sets += map(without_flux_itself, read_found(replace(found, charts=()), scope.charts, namespace, prepare))
        folders += found.charts
    for name, text in named.streams.items():
        sets.append(in_namespace(read_stream(name, text, scope.repository, base, prepare), namespace))
    with ThreadPoolExecutor(AT_ONCE, thread_name_prefix="helm") as pool:
        sets += pool.map(lambda release: _read_release(release, scope, namespace), named.releases)
    charts = _read_charts(folders, roots, scope, namespace)
    paths = [*roots, *(release.chart for release in named.releases), *map(Path, named.streams)]
    given = join_sets(paths, [*sets, *(chart.manifests for chart in charts)])
    own, *applications = follow(given, scope)
    guesses = tuple(guess for chart in charts for guess in chart.guesses)
    first = Part(paths[0], given if len(own.sets) == 1 else replace(own.manifests(()), paths=paths), guesses=guesses)
    deployed = [
        Part(branch.folder, replace(branch, by=None).manifests(()), application=by.id.name, cluster=branch.cluster)
        for branch in applications
        if (by := branch.by)
    ]
    kept = _without_repeats(first, deployed, given, drops_alternatives=named == Named())
    if left_out := [part.application for part in deployed if part not in kept]:
        note = f"not followed, because these paths contain what they deploy, or an alternative to it: {some(left_out)}"
        first = replace(first, manifests=replace(first.manifests, notes=[*first.manifests.notes, note]))
    return [first, *kept]


def _read_release(release: HelmRelease, scope: Scope, namespace: str) -> ManifestSet:
    # As JSON, a whole number would reach the templates as a float, and 10000000 be rendered as 1e+07.
    inline = [
        ("--set" if isinstance(value, int) else "--set-json", f"{name}={json.dumps(value, default=str)}")
        for name, value in release.settings.items()
    ]
    options = replace(scope.charts, values=[*release.values, *scope.charts.values], release=release.name, inline=inline)
    namespace = release.namespace or namespace
    return in_namespace(read_chart(release.chart.resolve(), options, namespace), namespace)


def _read_charts(folders: Sequence[Path], roots: Sequence[Path], scope: Scope, namespace: str) -> list[Part]:
    """Helm gives no two charts one release name. They keep sim's default, as reports have it, unless they collide."""

    def read(own: Scope) -> list[Part]:
        named = {root.parent if root.name == CHART_FILE else root for root in roots}
        return [chart_as_given(folder, own, namespace, is_named=folder in named) for folder in folders]

    charts = read(scope)
    colliding = sharing_names(charts) | sharing_pods(charts)
    return read(replace(scope, named_apart=colliding)) if colliding else charts


def _without_repeats(
    first: Part, deployed: Sequence[Part], given: ManifestSet, *, drops_alternatives: bool
) -> list[Part]:
    """Returns those that the given paths do not contain. Several paths are one unit, which has no alternatives."""
    kept = []
    groups = [group_of(first, first.path)] if drops_alternatives else []
    for part in (part for part in deployed if part.manifests.entries.isdisjoint(given.entries)):
        if drops_alternatives:
            group = group_of(replace(part, cluster=""), first.path)
            if any(map(group.excludes, groups)):
                continue
            groups.append(group)
        kept.append(part)
    return kept


def by_cluster(parts: Sequence[Part]) -> Mapping[str, list[Part]]:
    """Divides the parts among the clusters that get workloads. The other parts go with each."""
    clusters = [part.cluster for part in parts if part.cluster and any(map(is_workload, part.manifests.read))]
    return {
        cluster: [part for part in parts if part.cluster == cluster or part.cluster not in clusters]
        for cluster in dict.fromkeys(clusters or [""])
    }
