"""Gives a chart its dependencies in a copy: from the repository, and with ``--pull`` from chart repositories."""

from __future__ import annotations

import json
import os
import re
import shutil
import tempfile
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field
from pathlib import Path

from sim.errors import BadInput
from sim.manifests.read.chart_cache import Helm, NotDownloadedError, downloaded
from sim.manifests.read.chart_values import document_of
from sim.manifests.read.manifest_set import Location, Unread, UnreadCause
from sim.manifests.read.repository import CHART_FILE, Repository
from sim.support.marked_yaml import Plain
from sim.support.plain import at, entries, mapping
from sim.support.settings.remote_chart import RemoteChart

_LISTS = (CHART_FILE, "requirements.yaml")
_DEEPEST = 8
_NAME_OVERRIDES = ("fullnameOverride", "nameOverride")


@dataclass(slots=True)
class Chart:
    """A chart with its dependencies in place.

    ``folder`` can be rendered. ``local``: by name or alias, the dependencies that are folders of the repository.
    """

    folder: Path
    local: dict[str, Path] = field(default_factory=dict)
    absent: list[Unread] = field(default_factory=list)


@contextmanager
def with_dependencies(
    folder: Path, values: Sequence[Path], helm: Helm | None, *, always_copies: bool = False
) -> Iterator[Chart]:
    """Yields the chart with its dependencies in place. Without ``helm`` nothing is downloaded. Raises BadInput."""
    if not always_copies and not any(_missing(folder)):
        yield Chart(folder)
        return
    with tempfile.TemporaryDirectory(prefix="sim-chart-") as name:
        chart = Chart(Path(name, folder.name))
        given = [document_of(file).data for file in (folder / "values.yaml", *values)]
        _Copy(chart, Repository.around(folder), helm, given).add(folder, chart.folder)
        yield chart


def local_dependencies(folder: Path) -> Iterator[Path]:
    for _, _, dependency in _listed_dependencies(folder):
        if (source := str(dependency.get("repository"))).startswith("file://"):
            yield Path(os.path.realpath(folder / source.removeprefix("file://")))


def key_of_dependency(folder: Path, dependency_folder: Path) -> str:
    """The key under which a chart's values have those of its dependency: the alias, or else the name."""
    name = str(at(document_of(dependency_folder / CHART_FILE).data, "name"))
    aliases = (listed.get("alias") for _, _, listed in _listed_dependencies(folder) if listed.get("name") == name)
    return str(next(aliases, None) or name)


def is_downloaded_dependency(chart: Path) -> bool:
    """Whether the chart is in another's ``charts/``, which names a chart repository as its source."""
    if chart.parent.name != "charts":
        return False
    name = at(document_of(chart / CHART_FILE).data, "name")
    sources = (
        listed.get("repository")
        for _, _, listed in _listed_dependencies(chart.parent.parent)
        if listed.get("name") == name
    )
    return any(source and not str(source).startswith("file://") for source in sources)


def _listed_dependencies(folder: Path) -> Iterator[tuple[Path, int, Mapping[str, Plain]]]:
    for file in (folder / name for name in _LISTS):
        document = document_of(file)
        for index, dependency in enumerate(entries(at(document.data, "dependencies"))):
            yield file, document.position(("dependencies", index)).value.line, mapping(dependency)


def _missing(folder: Path) -> Iterator[tuple[Path, int, Mapping[str, Plain]]]:
    kept = list(folder.glob("charts/*"))
    names = {re.sub(r"-v?\d+\.\d.*\.tgz$", "", path.name) for path in kept}
    names |= {str(at(document_of(path / CHART_FILE).data, "name")) for path in kept if path.is_dir()}
    return (dependency for dependency in _listed_dependencies(folder) if str(dependency[2].get("name")) not in names)


