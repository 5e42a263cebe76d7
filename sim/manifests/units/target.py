"""What a GitOps object points at, and what the readers of such objects share."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from pathlib import Path

from sim.manifests.read.builds import read_build
from sim.manifests.read.chart_cache import NOT_DOWNLOADED_STEP, NotDownloadedError, downloaded
from sim.manifests.read.documents import Prepare
from sim.manifests.read.files import MAX_FILES
from sim.manifests.read.kustomizations import inputs_of
from sim.manifests.read.kustomize import Recipe
from sim.manifests.read.manifest_set import Manifest, ManifestSet, Unread, UnreadCause, join_sets
from sim.manifests.read.paths import read_file
from sim.manifests.read.repository import Repository
from sim.manifests.units.scope import Scope
from sim.support.marked_yaml import Plain
from sim.support.plain import texts
from sim.support.settings.remote_chart import RemoteChart, is_cached


@dataclass(frozen=True, slots=True)
class SourceFolder:
    """A folder of this repository. For a chart that ``is_downloaded``, that of the object which installs it."""

    folder: Path
    read: Callable[[], ManifestSet]
    is_downloaded: bool = False


@dataclass(frozen=True, slots=True, kw_only=True)
class Deployer:
    """A kind of GitOps object. ``is_apart``: what each deploys may be a unit of its own, in the ``cluster`` it names.

    ``needs``: the objects, by kind and name, without which its targets cannot be read as they are deployed.
    ``last_target_wins``: an object that several of its targets have is overridden on purpose.
    One that ``deploys_itself`` may patch the objects beside it, so it is followed before those.
    """

    group: str
    kind: str
    targets: Callable[[Manifest, Scope], Sequence[SourceFolder | Unread]]
    needs: Callable[[Manifest], Sequence[tuple[str, str]]] = lambda _: ()
    is_apart: bool = False
    last_target_wins: bool = False
    deploys_itself: Callable[[Manifest, Scope], bool] = lambda _by, _scope: False
    cluster: Callable[[Manifest], str] = lambda _: ""
    contradictions: Callable[[Manifest, ManifestSet], Sequence[Unread]] = lambda _by, _deployed: ()


def elsewhere(by: Manifest, why: str, *path: str | int, next_step: str = "") -> Unread:
    """Reports a source that is not in this repository.

    No ``names``: which pods it may supply follows from the object's namespace.
    """
    part = f"{by.id.kind} {by.id.name}"
    next_step = next_step or "verify what it deploys in a run of its own (sim docs deployments), and accept it here"
    return Unread(UnreadCause.UNAVAILABLE, by.locate(*path), f"{part} {why}", next_step, names=frozenset(), part=part)


def downloaded_for(by: Manifest, scope: Scope, chart: RemoteChart, *path: str | int) -> Path | Unread:
    """The folder of a chart that it installs from a chart repository."""
    what = f"installs the chart {chart.name} from a chart repository"
    if not scope.charts.pull:
        return elsewhere(by, what, *path, next_step="--pull, or accept it")
    try:
        return downloaded(chart, scope.charts.helm)
    except NotDownloadedError as error:
        return elsewhere(by, f"{what}, and that {error}", *path, next_step=NOT_DOWNLOADED_STEP)


def chart_source(by: Manifest, chart: Path, read: Callable[[], ManifestSet]) -> SourceFolder:
    """Units are named after their folders, which must not be those of the cache."""
    if is_cached(chart):
        return SourceFolder(by.locate().file.parent, read, is_downloaded=True)
    return SourceFolder(chart, read)


def repository_with(chart: Path, scope: Scope) -> Repository:
    """Where the files are that a GitOps object names beside a chart: those of a download are within it."""
    return Repository(chart) if is_cached(chart) else scope.repository


def folder_of(by: Manifest, scope: Scope, written: str, *path: str | int, is_certain: bool) -> Path | Unread:
    """Unless it ``is_certain`` that these files are meant, a path that is not here is in another repository."""
    folder = scope.repository.inside(scope.repository.root, written)
    if folder is not None and folder.is_dir() and (is_certain or folder != scope.repository.root):
        return folder
    if folder is not None and not is_certain:
        return elsewhere(by, f"points to another repository, revision or artifact: {written} is not here", *path)
    what = "leaves the repository" if folder is None else "is not a folder of this repository"
    message = f"{by.id.kind} {by.id.name}: {written} {what}"
    return Unread(UnreadCause.NOT_BUILT, by.locate(*path), message, "correct the path", names=frozenset())


def components_of(
    by: Manifest, scope: Scope, folder: Path, written: Plain, *path: str | int
) -> tuple[tuple[Path, ...], list[Unread]]:
    """The Kustomize components that it adds to a folder, and a report of each that is not in this repository."""
    components, unread = [], []
    for name in texts(written):
        component = None if "://" in name else scope.repository.inside(folder, name)
        if component:
            components.append(component)
        else:
            unread.append(replace(elsewhere(by, f"has a component outside this repository: {name}", *path), names=None))
    return tuple(components), unread


def beyond_the_limit(by: Manifest, files: Sequence[Path]) -> list[Unread]:
    """Reports a folder whose listing has stopped at the limit."""
    unread = replace(elsewhere(by, f"deploys more than {MAX_FILES} files, and not all were read"), names=None)
    return [unread] if len(files) > MAX_FILES else []


def read_recipe(recipe: Recipe, prepare: Prepare) -> ManifestSet:
    """Plain files that nothing changes are read without kustomize, which has no lines in its messages."""
    files = [resource for resource in recipe.resources if resource.is_file()]
    plain = [read_file(file, prepare) for file in files]
    plain = [replace(manifests, notes=()) for manifests in plain if manifests.read or manifests.failures]
    folders = [resource for resource in recipe.resources if resource.is_dir()]
    if not recipe.fields and not recipe.components:
        own = [Recipe(folder, (folder,), unrestricted=recipe.unrestricted) for folder in folders]
        built = [read_build(kustomization, inputs_of([kustomization.folder]), prepare) for kustomization in own]
        return join_sets([recipe.folder], [*built, *plain])
    failures = [failure for manifests in plain for failure in manifests.failures if not failure.doubtful]
    if failures or not (folders or plain):
        # Nothing of the folder is built, so the findings of other objects must reckon with any of it.
        return ManifestSet(
            [recipe.folder], (), [replace(failure, names=None) for failure in failures], entries=frozenset(files)
        )
    files = [manifests.paths[0] for manifests in plain]
    inputs = inputs_of([*folders, *recipe.components], files)
    whole = replace(recipe, resources=(*folders, *files), unrestricted=recipe.unrestricted or bool(files))
    return read_build(whole, inputs, prepare)
