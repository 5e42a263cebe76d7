"""Decides which folders to build with kustomize, and which manifests to read directly.

A folder with a kustomization is one build, as for ``kubectl apply -k``. In any other folder, each kustomization that no
other one refers to is a separate build (a Component never is), and manifests under no kustomization are read as by
``kubectl apply -R -f``. The kustomizations themselves are interpreted by kustomize. Here only their references are
read, to find what cannot be built without network access or without running the repository's code.
"""

from __future__ import annotations

import os
import re
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from fnmatch import fnmatchcase
from pathlib import Path

from sim.errors import BadInput
from sim.manifests.policies.fields import Field
from sim.manifests.read.files import MAX_VALUES, ManifestErrors, found_files, holds_deciding_kind, read_text
from sim.manifests.read.kustomize import build_yourself
from sim.manifests.read.merging import KEY, merge_keys
from sim.nesting import TooDeepError
from sim.support.marked_yaml import read_marked_documents
from sim.support.problems import Problem, shown

NAMES = ("kustomization.yaml", "kustomization.yml", "Kustomization")
_RESOURCES = ("resources", "bases", "components")
_LISTS = ("crds", "configurations", "generators", "transformers", "validators", "patchesStrategicMerge")
_WITH_PATH = ("patches", "patchesJson6902", "replacements")
_GENERATORS = ("configMapGenerator", "secretGenerator")
_PLUG_INS = ("generators", "transformers", "validators")
_BUILT_IN = re.compile(r"^apiVersion:\s*[\"']?builtin\b", re.MULTILINE)
_CHARTS = ("helmCharts", "helmChartInflationGenerator")
_REMOTE = re.compile(
    r"[a-z0-9+.-]+://|[a-z]+::|[\w.-]+@[\w.-]+:|gh:|github\.com[/:]|[^\n]*\?(?:ref|version)=", re.IGNORECASE
)
_LISTED_FILES = 10


@dataclass(frozen=True, slots=True)
class AbsentEntry:
    """An entry of a kustomization that cannot be had here. ``path`` leads to what a build has to leave out."""

    file: Path
    line: int
    path: tuple[str | int, ...]
    why: str
    names: frozenset[str] | None = None
    """Of the objects that it would give; None if they can be any."""


@dataclass(frozen=True, slots=True)
class BuildInputs:
    """The kustomizations of one build, its own first, the files that they list, and what is wrong with the lists."""

    kustomizations: tuple[Path, ...]
    files: tuple[Path, ...]
    problems: tuple[tuple[Path, Problem], ...]
    next_step: str
    absent: tuple[AbsentEntry, ...] = ()

    @property
    def first(self) -> Path:
        """The file to name where no other can be."""
        return (*self.kustomizations, *self.files)[0]


@dataclass(frozen=True, slots=True)
class FolderSources:
    """``builds`` are folders to build with kustomize, from ``used`` files; ``files`` are manifests to read directly."""

    builds: Mapping[Path, BuildInputs]
    files: tuple[Path, ...]
    notes: tuple[str, ...] = ()
    used: tuple[Path, ...] = ()


@dataclass(slots=True)
class _Kustomization:
    file: Path
    component: bool = False
    folders: list[Path] = field(default_factory=list)  # folders of other kustomizations
    files: set[Path] = field(default_factory=set)
    charts: bool = False
    remote: bool = False
    problems: list[Problem] = field(default_factory=list)
    absent: list[AbsentEntry] = field(default_factory=list)


def kustomization_in(folder: Path) -> Path | None:
    return next((folder / name for name in NAMES if (folder / name).is_file()), None)


def inputs_of(folders: Sequence[Path], files: Sequence[Path] = ()) -> BuildInputs:
    """Of one build of these kustomizations and plain files."""
    reader = _Reader()
    for folder in folders:
        reader.read(folder)
    inputs = reader.inputs(*folders)
    return replace(inputs, files=(*inputs.files, *files))


