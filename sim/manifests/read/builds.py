"""Builds kustomizations, and traces each field of the output back to the file or the patch that sets it."""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from functools import cached_property, partial
from pathlib import Path

from sim.manifests.discover.unread_secrets import secrets_in_env_file, secrets_in_text
from sim.manifests.read.documents import Parsed, ParsedText, Prepare, parse_objects
from sim.manifests.read.files import SUFFIXES, ManifestErrors, read_text
from sim.manifests.read.kustomizations import BuildInputs
from sim.manifests.read.kustomize import (
    CRASHED,
    ORIGIN,
    OUTSIDE_ITS_FOLDER,
    KustomizeOutput,
    Recipe,
    build,
    origin_file,
)
from sim.manifests.read.manifest_set import FieldPath, Location, Manifest, ManifestSet, Unread, UnreadCause
from sim.manifests.read.partial_builds import build_without
from sim.manifests.read.repository import Repository
from sim.manifests.read.values import mapping
from sim.nesting import TooDeepError
from sim.support.marked_yaml import Plain, nests_too_deeply
from sim.support.redaction import GATE

AT_ONCE = 4
_NO_TARGET = re.compile(
    r"no matches for|failed to find|nothing selected|does not exist; cannot merge|no resource matches|is empty"
)
_NAMESPACE = re.compile(r"^  namespace:[ \t]*[\"']?([a-z0-9-]+)", re.MULTILINE)
_NAMESPACE_OBJECT = re.compile(r"^kind:[ \t]*[\"']?Namespace\b", re.MULTILINE)
_MERGE_KEYS = ("name", "containerPort", "port", "mountPath")  # by which patches find the entries of a list
_WORD = re.compile(r"[\w./-]{3,}")
_YAML_ERROR = re.compile(r"yaml|MalformedYAML|missing (?:metadata|kind|Resource)|invalid", re.IGNORECASE)
_WRAPPING = re.compile(r"accumulating resources: accumulation err='.*?': (?=recursed|accumulating|couldn't)")
_MISSING = re.compile(r"lstat (/[^:]+): no such file")
_UNDECODABLE_LINE = re.compile(r"line \[[\d ]*\] has invalid utf8 bytes.*", re.DOTALL)
"""Kustomize quotes that line of an env file, as text and as numbers."""
_HASH = re.compile(r"-[a-z0-9]{10}\Z")


def read_builds(builds: Mapping[Path, BuildInputs], prepare: Prepare = str) -> list[ManifestSet]:
    """One set for each folder. They are built side by side."""
    with ThreadPoolExecutor(AT_ONCE, thread_name_prefix="kustomize") as pool:
        files = _Files()
        return list(
            pool.map(lambda folder: read_build(Recipe(folder, (folder,)), builds[folder], prepare, files), builds)
        )


def read_build(recipe: Recipe, inputs: BuildInputs, prepare: Prepare = str, files: _Files | None = None) -> ManifestSet:
    """What cannot be had here is left out, and the rest is built. Raises RigError when kubectl cannot be had."""
    folder, files = recipe.folder, files or _Files()
    entries = frozenset((*inputs.kustomizations, *inputs.files))
    if problems := [*_problems(inputs), *(_outside(recipe, inputs) if recipe.unrestricted else ())]:
        return ManifestSet([folder], (), problems, entries=entries)
    built = build_without(recipe, inputs) if inputs.absent else build(recipe)
    if OUTSIDE_ITS_FOLDER in built.error and not recipe.unrestricted and not any(_outside(recipe, inputs)):
        # Flux allows that, and Argo CD often does.
        found = read_build(replace(recipe, unrestricted=True), inputs, prepare, files)
        refusal = replace(_failure(built, inputs, files), doubtful=True, names=frozenset(), was_read=True)
        return replace(found, failures=[refusal, *found.failures])
    absent = [
        Unread(
            UnreadCause.UNAVAILABLE,
            Location(missing.file, missing.line),
            missing.why,
            inputs.next_step,
            names=missing.names,
        )
        for missing in inputs.absent
    ]
    if not built.error:
        found = _read(built, inputs, files, prepare)
        return replace(found, failures=[*found.failures, *absent], entries=entries)
    _require_shallow_sources(inputs, files)
    _learn_unbuilt_secrets(built.error, inputs, files)
    failure = _failure(built, inputs, files)
    if built.error == CRASHED:
        failure = replace(failure, cause=UnreadCause.UNAVAILABLE, next_step="install a newer kubectl or kustomize")
    elif "--enable-helm" in built.error or "external plugins disabled" in built.error:
        failure = replace(failure, cause=UnreadCause.UNAVAILABLE, next_step="build it yourself, and verify the output")
    elif absent and _NO_TARGET.search(built.error):  # a patch for what is absent
        failure = replace(absent[0], message=f"{absent[0].message}, and the rest does not build without it", names=None)
        absent = absent[1:]
    return ManifestSet([folder], (), [failure, *absent], entries=entries)


