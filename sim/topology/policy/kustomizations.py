"""Decides which folders to build with kustomize, and which manifests to read directly.

A folder with a kustomization is one build, as for ``kubectl apply -k``. In any other folder, each kustomization that no
other one refers to is a separate build (a Component never is), and manifests under no kustomization are read as by
``kubectl apply -R -f``. The kustomizations themselves are interpreted by kustomize. Here only their references are
read, to find those that cannot be built without network access.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path

from sim.errors import BadInput
from sim.topology.marked_yaml import read_marked_documents
from sim.topology.policy.fields import Field
from sim.topology.policy.files import MAX_DEPTH, MAX_VALUES, ManifestErrors, found_files, holds_deciding_kind, read_text
from sim.topology.policy.kustomize import build_yourself
from sim.topology.policy.merging import KEY, merge_keys
from sim.topology.problems import Problem, shown

NAMES = ("kustomization.yaml", "kustomization.yml", "Kustomization")
_RESOURCES = ("resources", "bases", "components")
_LISTS = ("crds", "configurations", "generators", "transformers", "validators", "patchesStrategicMerge")
_WITH_PATH = ("patches", "patchesJson6902", "replacements")
_GENERATORS = ("configMapGenerator", "secretGenerator")
_CHARTS = ("helmCharts", "helmChartInflationGenerator")
_REMOTE = re.compile(
    r"[a-z0-9+.-]+://|[a-z]+::|[\w.-]+@[\w.-]+:|gh:|github\.com[/:]|[^\n]*\?(?:ref|version)=", re.IGNORECASE
)
_LISTED_FILES = 10


@dataclass(frozen=True, slots=True)
class BuildInputs:
    """The kustomizations of one build, its own first, the files that they list, and what is wrong with the lists."""

    kustomizations: tuple[Path, ...]
    files: tuple[Path, ...]
    problems: tuple[tuple[Path, Problem], ...]
    next_step: str


@dataclass(frozen=True, slots=True)
class Sources:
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
    wide: bool = False  # has a UTF-16 or UTF-32 file, which kustomize would misread
    problems: list[Problem] = field(default_factory=list)


def kustomization_in(folder: Path) -> Path | None:
    return next((folder / name for name in NAMES if (folder / name).is_file()), None)


def sources_of(root: Path, errors: ManifestErrors) -> Sources:
    """What to build and read under ``root``. Reports what cannot be built in ``errors``. Raises BadInput."""
    if root.is_file():
        return Sources({}, (root,)) if root.name not in NAMES else sources_of(root.parent, errors)
    own = kustomization_in(root) if root.is_dir() else None
    files = found_files(root, bounded=own is None)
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
    for folder in reader.reached(builds):
        kustomization = reader.known[folder]
        errors.add_document(kustomization.file, "kustomization", kustomization.problems)
        if (kustomization.remote or kustomization.charts) and not kustomization.wide:
            charts = any(reader.known[each].charts for each in reader.reached(builds))
            errors.next_step = build_yourself(builds[0], " --enable-helm" if charts else "")
    governed = dict.fromkeys(file for file in files if _is_governed(file, root, reader.known))
    plain = () if own is not None else tuple(file for file in files if file not in governed)
    used = {file for folder in reader.reached(builds) for file in reader.known[folder].files}
    inputs = {folder: reader.inputs(folder) for folder in builds}
    return Sources(inputs, plain, tuple(_unlisted(list(governed), reader, errors)), tuple(sorted(used)))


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
        yield f"left out, for no kustomization lists them: {', '.join(names[:_LISTED_FILES])}{more}"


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

    def inputs(self, folder: Path) -> BuildInputs:
        reached = [self.known[each] for each in self.reached([folder])]
        charts, remote = any(each.charts for each in reached), any(each.remote for each in reached)
        return BuildInputs(
            tuple(each.file for each in reached),
            tuple(file for each in reached for file in sorted(each.files)),
            tuple((each.file, problem) for each in reached for problem in each.problems),
            build_yourself(folder, " --enable-helm" if charts else "") if charts or remote else "",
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
    for marked in read_marked_documents(
        text, max_values=max(MAX_VALUES, len(text)), max_depth=MAX_DEPTH, extended=True
    ):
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
                root.child(key).refuse("Helm charts are not rendered here", at_key=True)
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
    if path is not None and path.is_file():
        kustomization.files.add(path)
        if resource and _is_wide(path):
            kustomization.wide = True
            entry.refuse(
                f"{shown(text)} is in UTF-16, and kubectl would read its first document alone: save it as UTF-8"
            )
    elif path is not None:
        kustomization.folders.append(path)
    elif _REMOTE.match(text) or _REMOTE.match(name):
        kustomization.remote = True
        entry.refuse(f"{shown(text, width=200)} is remote: nothing is fetched")
    elif resource:
        entry.refuse(f"{shown(text)}: no such file or folder")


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