def sources_of(root: Path, errors: ManifestErrors, skip: Callable[[Path], bool] = lambda _: False) -> FolderSources:
    """What to build and read under ``root``, outside the folders to ``skip``. Raises BadInput."""
    if root.is_file():
        return FolderSources({}, (root,)) if root.name not in NAMES else sources_of(root.parent, errors)
    own = kustomization_in(root) if root.is_dir() else None
    files = found_files(root, bounded=own is None, skip=skip)
    reader = _Reader()
    for file in files:
        if file.name in NAMES:
            reader.read(file.parent)
    if own is not None and reader.known[root].component:
        raise BadInput(
            f"{own}: a Component is never deployed by itself.",
            next_step="name the folder whose kustomization lists it under 'components'",
        )
    builds = [root] if own is not None else reader.builds()
    governed = dict.fromkeys(file for file in files if _is_governed(file, root, reader.known))
    plain = () if own is not None else tuple(file for file in files if file not in governed)
    used = {file for folder in reader.reached(builds) for file in reader.known[folder].files}
    inputs = {folder: reader.inputs(folder) for folder in builds}
    return FolderSources(inputs, plain, tuple(_unlisted(list(governed), reader, errors)), tuple(sorted(used)))


def _is_governed(file: Path, root: Path, known: Iterable[Path]) -> bool:
    """Whether there is a kustomization in the folder of ``file`` or in one above it, within ``root``."""
    folders = (file.parent, *file.parent.parents)
    return any(folder in known for folder in folders if folder.is_relative_to(root))


def _unlisted(governed: Sequence[Path], reader: _Reader, errors: ManifestErrors) -> Iterator[str]:
    """A note on relevant files that no kustomization lists."""
    used = {file for kustomization in reader.known.values() for file in kustomization.files}
    rest = [file for file in governed if file.name not in NAMES and file.resolve() not in used]
    names = [errors.shown(file) for file in rest if holds_deciding_kind(file)]
    if names:
        more = f" and {len(names) - _LISTED_FILES} more" if len(names) > _LISTED_FILES else ""
        yield f"skipped, because no kustomization lists them: {', '.join(names[:_LISTED_FILES])}{more}"


class _Reader:
    """Reads kustomizations and follows their references to others, also outside the given folder."""

    def __init__(self) -> None:
        self.known: dict[Path, _Kustomization] = {}

    def read(self, folder: Path) -> None:
        pending = [folder]
        while pending:
            folder = pending.pop()
            file = kustomization_in(folder)
            if file is not None and folder not in self.known:
                self.known[folder] = _read(file)
                pending += self.known[folder].folders

    def builds(self) -> list[Path]:
        """Kustomizations that no other refers to; if some refer to each other in a cycle, the first of them.

        One that a Component refers to is deployed with that Component, or not at all.
        """
        whole = [folder for folder, each in self.known.items() if not each.component]
        referred = {inner for folder, each in self.known.items() for inner in each.folders if inner != folder}
        builds = [folder for folder in whole if folder not in referred]
        reached = set(self.reached(folder for folder in self.known if folder not in referred))
        for folder in whole:
            if folder not in reached:
                builds.append(folder)
                reached.update(self.reached([folder]))
        return builds

    def inputs(self, *folders: Path) -> BuildInputs:
        reached = [self.known[each] for each in self.reached(reversed(folders))]
        charts, remote = any(each.charts for each in reached), any(each.remote for each in reached)
        return BuildInputs(
            tuple(each.file for each in reached),
            tuple(file for each in reached for file in sorted(each.files)),
            tuple((each.file, problem) for each in reached for problem in each.problems),
            build_yourself(folders[0], " --enable-helm" if charts else "") if charts or remote else "",
            tuple(entry for each in reached for entry in each.absent),
        )

    def reached(self, folders: Iterable[Path]) -> list[Path]:
        """``folders`` and all kustomizations they refer to, directly or indirectly."""
        found: dict[Path, None] = {}
        pending = list(folders)
        while pending:
            folder = pending.pop()
            if folder in self.known and folder not in found:
                found[folder] = None
                pending += self.known[folder].folders
        return list(found)


def _read(file: Path) -> _Kustomization:
    """Read a kustomization's references. Syntax errors are ignored here, because kustomize reports them better."""
    found = _Kustomization(file)
    text = read_text(file, ManifestErrors(file)) or ""
    for marked in read_marked_documents(text, max_values=max(MAX_VALUES, len(text)), extended=True):
        if marked.too_deep_at:
            raise TooDeepError(f"{file}:{marked.too_deep_at.line}")
        if f"{KEY}:" in text:
            merge_keys(marked)
        if marked.problems or marked.data is None:
            continue
        root = Field(marked, (), marked.data)
        found.component = found.component or root.child("kind").data == "Component"
        for entry, resource in _loaded(root):
            _look_up(found, entry, resource=resource)
        for key in _CHARTS:
            if root.child(key).data:
                found.charts = True
                _leave_out(found, root.child(key), f"{key}: Helm charts are not rendered here")
        found.problems += marked.problems
    return found


