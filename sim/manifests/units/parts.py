"""The smallest things that a folder can deploy: leaf kustomizations, charts with their values, folders of files."""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path

from sim.manifests.discover.containers import at
from sim.manifests.read.builds import AT_ONCE
from sim.manifests.read.chart_values import text_of
from sim.manifests.read.charts import CHART_FILE, DEFAULT_RELEASE, ChartOptions, read_chart
from sim.manifests.read.installers import Installation, installations_of
from sim.manifests.read.manifest_set import Manifest, ManifestSet, joined
from sim.manifests.read.paths import Found, in_namespace, read_found
from sim.manifests.read.pipelines import has_empty_values, helmfile_of
from sim.manifests.read.placeholders import substituted
from sim.manifests.read.recognising import OF_ENVIRONMENTS, environment_in, environment_named
from sim.manifests.read.repository import Repository
from sim.manifests.units.flux import without_flux_itself
from sim.manifests.units.following import Branch, deployers_in, folders_named, follow
from sim.manifests.units.target import Scope

_VALUES = re.compile(r"(?:values[-_.](.+)|(.+)[-_.]values)\.ya?ml")
_APPLICATION = re.compile(r"^kind: Application(?:Set)?\s*$", re.MULTILINE)
_VALUES_FOLDERS = ("values", "envs", "environments")


@dataclass(frozen=True, slots=True, order=True)
class Root:
    """An Application that deploys others, from ``folder``. Without a ``name``: the ApplicationSets of a folder."""

    folder: Path
    name: str


@dataclass(frozen=True, slots=True, eq=False)
class Part:
    """``path`` is a folder, or a file that others beside it exclude. ``values``: a chart's own file for one variant.

    ``application`` deploys it, into ``cluster``. ``environment``: the one that a file is named after.
    """

    path: Path
    manifests: ManifestSet
    values: Path | None = None
    application: str = ""
    cluster: str = ""
    environment: str = ""
    roots: frozenset[Root] = frozenset()
    other_clusters: frozenset[str] = frozenset()
    """Those that get the same objects."""
    is_installed: bool = False
    """A script of the repository installs the chart with these values."""

    @property
    def is_deployed(self) -> bool:
        """Whether a GitOps object of the repository deploys it."""
        return bool(self.application or self.manifests.around.followed)

    @property
    def is_chart(self) -> bool:
        return (self.path / CHART_FILE).is_file()


def variant_of(values: Path) -> str:
    """``production`` of ``values-production.yaml``."""
    named = _VALUES.fullmatch(values.name)
    return (named[1] or named[2]) if named else values.stem


def read_parts(found: Found, scope: Scope, namespace: str) -> tuple[list[Part], ManifestSet]:
    """And the notes on what was left out. What a GitOps object deploys is read as it does, and only so."""
    *sets, notes = read_found(replace(found, charts=()), scope.charts, namespace, partial(substituted, scope.variables))
    files = set(found.files)
    plain = [each for each in sets if each.paths[0] in files and (each.read or each.failures)]
    built = [without_flux_itself(each) for each in sets if each.paths[0] not in files]
    parts, covered = _followed([*_by_folder(plain), *built], scope, found.root)
    for chart in () if scope.as_released else found.charts:
        if chart / CHART_FILE not in covered and _renders_applications(chart):
            parts += _deployed_by_chart(chart, scope, namespace, found.root)
            covered.update({chart / CHART_FILE}, *(part.manifests.entries for part in parts))
    parts += (Part(each.paths[0], each) for each in built if not _is_covered(each, covered))
    left = [each for each in plain if not _is_covered(each, covered)]
    is_alone = not (parts or found.charts) and all(each.paths[0].parent == found.root for each in left)
    parts += _plain_parts(left, found.root, is_named=is_alone)
    is_named = bool(scope.charts.values) or found.charts == [found.root] or found.root.name == CHART_FILE
    with ThreadPoolExecutor(AT_ONCE, thread_name_prefix="helm") as pool:
        charts = (each for each in found.charts if each / CHART_FILE not in covered)
        variants = pool.map(lambda each: _chart_parts(each, scope, namespace, is_named=is_named), charts)
        parts += (part for each in variants for part in each)
    return parts, notes


def _is_covered(found: ManifestSet, covered: set[Path]) -> bool:
    return found.entries <= covered


def _by_folder(files: Sequence[ManifestSet]) -> list[ManifestSet]:
    folders: dict[Path, list[ManifestSet]] = defaultdict(list)
    for each in files:
        folders[each.paths[0].parent].append(each)
    return [joined([folder], own) for folder, own in folders.items()]