def _learn_unbuilt_secrets(error: str, inputs: BuildInputs, files: _Files) -> None:
    """The error may quote any file of the build: a patch, a generator's literals or a line of its env file."""
    if "literal sources" in error:
        GATE.learn(secrets_in_text(error))
    for file in (*inputs.kustomizations, *inputs.files):
        if file.suffix in SUFFIXES or file in inputs.kustomizations:
            GATE.learn(secrets_in_text(files.text(file)))
        elif file.name in error:
            GATE.learn(secrets_in_env_file(files.text(file)))


def _problems(inputs: BuildInputs) -> Iterator[Unread]:
    for file, problem in inputs.problems:
        yield Unread(UnreadCause.NOT_BUILT, Location(file, problem.mark.line), problem.message, inputs.next_step)


def _outside(recipe: Recipe, inputs: BuildInputs) -> Iterator[Unread]:
    root = Repository.around(recipe.folder).root
    for file in (file for file in inputs.files if not file.is_relative_to(root)):
        message = f"{file.name} is outside the repository, and is not read"
        yield Unread(UnreadCause.NOT_BUILT, Location(inputs.first), message, "move it into the repository")


class _Files:
    """Source files, parsed only when something in them has to be located."""

    def __init__(self) -> None:
        self._parsed: dict[Path, ParsedText] = {}

    def text(self, file: Path) -> str:
        return read_text(file, ManifestErrors(file)) or ""

    def parsed(self, file: Path) -> ParsedText:
        if file not in self._parsed:
            self._parsed[file] = parse_objects(self.text(file))
        return self._parsed[file]


def _require_shallow_sources(inputs: BuildInputs, files: _Files) -> None:
    """Raises TooDeepError with the first file that exceeds the limit. Kustomize names none."""
    for file in inputs.files:
        if nests_too_deeply(files.text(file)):
            files.parsed(file).within_limit(file)
            raise TooDeepError(file)


def _read(output: KustomizeOutput, inputs: BuildInputs, files: _Files, prepare: Prepare) -> ManifestSet:
    parsed = parse_objects(output.text, prepare)
    if parsed.too_deep_line:
        _require_shallow_sources(inputs, files)
        raise TooDeepError(f"What {inputs.first} builds")
    origins = [_pop_origin(document) for document in parsed.objects]
    tracer = _Tracer(inputs, files, frozenset(filter(None, origins)))
    manifests = [
        Manifest(
            id=document.id,
            data=document.data,
            part=output.folder,
            top=document.top,
            origin=partial(tracer.locate, document, origin),
            file=origin,
        )
        for document, origin in zip(parsed.objects, origins, strict=True)
    ]
    own = Location(inputs.first)
    failures = [
        Unread(UnreadCause.INVALID, own, f"in what kustomize builds: {error.message}") for error in parsed.errors
    ]
    namespaces: set[str] = set()
    for file in inputs.files:
        text = files.text(file)
        namespaces.update(_NAMESPACE.findall(text))
        if _NAMESPACE_OBJECT.search(text):
            namespaces.update(
                document.id.name for document in files.parsed(file).objects if document.id.kind == "Namespace"
            )
    return ManifestSet([output.folder], manifests, failures, written_namespaces=frozenset(namespaces))


def _pop_origin(built: Parsed) -> Path | None:
    metadata = built.data["metadata"]
    annotations = mapping(metadata).get("annotations")
    if not isinstance(metadata, dict) or not isinstance(annotations, dict):
        return None
    origin = annotations.pop(ORIGIN, "")
    if not annotations:
        del metadata["annotations"]
    return origin_file(str(origin))


def _is_blamed(file: Path, error: str, named: set[str], files: _Files) -> bool:
    """Whether the error names the file, or an object that it patches."""
    if file.name in error:
        return True
    return "patch" in error.lower() and any(document.id.name in named for document in files.parsed(file).objects)


