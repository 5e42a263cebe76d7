"""A copy of the user's manifests. Fixes are written there, and nowhere else."""

from __future__ import annotations

import os
import shutil
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from pathlib import Path

from sim.manifests.read.repository import CHART_FILE, Repository
from sim.manifests.units.finding import Unit
from sim.verify.fixes.change import NoPatchError
from sim.verify.fixes.source_edits import SourceEdit
from sim.verify.sources import Sources

_SUFFIXES = frozenset({".yaml", ".yml", ".json", ".env", ".toml"})
_NEVER_READ = frozenset({".git", "node_modules", ".venv"})


class Tree:
    """Each file has its absolute path again below ``scratch``, so that relative names stay the same."""

    def __init__(self, sources: Sources, units: Sequence[Unit], scratch: Path, reports: Path) -> None:
        """Raises OSError."""
        repository = Repository.around(sources.paths[0].resolve())
        self._scratch, self._names = scratch, [each.name for each in units]
        self._originals: dict[Path, str] = {}
        self.root = self._moved(repository.root)
        paths, values = (tuple(each.resolve() for each in own) for own in (sources.paths, sources.values))
        read = {file for unit in units for file in (*unit.manifests.entries, *unit.manifests.used, *unit.values)}
        charts = [each.parent for each in read if each.name == CHART_FILE]
        folders = {*paths, *charts, *[repository.root] * (repository.git is not None)}
        for file in {*read, *values, *paths, *_files(folders, reports.resolve())}:
            self._copy(file.absolute())
        (self.root / ".git").mkdir(parents=True, exist_ok=True)
        for name in ("config", "HEAD") if repository.git else ():  # GitOps objects name it by its remotes
            if repository.git and (repository.git / name).is_file():
                (self.root / ".git" / name).symlink_to(repository.git / name)
        moved = tuple(map(self._moved, paths)), tuple(map(self._moved, values))
        self.sources = replace(sources, paths=moved[0], values=moved[1], base=self._moved(sources.base.resolve()))

    def _moved(self, path: Path) -> Path:
        return self._scratch / path.relative_to(path.anchor)

    def _copy(self, file: Path) -> None:
        """A link leads to the copy of its target, never back into the user's tree."""
        copy, target = self._moved(file), Path(os.path.realpath(file))
        if os.path.lexists(copy) or not target.exists():
            return
        copy.parent.mkdir(parents=True, exist_ok=True)
        if target != file:
            self._copy(target)
            if not os.path.lexists(copy):
                copy.symlink_to(self._moved(target))
        elif file.is_dir():
            copy.mkdir()
        elif file.is_file() and os.access(file, os.R_OK):
            shutil.copyfile(file, copy)

    def as_given(self, text: str) -> str:
        """With the user's paths for those of the copy."""
        return text.replace(str(self._scratch), "")

    def units(self) -> list[Unit]:
        """Those that were verified, as the copy has them now. Raises BadInput."""
        found = self.sources.all_units()
        named = {self.as_given(each.name): each for each in found}
        return [named[name] for name in self._names if name in named] or found

    def read(self, file: Path) -> str:
        """Raises NoPatchError."""
        if not file.resolve().is_relative_to(self.root):
            raise NoPatchError(f"{file.name} is outside the repository")
        try:
            return file.read_bytes().decode("utf-8")
        except (OSError, UnicodeDecodeError) as error:
            raise NoPatchError(f"{file.name} cannot be read as UTF-8") from error

    def original(self, file: Path) -> str:
        if file not in self._originals:
            self._originals[file] = self.read(file)
        return self._originals[file]

    def name_of(self, file: Path) -> str:
        return file.resolve().relative_to(self.root).as_posix()

    def texts_with(self, edits: Iterable[SourceEdit], texts: Mapping[Path, str]) -> dict[Path, str]:
        """``texts`` are the files that are edited already. Raises NoPatchError."""
        found = dict(texts)
        for edit in edits:
            file = edit.file.resolve()
            found[file] = edit.applied_to(found.get(file) or self.original(file))
        return found

    def write(self, texts: Mapping[Path, str]) -> None:
        """All other files are as the user has them again."""
        for file, original in self._originals.items():
            file.write_bytes(texts.get(file, original).encode("utf-8"))


def _files(folders: Iterable[Path], reports: Path) -> Iterator[Path]:
    """What may be a manifest, and all of a chart."""
    for top in folders:
        charts: list[Path] = []
        for name, below, files in os.walk(top):
            folder = Path(name)
            below[:] = [each for each in below if each not in _NEVER_READ and folder / each != reports]
            charts += [folder] * (CHART_FILE in files)
            is_chart = any(map(folder.is_relative_to, charts))
            yield from (folder / each for each in below if (folder / each).is_symlink())
            yield from (folder / each for each in files if is_chart or Path(each).suffix in _SUFFIXES)