def _followed(sets: Sequence[ManifestSet], scope: Scope, root: Path) -> tuple[list[Part], set[Path]]:
    """And the files that were read on the way. It begins with the sets that no other points at."""
    pointing = [each for each in sets if deployers_in(each)]
    known = {(one.id.kind, one.id.namespace, one.id.name): one for each in sets for one in each.read}
    scope = replace(scope, objects=known)
    named = defaultdict(list)
    for each in pointing:
        for folder in folders_named(each, scope):
            named[folder].append(each)

    def pointers(one: ManifestSet) -> int:
        folders = (one.paths[0], *one.paths[0].parents)
        return len({id(other) for folder in folders for other in named.get(folder, ()) if other is not one})

    parts, covered = list[Part](), set[Path]()
    for first in sorted(pointing, key=lambda each: (pointers(each), len(each.paths[0].parts))):
        if _is_covered(first, covered):
            continue
        # Each cluster has settings of its own under the same names. Only its sources may be applied by hand.
        sources = {key: each for key, each in known.items() if each.id.group.startswith("source.")}
        branches = follow(first, replace(scope, objects=sources))
        apart = [each.by for each in branches if each.by]
        roots = {branch.root: _root_of(branch.root, branches) for branch in branches if branch.root}
        for branch in branches:
            own_roots = [roots[by] for by in roots if by is branch.root or branch.by is None]
            manifests, path = branch.manifests(apart), branch.folder
            path = path.parent if path.name == "flux-system" and path != root else path
            application = branch.by.id.name if branch.by else ""
            part = Part(path, manifests, application=application, cluster=branch.cluster, roots=frozenset(own_roots))
            parts.append(part if scope.as_released else replace(part, environment=_environment_of(branch)))
            covered |= manifests.entries
    return _each_once([each for each in parts if each.manifests.read or each.manifests.failures]), covered


def _renders_applications(chart: Path) -> bool:
    return any(_APPLICATION.search(text_of(file)) for file in chart.glob("templates/**/*") if file.is_file())


def _deployed_by_chart(chart: Path, scope: Scope, namespace: str, folder: Path) -> Iterator[Part]:
    """Each variant of a chart of Applications is a root, although no Application names it."""
    for variant in _chart_parts(chart, scope, namespace, is_named=bool(scope.charts.values)):
        parts, _ = _followed([variant.manifests], scope, folder)
        if variant.values is None and has_empty_values(chart):  # it passes on what sim does not know
            parts = [
                replace(part, manifests=_with_doubts(part.manifests)) if part.application else part for part in parts
            ]
        if any(part.application for part in parts):
            root = Root(chart, variant_of(variant.values) if variant.values else chart.name)
            deploys_itself = any(part.application and part.path == chart for part in parts)
            yield from (
                replace(part, roots=frozenset({root})) for part in parts if part.application or not deploys_itself
            )
        else:
            yield variant


def _with_doubts(found: ManifestSet) -> ManifestSet:
    return replace(found, failures=[replace(failure, doubtful=True) for failure in found.failures])


def _root_of(by: Manifest, branches: Sequence[Branch]) -> Root:
    own = (Root(branch.folder, by.id.name) for branch in branches if branch.by is by)
    return next(own, Root(branches[0].folder, ""))


def _environment_of(branch: Branch) -> str:
    """Returns the one that an Application's namespace or name ends with, unless its folder has another's name."""
    if branch.by is None or branch.folder.parent.name in OF_ENVIRONMENTS or environment_named(branch.folder.name):
        return ""
    names = (str(at(branch.by.data, "spec", "destination", "namespace")), branch.by.id.name)
    return next(filter(None, (environment_named(name.rpartition("-")[2]) for name in names)), "")


def _each_once(parts: Sequence[Part]) -> list[Part]:
    """Applications that deploy the same objects from one folder, perhaps to many clusters, make one part."""
    kept: dict[Path, list[Part]] = defaultdict(list)
    for part in parts:
        same = kept[part.path]
        deployed = [each.data for each in part.manifests.read[1:]]
        for index, other in enumerate(same):
            theirs = [each.data for each in other.manifests.read[1 : len(deployed) + 1]]
            rest = other.manifests.read[len(deployed) + 1 :]
            if (
                part.application
                and other.application
                and part.roots == other.roots
                and deployed == theirs
                and all(e.id.kind == "Application" for e in rest)
            ):
                own = replace(part.manifests, read=part.manifests.read[:1])
                manifests = joined([part.path], [other.manifests, own])
                same[index] = replace(other, manifests=manifests, other_clusters=other.other_clusters | {part.cluster})
                break
        else:
            same.append(part)
    return [each for same in kept.values() for each in same]


