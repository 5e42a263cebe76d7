"""Reads several paths as one deployment: kustomizations, Helm charts, folders and files."""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import partial
from pathlib import Path

from sim.errors import BadInput
from sim.manifests.read.builds import read_builds
from sim.manifests.read.chart_dependencies import local_dependencies
from sim.manifests.read.chart_values import text_of
from sim.manifests.read.charts import CHART_FILE, ChartOptions, read_chart
from sim.manifests.read.documents import Parsed, ParseError, Prepare, parse_objects
from sim.manifests.read.files import ManifestErrors, found_files, read_text
from sim.manifests.read.kinds import is_cluster_wide
from sim.manifests.read.kustomizations import BuildInputs, kustomization_in, sources_of
from sim.manifests.read.manifest_set import FieldPath, Location, Manifest, ManifestSet, Unread, UnreadCause, join_sets
from sim.manifests.read.patches import is_named_like_a_patch, is_patch
from sim.manifests.read.recognising import may_be_manifest
from sim.manifests.workloads import WORKLOADS
from sim.support.redaction import GATE
from sim.support.wording import some

_ACTION = re.compile(r"\{\{-?\s*(?:\.[A-Z]|\$|(?:if|range|with|include|define|template|end|toYaml|tpl)\b)")
_VARIABLE = re.compile(r"\{\{|\$\{\w+|<%|#\{|\bname: +#")
_APPLICATION_SET = re.compile(r"^kind:\s*[\"']?ApplicationSet\b", re.MULTILINE)
_CONTENT = re.compile(r"^[ \t]*[^#\s-]", re.MULTILINE)
_WORD = re.compile(r"[\w.-]+")
_LISTED_FILES = 10
_ENCRYPTED, _PATCHES, _OTHER_DOCUMENTS = (
    "they are encrypted:",
    "they are patches:",
    "they are not Kubernetes objects: documents of",
)
"""Why files are skipped."""
_WORKLOAD_KIND = re.compile(rf"""^kind:\s*["']?(?:{"|".join(WORKLOADS)})\b""", re.MULTILINE)
_SIGNS_OF_ENCRYPTION = (b"\0GITCRYPT", b"Salted__", b"age-encryption.org")
_SAMPLED_BYTES = 2**16
_TEMPLATE_SUFFIXES = (".tmpl", ".tpl", ".template", ".in", ".j2", ".erb", ".envsubst")


def read_paths(
    paths: Sequence[Path], charts: ChartOptions | None = None, *, namespace: str = "", prepare: Prepare = str
) -> ManifestSet:
    """Everything under ``paths``. Objects without a namespace get ``namespace``, as with ``kubectl -n``.

    What does not build or parse is in the result's ``unread``, and the rest is read. Raises BadInput only for a wrong
    argument: a path that does not exist or has too many files, a Component, values without a chart, or nesting beyond
    the limit. Raises RigError when kubectl or helm is needed and cannot be had.
    """
    charts = charts or ChartOptions()
    roots = existing(paths, charts)
    parts = [part for root in roots for part in read_found(find_sources(root, charts), charts, namespace, prepare)]
    return deployed_together(roots, parts, charts)


def existing(paths: Sequence[Path], charts: ChartOptions) -> list[Path]:
    """Returns the paths, each once, resolved. Raises BadInput."""
    for path in (*paths, *charts.values):
        if not path.exists():
            what = "a loop of symbolic links, or a link to nothing" if path.is_symlink() else "no such file or folder"
            raise BadInput(f"{path}: {what}.", next_step="name Kubernetes manifests or a Helm chart")
    return list(dict.fromkeys(path.resolve() for path in paths))


def deployed_together(roots: Sequence[Path], parts: Sequence[ManifestSet], charts: ChartOptions) -> ManifestSet:
    """Joins the parts into one deployment. Raises BadInput if there are values but no chart."""
    whole = join_sets(roots, parts)
    GATE.learn_names(name for path in (*roots, *whole.entries, *charts.values) for name in path.parts)
    if charts.values and not any(entry.name == CHART_FILE for entry in whole.entries):
        raise BadInput("Values are given, but no Helm chart.", next_step=f"name the folder that has {CHART_FILE}")
    return replace(whole, ignored=list(_without_shared_values(whole)))


def _without_shared_values(found: ManifestSet) -> Iterator[Unread]:
    """Of the charts that get a values file, one that reads a key is enough. A key that none reads is there once."""
    getting: dict[Path, set[Path]] = defaultdict(set)
    for manifest in found.read:
        for file in manifest.release.values if manifest.release else ():
            getting[file].add(manifest.part)
    ignoring: dict[tuple[Path, FieldPath], list[Unread]] = defaultdict(list)
    for remark in found.ignored:
        if remark.ignored_by:
            ignoring[remark.location.file, remark.path].append(remark)
        else:
            yield remark
    for (file, _), remarks in ignoring.items():
        if getting[file] <= {remark.ignored_by for remark in remarks}:
            yield remarks[0]


