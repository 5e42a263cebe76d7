"""A copy of the user's manifests. Fixes are written there, and nowhere else."""

from __future__ import annotations

import os
import shutil
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from pathlib import Path

from sim.errors import BadInput
from sim.manifests.read.ownership import why_vendored
from sim.manifests.read.repository import CHART_FILE, Repository
from sim.manifests.units.finding import Unit
from sim.manifests.units.named import Named
from sim.support.settings.remote_chart import is_cached
from sim.verify.fixes.change import NoPatchError
from sim.verify.fixes.source_edits import SourceEdit
from sim.verify.sources import Sources

_SUFFIXES = frozenset(
    {".yaml", ".yml", ".json", ".env", ".toml", ".conf", ".cnf", ".ini", ".properties", ".sh", ".sql"}
)
_NEVER_READ = frozenset({".git", "node_modules", ".venv"})


class Tree:
    """The copy. Each file keeps its absolute path below ``scratch``, so that relative names stay the same."""

    def __init__(self, sources: Sources, units: Sequence[Unit], scratch: Path, reports: Path) -> None:
        """Copies all that the units may read, but not the folder ``reports``. Raises OSError."""
        repository = Repository.around(sources.folder.resolve())
        self._scratch = scratch
        self._unit_names = [unit.name for unit in units]
        self._originals: dict[Path, str] = {}
        self._why_vendored: dict[Path, str] = {}
        self.root = self._scratch_path(repository.root)
        neighbourhood = _neighbourhood(units, repository)
        self._neighbourhood = self._scratch_path(neighbourhood)
        for file in _files_to_copy(sources, units, neighbourhood, reports):
            self._copy(file.absolute())
        self._link_git_files(repository)
        self.sources = sources.moved(lambda path: self._scratch_path(path.resolve()))

    def _scratch_path(self, path: Path) -> Path:
        return self._scratch / path.relative_to(path.anchor)

    def _link_git_files(self, repository: Repository) -> None:
        """Makes the copy look like the same repository, because GitOps objects name it by its remotes."""
        (self.root / ".git").mkdir(parents=True, exist_ok=True)
        if repository.git is None:
            return
        for name in ("config", "HEAD"):
            if (repository.git / name).is_file():
                (self.root / ".git" / name).symlink_to(repository.git / name)

    def _copy(self, file: Path) -> None:
        """Copies a file, a folder or a link. A link leads to the copy of its target, never into the user's tree."""
        copy = self._scratch_path(file)
        target = Path(os.path.realpath(file))
        if os.path.lexists(copy) or not target.exists():
            return
        copy.parent.mkdir(parents=True, exist_ok=True)
        if target != file:
            self._copy(target)
            if not os.path.lexists(copy):
                copy.symlink_to(self._scratch_path(target))
        elif file.is_dir():
            copy.mkdir()
        elif file.is_file() and os.access(file, os.R_OK):
            shutil.copyfile(file, copy)

    def as_given(self, text: str) -> str:
        """The text with the user's paths in place of the copy's."""
        return text.replace(str(self._scratch), "")

    def units(self) -> list[Unit]:
        """The units that were verified, as the copy has them now. Raises BadInput."""
        units = self.sources.all_units()
        by_name = {self.as_given(unit.name): unit for unit in units}
        verified = [by_name[name] for name in self._unit_names if name in by_name]
        return verified or units

    def neighbours(self) -> list[Unit]:
        """All units that may share a file with those that were verified, as the copy has them now."""
        plain = replace(self.sources, values=(), units=())
        units = []
        for sources in (
            *plain.named_deployments().values(),
            replace(plain, paths=(self._neighbourhood,), named=Named()),
        ):
            with suppress(BadInput):  # such as too many files
                units += sources.all_units()
        return units

    def in_repository(self, file: Path) -> Path:
        """The user's file of which this is the copy."""
        return Path(self.as_given(str(file.resolve())))

    def why_vendored(self, file: Path) -> str:
        """See :func:`.ownership.why_vendored`. Only the user's tree has the files that record a checksum."""
        if file not in self._why_vendored:
            self._why_vendored[file] = why_vendored(self.in_repository(file))
        return self._why_vendored[file]

    def read(self, file: Path) -> str:
        """The file's current text. Raises NoPatchError for one that is neither the user's nor a downloaded chart's."""
        if not is_cached(self.in_repository(file)):
            self._require_inside(file)
        try:
            return file.read_bytes().decode("utf-8")
        except (OSError, UnicodeDecodeError) as error:
            raise NoPatchError(f"{file.name} cannot be read as UTF-8") from error

    def _require_inside(self, file: Path) -> None:
        if not file.resolve().is_relative_to(self.root):
            raise NoPatchError(f"{file.name} is outside the repository")

    def original(self, file: Path) -> str:
        """The file's text before any fix; empty for one that a fix creates."""
        if file not in self._originals:
            self._require_inside(file)
            self._originals[file] = self.read(file) if file.exists() else ""
        return self._originals[file]

    def name_of(self, file: Path) -> str:
        """The file's path in the repository, as a patch names it."""
        return file.resolve().relative_to(self.root).as_posix()

    def texts_with(self, edits: Iterable[SourceEdit], texts: Mapping[Path, str]) -> dict[Path, str]:
        """Applies the edits on top of ``texts``, the files that are edited already. Raises NoPatchError."""
        edited = dict(texts)
        for edit in edits:
            file = edit.file.resolve()
            edited[file] = edit.applied_to(edited.get(file) or self.original(file))
        return edited

    def write(self, texts: Mapping[Path, str]) -> None:
        """Writes these texts, and restores all other files to what the user has."""
        for file, original in self._originals.items():
            if text := texts.get(file, original):
                file.write_bytes(text.encode("utf-8"))
            elif not self.in_repository(file).exists():
                file.unlink(missing_ok=True)


def _neighbourhood(units: Sequence[Unit], repository: Repository) -> Path:
    """The repository. Outside of Git its root may be a home directory, so there it is the folder around the units."""
    folders = [file.parent for unit in units for file in unit.manifests.entries if file.is_relative_to(repository.root)]
    return repository.root if repository.git or not folders else Path(os.path.commonpath(folders))


def _files_to_copy(sources: Sources, units: Sequence[Unit], neighbourhood: Path, reports: Path) -> set[Path]:
    """What the user named, what the units have read, and what they may read after a fix."""
    paths = {path.resolve() for path in sources.paths}
    values = {file.resolve() for file in sources.values}
    read = {file for unit in units for file in (*unit.manifests.entries, *unit.manifests.used, *unit.values_files)}
    folders = {*paths, neighbourhood, *(file.parent for file in read if file.name == CHART_FILE)}
    files = paths | values | read
    for folder in folders:
        files.update(_possible_sources(folder, reports.resolve()))
    return files


def _possible_sources(top: Path, reports: Path) -> Iterator[Path]:
    """The files below ``top`` that may be manifests, all files of a chart, and the links to folders."""
    charts: list[Path] = []
    for folder_name, subfolders, files in os.walk(top):
        folder = Path(folder_name)
        subfolders[:] = [name for name in subfolders if name not in _NEVER_READ and folder / name != reports]
        if CHART_FILE in files:
            charts.append(folder)
        is_in_chart = any(map(folder.is_relative_to, charts))
        yield from (folder / name for name in subfolders if (folder / name).is_symlink())
        yield from (folder / name for name in files if is_in_chart or Path(name).suffix in _SUFFIXES)
