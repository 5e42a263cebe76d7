"""Reads what the user has named as one deployment: paths, Helm releases and rendered manifests."""

from __future__ import annotations

import json
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from functools import partial
from pathlib import Path

from sim.manifests.read.builds import AT_ONCE
from sim.manifests.read.chart_cache import NOT_DOWNLOADED_STEP, NotDownloadedError, downloaded
from sim.manifests.read.chart_options import ChartOptions
from sim.manifests.read.charts import read_chart
from sim.manifests.read.manifest_set import Location, ManifestSet, Unread, UnreadCause, join_sets
from sim.manifests.read.paths import (
    FoundSources,
    find_sources,
    in_namespace,
    read_found,
    template_files,
    unread_templates,
)
from sim.manifests.read.placeholders import substituted
from sim.manifests.read.recognising import is_never_deployed
from sim.manifests.read.repository import CHART_FILE
from sim.manifests.read.streams import read_stream
from sim.manifests.units.chart_parts import chart_as_given
from sim.manifests.units.following import follow
from sim.manifests.units.gitops import without_flux_itself
from sim.manifests.units.named import Named
from sim.manifests.units.part import Part
from sim.manifests.units.release_names import sharing_names, sharing_pods
from sim.manifests.units.repeats import each_source_once
from sim.manifests.units.scope import Scope
from sim.support.settings.deployments import HelmRelease
from sim.support.settings.helm_flags import HelmUse


def read_named(roots: Sequence[Path], named: Named, scope: Scope, namespace: str, base: Path) -> list[Part]:
    """Returns the parts: what is given first, and then what its Applications deploy."""
    prepare = partial(substituted, scope.variables)
    sets: list[ManifestSet] = []
    folders: list[Path] = []
    empty: list[Path] = []
    for root in roots:
        found = replace(find_sources(root, scope.charts), is_deployed=True)
        own = read_found(replace(found, charts=()), scope.charts, namespace, prepare)
        own.append(ManifestSet([root], (), list(unread_templates(_templates_not_named(found, roots)))))
        if not found.charts and not found.builds and not any(read.read or read.failures for read in own):
            empty.append(root)
        sets += map(without_flux_itself, own)
        folders += found.charts
    explicit = [
        in_namespace(read_stream(name, text, scope.repository, base, prepare), namespace)
        for name, text in named.streams.items()
    ]
    with ThreadPoolExecutor(AT_ONCE, thread_name_prefix="helm") as pool:
        explicit += pool.map(lambda release: _read_release(release, scope, namespace), named.releases)
    charts = _read_charts(folders, roots, scope, namespace)
    paths = [*roots, *(release.chart for release in named.releases), *map(Path, named.streams)]
    given = [*sets, *explicit, *(chart.manifests for chart in charts)]
    if any(read.read for read in given):  # else there is nothing to verify, which is an error of its own
        given += map(_without_objects, empty)
    top, *applications = follow(join_sets(paths, given), scope)
    deployed = [
        Part(branch.folder, replace(branch, by=None).manifests(()), application=by.id.name, cluster=branch.cluster)
        for branch in applications
        if (by := branch.by)
    ]
    given, kept = each_source_once(paths[0], given, deployed, explicit, drops_alternatives=named == Named())
    whole = join_sets(paths, given)
    if len(top.sets) > 1:
        whole = replace(replace(top, sets=[whole, *top.sets[1:]]).manifests(()), paths=paths)
    guesses = [
        guess for chart in charts if not chart.manifests.entries.isdisjoint(whole.entries) for guess in chart.guesses
    ]
    return [Part(paths[0], whole, guesses=tuple(guesses)), *kept]


def _templates_not_named(found: FoundSources, roots: Sequence[Path]) -> list[Path]:
    return [file for file in template_files(found, is_never_deployed) if file not in roots]


def _without_objects(root: Path) -> ManifestSet:
    message = f"{root.name} has no Kubernetes objects that sim can read"
    next_step = "pipe its rendered manifests into sim, or do not name it"
    return ManifestSet(
        [root], (), [Unread(UnreadCause.UNAVAILABLE, Location(root, 0), message, next_step, names=frozenset())]
    )


def _read_release(release: HelmRelease, scope: Scope, namespace: str) -> ManifestSet:
    # As JSON, a whole number would reach the templates as a float, and 10000000 be rendered as 1e+07.
    inline = [
        ("--set" if isinstance(value, int) else "--set-json", f"{name}={json.dumps(value, default=str)}")
        for name, value in release.settings.items()
    ]
    options = replace(
        scope.charts,
        values=[*release.values, *scope.charts.values],
        release=release.name,
        inline=inline,
        value_files=release.value_files,
        is_named=True,
        helm_use=HelmUse(release.helm_version, release.flags),
    )
    folder = _folder_of(release, options)
    if isinstance(folder, Unread):
        return ManifestSet([release.chart], (), [folder])
    namespace = release.namespace or namespace
    return in_namespace(read_chart(folder, options, namespace), namespace)


def _folder_of(release: HelmRelease, options: ChartOptions) -> Path | Unread:
    remote = release.remote
    if remote is None or release.chart.is_dir():
        return release.chart.resolve()
    why, next_step = "is not downloaded", "omit --no-pull once"
    if options.may_download:
        try:
            return downloaded(remote, options.helm)
        except NotDownloadedError as error:
            why, next_step = str(error), NOT_DOWNLOADED_STEP
    place = Location((release.named_in or release.chart).resolve(), 0)
    message = f"the chart {remote.name} {remote.version} {why}"
    return Unread(UnreadCause.UNAVAILABLE, place, message, next_step, part=f"release {release.name}")


def _read_charts(folders: Sequence[Path], roots: Sequence[Path], scope: Scope, namespace: str) -> list[Part]:
    """Helm gives no two charts one release name. They keep sim's default, as reports have it, unless they collide."""

    def read(own: Scope) -> list[Part]:
        named = {root.parent if root.name == CHART_FILE else root for root in roots}
        return [chart_as_given(folder, own, namespace, is_named=folder in named) for folder in folders]

    charts = read(scope)
    colliding = sharing_names(charts) | sharing_pods(charts)
    return read(replace(scope, named_apart=colliding)) if colliding else charts