@dataclass(frozen=True, slots=True)
class FoundSources:
    """What is under ``root``, before it is read. ``charts`` are without those that others of them depend on.

    ``is_deployed``: the user has said that all of it is applied.
    """

    root: Path
    builds: Mapping[Path, BuildInputs] = field(default_factory=dict)
    charts: Sequence[Path] = ()
    files: Sequence[Path] = ()
    notes: Sequence[str] = ()
    used: Sequence[Path] = ()
    is_deployed: bool = False


def find_sources(root: Path, options: ChartOptions, skip: Callable[[Path], bool] = lambda _: False) -> FoundSources:
    """Lists the charts, kustomizations and files below root. Raises BadInput."""
    folder = root.parent if root.name == CHART_FILE else root
    if (folder / CHART_FILE).is_file() and (folder != root or kustomization_in(folder) is None):
        return FoundSources(root, charts=[folder])
    sources = sources_of(root, ManifestErrors(root), skip)
    charts = {file.parent for file in sources.files if file.name == CHART_FILE}
    inner = {dependency for chart in charts for dependency in local_dependencies(chart) if dependency != chart}
    inner = inner if inner < charts or not charts <= inner else set()  # a circle is reported when it is rendered
    values = {value.resolve() for value in options.values}
    return FoundSources(
        root=root,
        builds={folder: inputs for folder, inputs in sources.builds.items() if charts.isdisjoint(folder.parents)},
        charts=[chart for chart in sorted(charts - inner) if charts.isdisjoint(chart.parents)],
        files=[file for file in sources.files if charts.isdisjoint(file.parents) and file not in values],
        notes=sources.notes,
        used=sources.used,
    )


def template_files(found: FoundSources, skip: Callable[[Path], bool]) -> list[Path]:
    """The files outside of charts and kustomizations that look like manifests, and that a pipeline fills in."""
    if not found.root.is_dir():
        return []
    files = found_files(found.root, bounded=False, skip=skip, suffixes=_TEMPLATE_SUFFIXES)
    own = (file for file in files if file.suffix in _TEMPLATE_SUFFIXES and found.builds.keys().isdisjoint(file.parents))
    return [file for file in own if not _is_in_chart(file) and may_be_manifest(text_of(file))]


def unread_templates(templates: Sequence[Path]) -> Iterator[Unread]:
    """Reports those that have a workload, and no rendered file beside them. Others are mostly samples of Secrets."""
    for file in templates:
        is_rendered = any(file.with_name(file.stem + suffix).is_file() for suffix in ("", ".yaml", ".yml"))
        text = text_of(file)
        if _WORKLOAD_KIND.search(text) and not is_rendered:
            message = f"{file.name} is a template of a workload, and was not read"
            next_step = "name that file too, or pipe the rendered manifests into sim"
            yield Unread(
                UnreadCause.UNAVAILABLE, Location(file), message, next_step, names=frozenset(_WORD.findall(text))
            )


def _is_in_chart(file: Path) -> bool:
    return any((folder / CHART_FILE).is_file() for folder in file.parents)


def read_found(found: FoundSources, options: ChartOptions, namespace: str, prepare: Prepare = str) -> list[ManifestSet]:
    """A set for each build, chart and file, and a last one with the notes."""
    parts = [*read_builds(found.builds, prepare), *(read_chart(chart, options, namespace) for chart in found.charts)]
    files = [read_file(file, prepare, named=found.root) for file in found.files]
    skipped: dict[str, list[str]] = defaultdict(list)
    for read in _without_patches(found, files, parts):
        file = read.paths[0]
        if found.is_deployed and _ENCRYPTED in read.notes:
            parts.append(_encrypted(file))
            continue
        for why in read.notes:
            skipped[why].append(ManifestErrors(found.root).shown(file))
        parts.append(replace(read, notes=()))
    notes = [*found.notes, *(f"skipped, because {why} {some(names, _LISTED_FILES)}" for why, names in skipped.items())]
    parts.append(ManifestSet([found.root], (), notes=notes, used=frozenset(found.used)))
    return [in_namespace(part, namespace) for part in parts]


def _without_patches(
    found: FoundSources, files: Sequence[ManifestSet], others: Sequence[ManifestSet]
) -> Iterator[ManifestSet]:
    """Empties the files that look whole, but are named like patches and have only objects that others have too.

    In a search, their name is enough unless they have a workload: what they patch may be installed from elsewhere.
    """
    suspects = {read.paths[0] for read in files if read.paths[0] != found.root and is_named_like_a_patch(read.paths[0])}
    rest = (read for read in (*files, *others) if suspects and read.paths[0] not in suspects)
    patchable = {(manifest.id.kind, manifest.id.name) for read in rest for manifest in read.read}
    for read in files:
        if read.paths[0] in suspects and read.read:
            own = {(manifest.id.kind, manifest.id.name) for manifest in read.read}
            is_meant_whole = found.is_deployed or any(
                kind in {*WORKLOADS, "Service"} or "patch" in name for kind, name in own
            )
            if own <= patchable or not is_meant_whole:
                yield ManifestSet(read.paths, (), notes=[_PATCHES])
                continue
        yield read


