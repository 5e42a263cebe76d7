"""Reads several paths as one deployment: kustomizations, Helm charts, folders and files."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path

from sim.errors import BadInput
from sim.manifests.read.builds import read_builds
from sim.manifests.read.charts import CHART_FILE, ChartOptions, read_chart
from sim.manifests.read.documents import Parsed, ParseError, Prepare, parse_objects
from sim.manifests.read.kinds import is_cluster_wide
from sim.manifests.read.manifest_set import Cause, FieldPath, Location, Manifest, ManifestSet, Unread
from sim.topology.policy.files import ManifestErrors, read_text
from sim.topology.policy.kustomizations import kustomization_in, sources_of

_ACTION = re.compile(r"\{\{-?\s*(?:\.[A-Z]|\$|(?:if|range|with|include|define|template|end|toYaml|tpl)\b)")
_LISTED_FILES = 10


def read_paths(
    paths: Sequence[Path], charts: ChartOptions | None = None, *, namespace: str = "", prepare: Prepare = str
) -> ManifestSet:
    """Everything under ``paths``. Objects without a namespace get ``namespace``, as with ``kubectl -n``.

    What does not build or parse is in the result's ``unread``, and the rest is read. Raises BadInput only for a wrong
    argument: a path that does not exist or has too many files, a Component, or values without a chart. Raises
    RigError when kubectl or helm is needed and cannot be had.
    """
    charts = charts or ChartOptions()
    for path in (*paths, *charts.values):
        if not path.exists():
            raise BadInput(f"{path}: no such file or folder.", next_step="name Kubernetes manifests or a Helm chart")
    roots = list(dict.fromkeys(path.resolve() for path in paths))
    parts = [part for root in roots for part in _read_root(root, charts, namespace, prepare)]
    if charts.values and not any((part.paths[0] / CHART_FILE).is_file() for part in parts):
        raise BadInput("Values are given, but no Helm chart.", next_step=f"name the folder that has {CHART_FILE}")
    return ManifestSet(
        roots,
        [_in_namespace(each, namespace) for part in parts for each in part.read],
        list(dict.fromkeys(each for part in parts for each in part.failures)),
        list(dict.fromkeys(each for part in parts for each in part.notes)),
        frozenset(each for part in parts for each in part.written_namespaces),
        _ignored([part for part in parts if (part.paths[0] / CHART_FILE).is_file()], charts),
        frozenset(each for part in parts for each in part.used),
    )


def _ignored(charts: Sequence[ManifestSet], options: ChartOptions) -> list[Unread]:
    """A given value goes to every chart, and one that reads it is enough."""
    given = {each.resolve() for each in options.values}
    ignoring = Counter(each.location for chart in charts for each in set(chart.ignored))
    found = (each for chart in charts for each in chart.ignored)
    return [each for each in found if each.location.file not in given or ignoring[each.location] >= len(charts)]


def _read_root(root: Path, options: ChartOptions, namespace: str, prepare: Prepare) -> Iterator[ManifestSet]:
    folder = root.parent if root.name == CHART_FILE else root
    if (folder / CHART_FILE).is_file() and (folder != root or kustomization_in(folder) is None):
        yield read_chart(folder, options, namespace)
        return
    errors = ManifestErrors(root)  # each build has its own again
    sources = sources_of(root, errors)
    charts = {file.parent for file in sources.files if file.name == CHART_FILE}
    builds = {folder: inputs for folder, inputs in sources.builds.items() if charts.isdisjoint(folder.parents)}
    yield from read_builds(builds, prepare)
    yield from (read_chart(each, options, namespace) for each in sorted(charts) if charts.isdisjoint(each.parents))
    values = {each.resolve() for each in options.values}
    others: list[str] = []
    for file in sources.files:
        if charts.isdisjoint(file.parents) and file not in values:
            found = _read_file(file, prepare)
            others += [errors.shown(file)] * len(found.notes)
            yield replace(found, notes=())
    more = f" and {len(others) - _LISTED_FILES} more" if len(others) > _LISTED_FILES else ""
    note = f"left out, for they are no Kubernetes objects: documents of {', '.join(others[:_LISTED_FILES])}{more}"
    yield ManifestSet([root], (), notes=[*sources.notes, *([note] if others else [])], used=frozenset(sources.used))


def _read_file(file: Path, prepare: Prepare) -> ManifestSet:
    """It has a note if it has documents that are no objects."""
    errors = ManifestErrors(file)
    text = read_text(file, errors)
    if text is None:
        return ManifestSet(
            [file], (), [Unread(Cause.INVALID, Location(file, at.line), why) for _, at, why in errors.found]
        )
    parsed = parse_objects(text, prepare)
    manifests = [
        Manifest(each.id, each.data, file.parent, each.top, partial(_locate, file, each), each.number)
        for each in parsed.objects
    ]
    failures = [_failure(file, each) for each in parsed.errors]
    failures = [each for each in failures if each.cause is Cause.NOT_BUILT][:1] or failures  # once for a template
    return ManifestSet([file], manifests, failures, ["other documents"] if parsed.others else [])


def _locate(file: Path, written: Parsed, path: FieldPath) -> Location:
    return Location(file, written.line(path))


def _failure(file: Path, error: ParseError) -> Unread:
    action = None if error.repeated_key else _ACTION.search(error.text)
    if action is None:
        return Unread(Cause.INVALID, Location(file, error.line), error.message)
    line = error.offset + error.text.count("\n", 0, action.start()) + 1
    next_step = f"name the folder that has {CHART_FILE}, or the output of 'helm template'"
    return Unread(Cause.NOT_BUILT, Location(file, line), "a Helm template, which must be rendered first", next_step)


def _in_namespace(manifest: Manifest, namespace: str) -> Manifest:
    metadata = manifest.data["metadata"]
    if not namespace or manifest.id.namespace or is_cluster_wide(manifest.id.kind) or not isinstance(metadata, dict):
        return manifest
    metadata["namespace"] = namespace
    return replace(manifest, id=replace(manifest.id, namespace=namespace))