@dataclass(frozen=True, slots=True)
class _Copy:
    chart: Chart
    repository: Repository
    helm: Helm | None
    values: Sequence[Plain]

    def add(self, source: Path, target: Path, depth: int = 0) -> None:
        if depth > _DEEPEST:
            raise BadInput(f"{source.name} depends on itself.", next_step="remove the cycle from the dependencies")
        try:
            shutil.copytree(source, target, ignore=self._not_copied, dirs_exist_ok=True)
        except OSError as error:
            raise BadInput(f"{source.name} cannot be copied: {str(error)[:200]}.") from error
        dropped: dict[Path, set[str]] = {}
        for file, line, dependency in _missing(source):
            name = str(dependency.get("name"))
            alias = str(dependency.get("alias") or dependency.get("name"))
            why = self._supply(source, target / "charts", dependency, depth)
            if why:
                dropped.setdefault(file, set()).add(name)
            if why and (depth or self._is_enabled(dependency)):
                next_step = "" if self.helm else f"--pull, or helm dependency build {source.name}"
                message = f"the dependency {name} {why}"
                names = frozenset({name, alias, *self._overridden_names(alias)})
                self.chart.absent.append(
                    Unread(UnreadCause.UNAVAILABLE, Location(file, line), message, next_step, names=names, part=name)
                )
        for file, gone in dropped.items():
            data = dict(mapping(document_of(file).data))
            data["dependencies"] = [
                dependency for dependency in entries(data["dependencies"]) if str(at(dependency, "name")) not in gone
            ]
            (target / file.name).write_text(json.dumps(data), encoding="utf-8")

    def _overridden_names(self, alias: str) -> Iterator[str]:
        """Yields what the values call a dependency's objects, in place of its name."""
        for values in self.values:
            yield from (str(name) for key in _NAME_OVERRIDES if (name := at(values, alias, key)))

    def _not_copied(self, folder: str, names: list[str]) -> list[str]:
        """Nothing from outside the repository, and no link to a folder above, which would be copied without end."""

        def is_safe(name: str) -> bool:
            path = self.repository.inside(Path(folder), name)
            return path is not None and (path.is_file() or (path.is_dir() and not Path(folder).is_relative_to(path)))

        return [name for name in names if name in {".git", "node_modules"} or not is_safe(name)]

    def _supply(self, source: Path, charts: Path, dependency: Mapping[str, Plain], depth: int) -> str:
        """Why it could not be; else empty."""
        name = str(dependency.get("name"))
        origin = str(dependency.get("repository") or "")
        if not origin.startswith("file://"):
            return _add_download(self.helm, dependency, charts) if self.helm and origin else "is not downloaded"
        folder = self.repository.inside(source, os.path.relpath(source / origin.removeprefix("file://"), source))
        if folder is None:
            return f"is outside the repository ({origin})"
        if not (folder / CHART_FILE).is_file():
            raise BadInput(f"its dependency {name} is not at {origin}.", next_step="correct its repository")
        if not depth:
            self.chart.local[str(dependency.get("alias") or name)] = folder
        self.add(folder, charts / re.sub(r"[^\w-]", "-", name), depth + 1)
        return ""

    def _is_enabled(self, dependency: Mapping[str, Plain]) -> bool:
        paths = (condition.strip().split(".") for condition in str(dependency.get("condition") or "").split(","))
        switches = (at(values, *path) for path in paths for values in reversed(self.values))
        return next((switch for switch in switches if isinstance(switch, bool)), True)


def _add_download(helm: Helm, dependency: Mapping[str, Plain], charts: Path) -> str:
    """Why it could not be added; else empty."""
    chart = RemoteChart(
        str(dependency["repository"]), str(dependency.get("name")), str(dependency.get("version") or "")
    )
    try:
        folder = downloaded(chart, helm)
    except NotDownloadedError as error:
        return str(error)
    # Under two aliases, a chart may be there in two versions.
    shutil.copytree(folder, charts / f"{folder.name}-{folder.parent.name}", dirs_exist_ok=True)
    return ""