def _plain_parts(files: Sequence[ManifestSet], root: Path, *, is_named: bool) -> Iterator[Part]:
    """Files of one folder that define a workload differently, or are named after environments, are alternatives.

    Not if the user has named just that folder.
    """
    by_file = {each.paths[0]: each for each in files}
    for folder in _by_folder(files):
        rivals = (pair for pair in folder.conflicts if pair[0].file != pair[1].file)
        environments = {environment_in(each.file.stem) for each in folder.read if each.file and each.id.group == "apps"}
        if not is_named and "production" in environments and len(environments - {""}) > 1:
            files_of_folder = sorted(folder.entries)
            yield from (Part(file, by_file[file], environment=environment_in(file.stem)) for file in files_of_folder)
        elif not is_named and any(pair[0].id.group in {"apps", "extensions"} for pair in rivals):
            yield from (Part(file, by_file[file]) for file in sorted(folder.entries))
        else:
            yield Part(root if root.is_file() else folder.paths[0], folder)


def _chart_parts(folder: Path, scope: Scope, namespace: str, *, is_named: bool) -> list[Part]:
    """Its default values are no variant where they only lie under those of its environments."""
    charts = scope.charts
    if charts.release == DEFAULT_RELEASE and (helmfile := helmfile_of(folder)):
        charts = replace(charts, release=helmfile.name or charts.release)
        namespace = namespace or helmfile.namespace

    installations = [] if scope.as_released else installations_of(folder, scope.repository)

    def part(values: Path | None) -> Part:
        options = replace(charts, values=[values]) if values else charts
        found = read_chart(folder, options, namespace)
        own = namespace or _implied_namespace(found, installations)
        if own != namespace:
            found = read_chart(folder, options, own)
        is_installed = any(values in each.values and not each.is_example for each in installations)
        return Part(folder, in_namespace(found, own), values, is_installed=is_installed)

    default = part(None)
    if is_named and (default.manifests.read or scope.charts.values):
        return [default]
    files = sorted(_values_files(folder))
    # A file that a script lays over others is no variant by itself.
    meant = (each for each in installations if not (each.is_example and default.manifests.read))
    installed = {each.values[-1]: each for each in meant if _needs_its_own_rendering(each, files)}
    parts = [part(file) for file in files if file not in installed]
    parts += (_as_installed(folder, installation, charts, namespace) for installation in installed.values())
    alike = [each for each in parts if _has_same_result(each.manifests, default.manifests)]
    variants = [each for each in parts if each not in alike]
    environments = sum(bool(environment_named(variant_of(each))) for each in files)
    is_only_base = len(variants) > 1 and environments > 1
    needs_values = not default.manifests.read and any(each.manifests.read for each in variants)
    notes = []
    if alike:
        why = "they render the same" if default.manifests.read else "it fails in the same way with them"
        names = ", ".join(each.values.name for each in alike if each.values)
        notes.append(f"Helm chart {folder.name}: no unit of their own, because {why} as with its defaults: {names}")
    if needs_values and default.manifests.failures:
        failure = default.manifests.failures[0]
        place = f"{failure.location.relative_to(folder)}:{failure.location.line}"
        notes.append(f"Helm chart {folder.name}: not verified with its default values alone, which fail at {place}")
    kept = variants if is_only_base or needs_values else [default, *variants]
    return [replace(each, manifests=replace(each.manifests, notes=[*each.manifests.notes, *notes])) for each in kept]


def _needs_its_own_rendering(installation: Installation, usual_files: Sequence[Path]) -> bool:
    return len(installation.values) > 1 or any(file not in usual_files for file in installation.values)


def _as_installed(folder: Path, installation: Installation, charts: ChartOptions, namespace: str) -> Part:
    namespace = namespace or installation.namespace
    release = installation.release if charts.release == DEFAULT_RELEASE else ""
    options = replace(charts, values=installation.values, release=release or charts.release)
    manifests = in_namespace(read_chart(folder, options, namespace), namespace)
    last = installation.values[-1]
    return Part(
        folder, manifests, last, environment=environment_in(f"{last.stem} {last.parent.name}"), is_installed=True
    )


def _implied_namespace(found: ManifestSet, installations: Sequence[Installation]) -> str:
    """Returns a script's namespace if some of the objects name it: the others must not end up elsewhere."""
    written = {manifest.id.namespace for manifest in found.read}
    return next((each.namespace for each in installations if each.namespace and each.namespace in written), "")


def _has_same_result(first: ManifestSet, second: ManifestSet) -> bool:
    return first.objects == second.objects and first.failures == second.failures


def _values_files(chart: Path) -> Iterator[Path]:
    yield from (each for each in chart.iterdir() if _VALUES.fullmatch(each.name) and each.is_file())
    yield from (each for name in _VALUES_FOLDERS for each in (chart / name).glob("*.y*ml") if each.is_file())
    if len(list(chart.parent.glob(f"*/{CHART_FILE}"))) == 1 and chart != Repository.around(chart).root:
        beside = (each for each in chart.parent.iterdir() if _VALUES.fullmatch(each.name) and each.is_file())
        yield from (each for each in beside if environment_in(variant_of(each)))