def _loaded(root: Field) -> Iterator[tuple[Field, bool]]:
    """Every entry that refers to something to load, and whether it must be an existing file or folder (a resource)."""
    for key in (*_RESOURCES, *_LISTS):
        yield from ((entry, key in _RESOURCES) for entry in _entries(root.child(key)))
    yield root.child("openapi").child("path"), False
    for key in _WITH_PATH:
        yield from ((entry.child("path"), False) for entry in _entries(root.child(key)))
    for key in _GENERATORS:
        for generator in _entries(root.child(key)):
            yield generator.child("env"), False
            yield from ((entry, False) for entry in _entries(generator.child("envs")))
            yield from ((entry, False) for entry in _entries(generator.child("files")))


def _entries(listed: Field) -> Iterator[Field]:
    return listed.items() if isinstance(listed.data, list) else iter(())


def _look_up(kustomization: _Kustomization, entry: Field, *, resource: bool) -> None:
    text = entry.data
    if not isinstance(text, str) or "\n" in text:  # a patch may be inline instead of a file name
        return
    name = text if resource else text.rpartition("=")[2]
    path = _existing(kustomization.file.parent, text) or _existing(kustomization.file.parent, name)
    if path is not None and path.is_file() and entry.path[0] in _PLUG_INS and not _is_built_in(path):
        _leave_out(kustomization, entry, f"{shown(text)} is a plugin: none is run")
    elif path is not None and path.is_file():
        kustomization.files.add(path)
        if resource and _is_wide(path):
            entry.refuse(
                f"{shown(text)} is in UTF-16, and kubectl would read its first document only: save it as UTF-8"
            )
    elif path is not None:
        kustomization.folders.append(path)
    elif _REMOTE.match(text) or _REMOTE.match(name):
        kustomization.remote = True
        _leave_out(kustomization, entry, f"{shown(text, width=200)} is remote: nothing is fetched")
    elif entry.path[0] == "secretGenerator":
        _leave_out(kustomization, entry, f"{shown(name)} is not there, as is usual for secrets", is_secret=True)
    elif why := _why_made_elsewhere(kustomization.file.parent, name):
        is_secret = "secret" in name or entry.path[0] in _GENERATORS
        _leave_out(kustomization, entry, f"{shown(name)} is not there: {why}", is_secret=is_secret)
    elif resource:
        entry.refuse(f"{shown(text)}: no such file or folder")


def _leave_out(kustomization: _Kustomization, entry: Field, why: str, *, is_secret: bool = False) -> None:
    line = entry.document.position(entry.path).value.line
    names = frozenset[str]() if is_secret else None
    kustomization.absent.append(AbsentEntry(kustomization.file, line, entry.path[:2], why, names))


def _why_made_elsewhere(folder: Path, text: str) -> str:
    if Path(text).name == ".env":
        return "such a file is seldom committed"
    if (folder / "Chart.yaml").is_file():
        return "it is probably what Helm renders"
    for above in (folder, *folder.parents):
        lines = (read_text(above / ".gitignore", ManifestErrors(above)) or "").split()
        path = os.path.relpath(folder / text, above) if "\0" not in text else ""
        if any(
            fnmatchcase(name, line.removeprefix("**/").strip("/")) for line in lines for name in (path, Path(path).name)
        ):
            return "Git ignores it"
        if (above / ".git").exists():
            break
    return ""


def _is_built_in(configuration: Path) -> bool:
    return bool(_BUILT_IN.search(read_text(configuration, ManifestErrors(configuration)) or ""))


def _is_wide(file: Path) -> bool:
    """Whether the file is in UTF-16 or UTF-32: a manifest's first character is ASCII, so one of its bytes is zero."""
    try:
        with file.open("rb") as opened:
            return b"\0" in opened.read(4)
    except OSError:
        return False  # kustomize reports it better


def _existing(folder: Path, text: str) -> Path | None:
    try:
        path = (folder / text).resolve()
        return path if text and path.exists() else None
    except (OSError, ValueError, RuntimeError):  # path too long, a null byte, or a loop of symbolic links
        return None
