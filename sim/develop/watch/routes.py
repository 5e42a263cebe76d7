"""Decides for each changed file whether it is copied into pods, rebuilds an image, or changes the manifests."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cache, cached_property
from pathlib import Path

from sim.engine.images.ignored_files import Patterns, ignored_in, possible_ignore_files
from sim.manifests.discover.model import Workload
from sim.manifests.read.files import SUFFIXES
from sim.manifests.read.repository import CHART_FILE
from sim.manifests.units.finding import Unit
from sim.support.settings.image_build import Build
from sim.support.settings.syncs import Sync


@dataclass(frozen=True, slots=True, eq=False)
class SyncRoute:
    """One container that gets the files of a ``sync``."""

    sync: Sync
    workload: Workload
    container: str
    image: str


@dataclass(slots=True)
class Work:
    """``files``: all that have caused it."""

    copies: dict[SyncRoute, set[Path]] = field(default_factory=dict)
    images: set[str] = field(default_factory=set)
    has_manifests: bool = False
    files: set[Path] = field(default_factory=set)


@dataclass(frozen=True)
class WatchedFiles:
    """``named`` are the paths, values and settings that the user has named. ``builds`` are by image.

    ``supplied`` are those of ``supply``. Unlike a manifest, one of them may be part of an image too, as a schema is.
    """

    unit: Unit
    named: Collection[Path]
    builds: Mapping[str, Build]
    routes: Sequence[SyncRoute]
    supplied: Collection[Path] = ()

    @cached_property
    def roots(self) -> set[Path]:
        own = {*self._read, *self._charts, *(route.sync.path for route in self.routes)}
        own |= {path.resolve() for path in (*self.named, *self.supplied)}
        for build in self.builds.values():
            own |= {build.folder.resolve(), *_recipe_of(build)}
        return {root for root in own if own.isdisjoint(root.parents)}

    def is_ignored(self, path: Path) -> bool:
        is_applied = self._is_manifest(path) or self._is_supplied(path)
        return not (is_applied or any(self._images_with(path)) or any(self._routes_of(path)))

    def work_for(self, changed: Iterable[Path]) -> Work:
        work = Work()
        for path in filter(lambda path: not self.is_ignored(path), changed):
            routes = list(self._routes_of(path))
            for route in routes:
                work.copies.setdefault(route, set()).add(path)
            work.images.update(image for image in self._images_with(path) if not self._is_copied(image, routes))
            work.has_manifests |= self._is_manifest(path) and (not routes or path in self._read)
            work.has_manifests |= self._is_supplied(path)
            work.files.add(path)
        return work

    def _is_supplied(self, path: Path) -> bool:
        return any(path.is_relative_to(supplied.resolve()) for supplied in self.supplied)

    def _is_copied(self, image: str, routes: Collection[SyncRoute]) -> bool:
        """Whether each container that runs the image gets the file. Any other needs a new image."""
        served = {(route.workload.id, route.container) for route in routes}
        lasting = (workload for workload in self.unit.inventory.workloads if not workload.runs_to_completion)
        users = {
            (own.id, each.name) for own in lasting for each in own.containers if each.image == image and not each.init
        }
        return bool(users) and users <= served

    def _routes_of(self, path: Path) -> Iterator[SyncRoute]:
        for route in (route for route in self.routes if path.is_relative_to(route.sync.path)):
            sync, build = route.sync, self.builds.get(route.image)
            is_wanted = not sync.include or path == sync.path or _matches(_patterns(sync.include), path, sync.path)
            is_kept_out = build and (path in _recipe_of(build) or self._is_excluded(path, route.image))
            if is_wanted and not is_kept_out and not _matches(_patterns(sync.ignore), path, sync.path):
                yield route

    def _images_with(self, path: Path) -> Iterator[str]:
        for image, build in self.builds.items():
            is_in_context = path.is_relative_to(build.folder.resolve()) and not self._is_excluded(path, image)
            if path in _recipe_of(build) or (is_in_context and not self._is_only_a_manifest(path)):
                yield image

    def _is_excluded(self, path: Path, image: str) -> bool:
        return _matches(self._exclusions[image], path, self.builds[image].folder.resolve())

    @cached_property
    def _exclusions(self) -> Mapping[str, Patterns]:
        """By image: those of one context may have different ones."""
        return {image: ignored_in(build) for image, build in self.builds.items()}

    def _is_only_a_manifest(self, path: Path) -> bool:
        """A context is often the whole repository. An edit of its manifests, or a report, is no reason for a build."""
        return path in self._read or not self._charts.isdisjoint(path.parents) or _is_a_report(path)

    def _is_manifest(self, path: Path) -> bool:
        if path in self._read or path in self._folders or not self._charts.isdisjoint(path.parents):
            return True
        is_below = any(path.is_relative_to(named.resolve()) for named in self.named)
        return is_below and path.suffix in SUFFIXES and not _is_a_report(path)

    @cached_property
    def _read(self) -> set[Path]:
        manifests = self.unit.manifests
        named = (path.resolve() for path in self.named if not path.is_dir())
        return {*manifests.entries, *manifests.used, *self.unit.values_files, *named}

    @cached_property
    def _folders(self) -> set[Path]:
        """One that is moved away takes its files with it."""
        return {folder for file in self._read for folder in file.parents}

    @cached_property
    def _charts(self) -> set[Path]:
        return {file.parent for file in self._read if file.name == CHART_FILE}


def _matches(patterns: Patterns, path: Path, folder: Path) -> bool:
    return path.is_relative_to(folder) and patterns.matches(path.relative_to(folder))


@cache
def _patterns(lines: tuple[str, ...]) -> Patterns:
    return Patterns(lines)


def _recipe_of(build: Build) -> set[Path]:
    return {file.resolve() for file in (build.folder / build.dockerfile, *possible_ignore_files(build))}


def _is_a_report(path: Path) -> bool:
    return path.is_relative_to(Path("reports").resolve())
