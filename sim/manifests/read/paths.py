"""Reads several paths as one deployment: kustomizations, Helm charts, folders and files."""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import partial
from pathlib import Path

from sim.errors import BadInput
from sim.manifests.read.chart_options import ChartOptions
from sim.manifests.read.chart_values import text_of
from sim.manifests.read.documents import Parsed, ParseError, Prepare, parse_objects
from sim.manifests.read.files import ManifestErrors, found_files, read_text
from sim.manifests.read.kinds import is_cluster_wide
from sim.manifests.read.kustomizations import BuildInputs, kustomization_in, sources_of
from sim.manifests.read.manifest_set import FieldPath, Location, Manifest, ManifestSet, Unread, UnreadCause, join_sets
from sim.manifests.read.patches import is_named_like_a_patch, is_patch
from sim.manifests.read.recognising import may_be_manifest
from sim.manifests.read.repository import CHART_FILE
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
    """Reads everything under ``paths``. Objects without a namespace get ``namespace``, as with ``kubectl -n``.

    What does not build or parse is in the result's ``unread``, and the rest is read. Raises BadInput only for a wrong
    argument: a path that does not exist or has too many files, a Component, values without a chart, or nesting beyond
    the limit. Raises RigError when kubectl or helm is needed and is not available.
    """
    charts = charts or ChartOptions()
    roots = existing(paths, charts)
    parts: list[ManifestSet] = []
    for root in roots:
        sources = find_sources(root, charts)
        parts += read_found(sources, charts, namespace, prepare)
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
    # Reports show these paths, so redaction must not take one of their names for a secret.
    names: list[str] = []
    for path in (*roots, *whole.entries, *charts.values):
        names += path.parts
    GATE.learn_names(names)
    if charts.values and not any(entry.name == CHART_FILE for entry in whole.entries):
        raise BadInput("Values are given, but no Helm chart.", next_step=f"name the folder that has {CHART_FILE}")
    return replace(whole, ignored=list(_without_shared_values(whole)))


def _without_shared_values(manifests: ManifestSet) -> Iterator[Unread]:
    """Yields the remarks on what is ignored, where several charts may share a values file.

    A key of such a file is ignored only if none of its charts reads it, and is then reported once.
    """
    charts_by_values_file: dict[Path, set[Path]] = defaultdict(set)
    for manifest in manifests.read:
        if manifest.release:
            for file in manifest.release.values:
                charts_by_values_file[file].add(manifest.part)
    remarks_by_key: dict[tuple[Path, FieldPath], list[Unread]] = defaultdict(list)
    for remark in manifests.ignored:
        if remark.ignored_by:
            remarks_by_key[remark.location.file, remark.path].append(remark)
        else:
            yield remark
    for (file, _), remarks in remarks_by_key.items():
        ignoring_charts = {remark.ignored_by for remark in remarks}
        if charts_by_values_file[file] <= ignoring_charts:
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
    values_files = {file.resolve() for file in options.values}

    def is_outside_of_charts(path: Path) -> bool:
        return charts.isdisjoint(path.parents)

    return FoundSources(
        root=root,
        builds={folder: inputs for folder, inputs in sources.builds.items() if is_outside_of_charts(folder)},
        charts=[chart for chart in sorted(charts - _subcharts(charts)) if is_outside_of_charts(chart)],
        files=[file for file in sources.files if is_outside_of_charts(file) and file not in values_files],
        notes=sources.notes,
        used=sources.used,
    )


def _subcharts(charts: set[Path]) -> set[Path]:
    """The local charts that these depend on. Helm renders them as a part of their parents."""
    if not charts:
        return set()
    from sim.manifests.read.chart_dependencies import local_dependencies  # noqa: PLC0415 - only a chart needs it

    subcharts = set()
    for chart in charts:
        for dependency in local_dependencies(chart):
            if dependency != chart:
                subcharts.add(dependency)
    if charts <= subcharts:  # a cycle would leave no chart at all; it is reported when they are rendered
        return set()
    return subcharts


def template_files(sources: FoundSources, skip: Callable[[Path], bool]) -> list[Path]:
    """The files outside of charts and kustomizations that look like manifests, and that a pipeline fills in."""
    if not sources.root.is_dir():
        return []
    templates = []
    for file in found_files(sources.root, bounded=False, skip=skip, suffixes=_TEMPLATE_SUFFIXES):
        if file.suffix not in _TEMPLATE_SUFFIXES:
            continue
        is_in_kustomization = not sources.builds.keys().isdisjoint(file.parents)
        if not is_in_kustomization and not _is_in_chart(file) and may_be_manifest(text_of(file)):
            templates.append(file)
    return templates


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


def read_found(
    sources: FoundSources, options: ChartOptions, namespace: str, prepare: Prepare = str
) -> list[ManifestSet]:
    """Reads the sources: a set for each kustomization, chart and file, and a last one with the notes."""
    parts = _build_and_render(sources, options, namespace, prepare)
    files = [read_file(file, prepare, named=sources.root) for file in sources.files]
    skipped_by_reason: dict[str, list[str]] = defaultdict(list)
    for manifests in _without_patches(sources, files, parts):
        file = manifests.paths[0]
        if sources.is_deployed and _ENCRYPTED in manifests.notes:
            parts.append(_encrypted(file))
            continue
        for reason in manifests.notes:
            skipped_by_reason[reason].append(ManifestErrors(sources.root).shown(file))
        parts.append(replace(manifests, notes=()))
    notes = list(sources.notes)
    for reason, names in skipped_by_reason.items():
        notes.append(f"skipped, because {reason} {some(names, _LISTED_FILES)}")
    parts.append(ManifestSet([sources.root], (), notes=notes, used=frozenset(sources.used)))
    return [in_namespace(part, namespace) for part in parts]