def _encrypted(file: Path) -> ManifestSet:
    """Such a file has Secrets, as a rule, and so excuses no missing pod or Service."""
    message = f"{file.name} is encrypted, and was not read"
    unread = Unread(UnreadCause.UNAVAILABLE, Location(file), message, "decrypt it first", names=frozenset())
    return ManifestSet([file], (), [unread], entries=frozenset({file}))


def read_file(file: Path, prepare: Prepare = str, *, named: Path | None = None) -> ManifestSet:
    """Reads one file's objects.

    It has a note if it has documents that are no objects. Unless it was ``named``, it may be any other file.
    Without that argument a GitOps object applies it, so that it is no patch.
    """
    errors = ManifestErrors(file)
    entries = frozenset({file})
    text = read_text(file, errors)
    if file != named and (what := _why_no_manifest(file, text, named)) is not None:
        if what == _ENCRYPTED and named is None:
            return _encrypted(file)
        return ManifestSet([file], (), notes=[what] if what else [])
    if text is None:
        failures = [Unread(UnreadCause.INVALID, Location(file, at.line), why) for _, at, why in errors.found]
        return ManifestSet([file], (), failures, entries=entries)
    parsed = parse_objects(text, prepare).within_limit(file)
    if named not in {None, file} and is_patch(file, text, parsed):
        return ManifestSet([file], (), notes=[_PATCHES])
    manifests = [
        Manifest(
            id=document.id,
            data=document.data,
            part=file.parent,
            top=document.top,
            origin=partial(_locate, file, document),
            number=document.number,
            file=file,
        )
        for document in parsed.objects
    ]
    failures = [failure_of(file, error, is_named=named in {file, file.parent}) for error in parsed.errors]
    if template := next((failure for failure in failures if failure.is_template), None):
        failures = [template]  # its other errors only follow from that
    return ManifestSet([file], manifests, failures, [_OTHER_DOCUMENTS] if parsed.others else [], entries=entries)


def _why_no_manifest(file: Path, text: str | None, named: Path | None) -> str | None:
    """Says what else the file is: "" if it is empty, and None if somebody may apply it as it is.

    It has no ``text`` if it cannot be decoded, or is too large.
    """
    if text is not None and may_be_manifest(text):
        return None
    is_deployed = named is None
    if not file.is_file():  # ``kubectl apply -f FOLDER`` fails on a broken link in that folder
        return None if is_deployed or file.parent == named else _OTHER_DOCUMENTS
    try:
        with file.open("rb") as opened:
            beginning = opened.read(_SAMPLED_BYTES)
    except OSError:
        return None
    if beginning.startswith(_SIGNS_OF_ENCRYPTION):  # also with a text: short ciphertext is often valid UTF-16
        return _ENCRYPTED
    if text is not None:
        return _OTHER_DOCUMENTS if _CONTENT.search(text) else ""
    legible = beginning.replace(b"\0", b"").decode("ascii", "replace")
    is_something_else = _CONTENT.search(legible) and not may_be_manifest(legible)
    return _OTHER_DOCUMENTS if is_something_else and not is_deployed else None


def _locate(file: Path, written: Parsed, path: FieldPath) -> Location:
    return Location(file, written.line(path))


def failure_of(file: Path, error: ParseError, *, is_named: bool) -> Unread:
    place = Location(file, error.line)
    names = frozenset(_WORD.findall(error.text))
    invalid = Unread(UnreadCause.INVALID, place, error.message, names=names, path=error.path)
    if error.repeated_key:  # kustomize refuses that, but kubectl takes the later value without a word
        next_step = "remove one of them: the earlier has no effect"
        return replace(invalid, next_step=next_step, doubtful=True, names=frozenset(), was_read=True)
    if _APPLICATION_SET.search(error.text):  # its templates work only inside strings
        return invalid
    action = _ACTION.search(error.text)
    if action:
        place = Location(file, error.offset + error.text.count("\n", 0, action.start()) + 1)
        next_step = f"name the folder that has {CHART_FILE}, or the output of 'helm template'"
        cause = UnreadCause.NOT_BUILT if is_named else UnreadCause.UNAVAILABLE
        message = "a Helm template, which must be rendered first"
        return Unread(cause, place, message, next_step, names=names, is_template=True)
    written = "".join(error.text.split("\n")[error.line - error.offset - 1 : error.line - error.offset])
    if _VARIABLE.search(written) or "{%" in error.text:
        message = "a template, which is not a manifest until it is rendered"
        return Unread(UnreadCause.UNAVAILABLE, place, message, "name the rendered file", names=names, is_template=True)
    return invalid


def in_namespace(found: ManifestSet, namespace: str) -> ManifestSet:
    """Objects without a namespace get that one."""
    return replace(found, read=[_in_namespace(manifest, namespace) for manifest in found.read]) if namespace else found


def _in_namespace(manifest: Manifest, namespace: str) -> Manifest:
    metadata = manifest.data["metadata"]
    if manifest.id.namespace or is_cluster_wide(manifest.id.kind) or not isinstance(metadata, dict):
        return manifest
    metadata["namespace"] = namespace
    return replace(manifest, id=replace(manifest.id, namespace=namespace))