def _failure(output: KustomizeOutput, inputs: BuildInputs, files: _Files) -> Unread:
    """Kustomize names no line. It is that of a listed file's syntax error, or of the entry that the message names."""
    missing = _MISSING.search(output.error)
    reason = f"{missing[1]}: no such file or folder" if missing else _WRAPPING.sub("", output.error)
    reason = _UNDECODABLE_LINE.sub('a line is not UTF-8 text"', reason)
    message = f"kustomize: {reason}".replace(f"{output.folder}/", "")
    if _YAML_ERROR.search(output.error):
        for file in (*inputs.files, *inputs.kustomizations):
            if file.suffix in SUFFIXES and (file.name in output.error or file in inputs.kustomizations):
                errors = [error for error in files.parsed(file).errors if not error.message.endswith(": required")]
                if errors:
                    return Unread(UnreadCause.NOT_BUILT, Location(file, errors[0].line), errors[0].message)
    named = {word.rpartition("/")[2] for word in _WORD.findall(reason)}
    named |= {part for word in named for part in word.split(".")}
    culprits = {file.name for file in inputs.files if _is_blamed(file, output.error, named, files)}
    file_names = {word for word in named if word.endswith((*SUFFIXES, ".env"))}
    for words in (
        file_names,
        culprits,
        named - {"kind", "name", "patch", "path", "resources", "target", "Kustomization"},
    ):
        for file in inputs.kustomizations:
            for number, line in enumerate(files.text(file).split("\n"), 1):
                written = {word.rpartition("/")[2] for word in _WORD.findall(line.partition("#")[0])}
                if written & words and not line.startswith("apiVersion"):
                    return Unread(UnreadCause.NOT_BUILT, Location(file, number), message, output.next_step)
    return Unread(UnreadCause.NOT_BUILT, Location(inputs.first), message, output.next_step)


class _Tracer:
    """Finds the file and line that set a field of a kustomization's output.

    ``resources`` are the files that objects come from; the build's other files are patches.
    """

    def __init__(self, inputs: BuildInputs, files: _Files, resources: frozenset[Path]) -> None:
        self._inputs, self._files, self._resources = inputs, files, resources
        self._named: dict[Path, dict[tuple[str, str], list[Parsed]]] = {}

    def locate(self, built: Parsed, origin: Path | None, path: FieldPath) -> Location:
        origin = origin or self._inputs.first
        written = self._written(built, origin)
        if written is None:
            return self._generator(built, origin)
        best, (written_path, same) = (origin, written), _follow(built.data, written.data, path)
        if path and path[0] != "metadata":
            for file, patch in self._patches.get((built.id.kind, written.id.name), ()):
                if patch.id.namespace in {"", built.id.namespace, written.id.namespace}:
                    patched, equal = _follow(built.data, patch.data, path)
                    if (len(patched), equal) > (len(written_path), same):
                        best, written_path, same = (file, patch), patched, equal
        return Location(best[0], best[1].line(written_path))

    def _written(self, built: Parsed, file: Path) -> Parsed | None:
        """The object in its file. Kustomize may have changed its namespace, and added to both ends of its name."""
        if file not in self._named:
            self._named[file] = defaultdict(list)
            for document in self._files.parsed(file).objects:
                self._named[file][document.id.kind, document.id.name].append(document)
        named, kind, name = self._named[file], built.id.kind, built.id.name
        parts = (
            name[start : start + size] for size in range(len(name), 0, -1) for start in range(len(name) - size + 1)
        )
        alike = next((named[kind, part] for part in parts if (kind, part) in named), None)
        alike = alike or [document for document in self._files.parsed(file).objects if document.id.kind == kind]
        return next(
            (document for document in alike if document.id.namespace == built.id.namespace), alike[0] if alike else None
        )

    def _generator(self, built: Parsed, file: Path) -> Location:
        name = _HASH.sub("", built.id.name)
        lines = enumerate(self._files.text(file).split("\n"), 1)
        named = [(line.partition("name:")[2].strip(" '\"\r"), number) for number, line in lines]
        found = max(((len(text), -number) for text, number in named if text and text in name), default=(0, -1))
        return Location(file, -found[1])

    @cached_property
    def _patches(self) -> Mapping[tuple[str, str], Sequence[tuple[Path, Parsed]]]:
        found = defaultdict(list)
        for file in self._inputs.files:
            if file not in self._resources and file.suffix in SUFFIXES:
                for document in self._files.parsed(file).objects:
                    found[document.id.kind, document.id.name].append((file, document))
        return found


def _follow(built: Plain, written: Plain, path: FieldPath) -> tuple[FieldPath, bool]:
    """Returns as much of ``path`` as is written, with the list indexes of ``written``.

    And whether the values are equal.
    """
    found: list[str | int] = []
    for part in path:
        if isinstance(part, str) and isinstance(written, dict) and part in written:
            built, written = mapping(built).get(part), written[part]
            found.append(part)
        elif isinstance(part, int) and isinstance(built, list) and isinstance(written, list) and part < len(built):
            index = _entry(built[part], written, part)
            if index is None:
                return tuple(found), False
            built, written = built[part], written[index]
            found.append(index)
        else:
            return tuple(found), False
    return tuple(found), built == written


def _entry(built: Plain, written: Sequence[Plain], index: int) -> int | None:
    key = next((key for key in _MERGE_KEYS if key in mapping(built)), None)
    if key is None:
        return index if index < len(written) else None
    return next((at for at, item in enumerate(written) if mapping(item).get(key) == mapping(built)[key]), None)