def _build_and_render(
    sources: FoundSources, options: ChartOptions, namespace: str, prepare: Prepare
) -> list[ManifestSet]:
    """Runs Kustomize on each kustomization, and Helm on each chart."""
    parts: list[ManifestSet] = []
    if sources.builds:
        from sim.manifests.read.builds import read_builds  # noqa: PLC0415 - only a kustomization needs it

        parts += read_builds(sources.builds, prepare)
    if sources.charts:
        from sim.manifests.read.charts import read_chart  # noqa: PLC0415 - only a chart needs it

        for chart in sources.charts:
            parts.append(read_chart(chart, options, namespace))
    return parts


def _without_patches(
    sources: FoundSources, files: Sequence[ManifestSet], built: Sequence[ManifestSet]
) -> list[ManifestSet]:
    """Empties the files that look whole, but are named like patches and have only objects that others have too.

    In a search, their name is enough unless they have a workload: what they patch may be installed from elsewhere.
    """
    suspects = set()
    for manifests in files:
        file = manifests.paths[0]
        if file != sources.root and is_named_like_a_patch(file):
            suspects.add(file)
    if not suspects:
        return list(files)
    patchable: set[tuple[str, str]] = set()
    for manifests in (*files, *built):
        if manifests.paths[0] not in suspects:
            patchable |= _kinds_and_names(manifests)
    kept = []
    for manifests in files:
        if manifests.paths[0] in suspects and _has_only_patches(manifests, patchable, is_deployed=sources.is_deployed):
            kept.append(ManifestSet(manifests.paths, (), notes=[_PATCHES]))
        else:
            kept.append(manifests)
    return kept


def _kinds_and_names(manifests: ManifestSet) -> set[tuple[str, str]]:
    return {(manifest.id.kind, manifest.id.name) for manifest in manifests.read}


def _has_only_patches(manifests: ManifestSet, patchable: set[tuple[str, str]], *, is_deployed: bool) -> bool:
    """Whether a file that is named like a patch is one."""
    objects = _kinds_and_names(manifests)
    if not objects:
        return False
    if objects <= patchable:
        return True
    # In an object's name, "patch" explains the name of its file, as for a Job that patches a webhook.
    looks_whole = any(kind in {*WORKLOADS, "Service"} or "patch" in name for kind, name in objects)
    return not (is_deployed or looks_whole)


def _encrypted(file: Path) -> ManifestSet:
    """Reports an encrypted file as unread. As a rule it has Secrets, so it excuses no missing pod or Service."""
    message = f"{file.name} is encrypted, and was not read"
    unread = Unread(UnreadCause.UNAVAILABLE, Location(file), message, "decrypt it first", names=frozenset())
    return ManifestSet([file], (), [unread], entries=frozenset({file}))


def read_file(file: Path, prepare: Prepare = str, *, named: Path | None = None) -> ManifestSet:
    """Reads one file's objects.

    ``named`` is the path that the user gave: this file, or a folder in which a search found it. A file from a search
    is skipped, with a note, if it is a patch or no manifest. None means that a GitOps object applies the file.
    """
    errors = ManifestErrors(file)
    entries = frozenset({file})
    text = read_text(file, errors)
    if file != named:
        reason = _why_no_manifest(file, text, named)
        if reason == _ENCRYPTED and named is None:
            return _encrypted(file)
        if reason is not None:
            return ManifestSet([file], (), notes=[reason] if reason else [])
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
    templates = [failure for failure in failures if failure.is_template]
    if templates:
        failures = templates[:1]  # its other errors only follow from that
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
    """Explains a parse error: a repeated key, a template that must be rendered first, or else invalid YAML."""
    place = Location(file, error.line)
    names = frozenset(_WORD.findall(error.text))
    invalid = Unread(UnreadCause.INVALID, place, error.message, names=names, path=error.path)
    if error.repeated_key:  # kustomize rejects that, but kubectl silently uses the later value
        next_step = "remove one of them: the earlier has no effect"
        return replace(invalid, next_step=next_step, doubtful=True, names=frozenset(), was_read=True)
    if _APPLICATION_SET.search(error.text):  # its templates work only inside strings
        return invalid
    helm_action = _ACTION.search(error.text)
    if helm_action:
        place = Location(file, error.offset + error.text.count("\n", 0, helm_action.start()) + 1)
        next_step = f"name the folder that has {CHART_FILE}, or the output of 'helm template'"
        cause = UnreadCause.NOT_BUILT if is_named else UnreadCause.UNAVAILABLE
        message = "a Helm template, which must be rendered first"
        return Unread(cause, place, message, next_step, names=names, is_template=True)
    line_in_document = error.line - error.offset
    failing_line = "".join(error.text.split("\n")[line_in_document - 1 : line_in_document])
    if _VARIABLE.search(failing_line) or "{%" in error.text:
        message = "a template, which is not a manifest until it is rendered"
        return Unread(UnreadCause.UNAVAILABLE, place, message, "name the rendered file", names=names, is_template=True)
    return invalid


def in_namespace(manifests: ManifestSet, namespace: str) -> ManifestSet:
    """Puts the objects that have no namespace into this one."""
    if not namespace:
        return manifests
    return replace(manifests, read=[_in_namespace(manifest, namespace) for manifest in manifests.read])


def _in_namespace(manifest: Manifest, namespace: str) -> Manifest:
    metadata = manifest.data["metadata"]
    if manifest.id.namespace or is_cluster_wide(manifest.id.kind) or not isinstance(metadata, dict):
        return manifest
    metadata["namespace"] = namespace
    return replace(manifest, id=replace(manifest.id, namespace=namespace))
