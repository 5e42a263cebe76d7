"""What Flux's Kustomizations and HelmReleases deploy from this repository."""

from __future__ import annotations

import json
import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from pathlib import Path

from sim.manifests.discover.containers import content_of
from sim.manifests.read.chart_options import as_one_setting
from sim.manifests.read.chart_values import document_of
from sim.manifests.read.charts import read_chart
from sim.manifests.read.files import found_files
from sim.manifests.read.kinds import is_custom
from sim.manifests.read.kustomizations import NAMES, kustomization_in
from sim.manifests.read.kustomize import Recipe
from sim.manifests.read.manifest_set import Manifest, ManifestSet, Unread, UnreadCause
from sim.manifests.read.objects import generated_keys
from sim.manifests.read.paths import in_namespace
from sim.manifests.read.placeholders import substituted, undefined_for_flux
from sim.manifests.read.repository import CHART_FILE
from sim.manifests.units.gitops import without_flux_itself
from sim.manifests.units.scope import Scope
from sim.manifests.units.target import (
    Deployer,
    SourceFolder,
    beyond_the_limit,
    chart_source,
    components_of,
    downloaded_for,
    elsewhere,
    folder_of,
    read_recipe,
    repository_with,
)
from sim.manifests.units.version_ranges import is_in_range, numbers_of
from sim.manifests.workloads import WORKLOADS
from sim.nesting import require_shallow_settings
from sim.support.marked_yaml import Plain
from sim.support.plain import at, entries, labels, mapping, texts
from sim.support.settings.helm_flags import HelmUse
from sim.support.settings.remote_chart import RemoteChart
from sim.support.wording import listed

_AS_IN_KUSTOMIZE = {"targetNamespace": "namespace"} | {
    key: key for key in ("namePrefix", "nameSuffix", "patches", "images")
}
_CHART = ("spec", "chart", "spec")
_WITH_PATHS = ("GitRepository", "Bucket")
_NAMESPACED = frozenset({*WORKLOADS, "Service", "ConfigMap", "Secret", "PersistentVolumeClaim", "Ingress"})
_DEFINITION = re.compile(r"^kind: CustomResourceDefinition\s*$", re.MULTILINE)
"""Its descriptions quote variables, and lose nothing without them."""


def _is_ours(by: Manifest, scope: Scope, reference: Mapping[str, Plain]) -> bool | None:
    """Whether a source is this repository as it is checked out. None: it may be, as an artifact or another revision."""
    source = scope.find(reference.get("kind"), reference.get("namespace") or by.id.namespace, reference.get("name"))
    if source is None or source.id.kind != "GitRepository":
        return None
    is_named = scope.repository.is_named_by(str(at(source.data, "spec", "url")))
    ref = at(source.data, "spec", "ref")
    is_current = set(mapping(ref)) <= {"branch"} and scope.repository.is_checked_out(str(at(ref, "branch") or ""))
    return is_named and (True if is_current and not at(source.data, "spec", "include") else None)


def _content(by: Manifest, scope: Scope, reference: Plain) -> dict[str, str]:
    """What can be read of a ConfigMap or Secret."""
    found = scope.find(at(reference, "kind"), by.id.namespace, at(reference, "name"))
    content = content_of(found.id.kind, found.data) if found else {}
    return {key: text for key, text in content.items() if "ENC[" not in text}


def _kinds_and_names(*references: Plain) -> list[tuple[str, str]]:
    return [(str(at(reference, "kind")), str(at(reference, "name"))) for reference in references if reference]


def _kustomization(by: Manifest, scope: Scope) -> list[SourceFolder | Unread]:
    spec = mapping(by.data.get("spec"))
    is_ours = _is_ours(by, scope, mapping(spec.get("sourceRef")))
    if is_ours is False:
        return [elsewhere(by, "points to another repository", "spec", "sourceRef")]
    path = _before_artifact(scope, mapping(spec.get("sourceRef")), str(spec.get("path") or "."))
    folder = folder_of(by, scope, path, "spec", "path", is_certain=bool(is_ours))
    if isinstance(folder, Unread):
        return [folder]
    fields = {name: spec[key] for key, name in _AS_IN_KUSTOMIZE.items() if spec.get(key)}
    components, unread = components_of(by, scope, folder, spec.get("components"), "spec", "components")
    files = [] if kustomization_in(folder) else found_files(folder, bounded=False)
    recipe = Recipe(folder, tuple(_resources(folder, files)), components, fields, unrestricted=True)
    variables: dict[str, str] = {}
    for source in entries(at(spec, "postBuild", "substituteFrom")):
        variables |= _content(by, scope, source)
    variables |= {**labels(at(spec, "postBuild", "substitute")), **scope.variables}
    references = entries(at(spec, "postBuild", "substituteFrom"))
    knows_all = bool(spec.get("postBuild")) and all(_is_readable(by, scope, reference) for reference in references)

    def read() -> ManifestSet:
        undefined: set[str] = set()

        def prepare(text: str) -> str:
            if knows_all and not _DEFINITION.search(text):
                undefined.update(undefined_for_flux(variables, text))
            return substituted(variables, text, as_flux=bool(spec.get("postBuild")))

        found = without_flux_itself(read_recipe(recipe, prepare))
        return replace(found, ignored=[*found.ignored, _undefined_variables(by, undefined)]) if undefined else found

    return [SourceFolder(folder, read), *unread, *beyond_the_limit(by, files)]


def _deploys_itself(by: Manifest, scope: Scope) -> bool:
    folder = scope.repository.inside(scope.repository.root, str(at(by.data, "spec", "path") or "."))
    return bool(folder and by.file and by.file.is_relative_to(folder))


def _is_readable(by: Manifest, scope: Scope, reference: Plain) -> bool:
    found = scope.find(at(reference, "kind"), by.id.namespace, at(reference, "name"))
    return found is not None and "sops" not in found.data and not any(generated_keys(found.data))


def _undefined_variables(by: Manifest, names: set[str]) -> Unread:
    """Reports variables without a value. It is doubtful, because a variable may be meant to be empty."""
    message = f"Kustomization {by.id.name} has no value for {listed(names)}: Flux empties such a variable, or fails"
    next_step = "define it in postBuild, or write $${NAME} for one that a shell is to expand"
    return Unread(
        UnreadCause.NOT_BUILT, by.locate("spec", "postBuild"), message, next_step, doubtful=True, was_read=True
    )


def _before_artifact(scope: Scope, source: Mapping[str, Plain], path: str) -> str:
    """Returns where a path of an ExternalArtifact is in the repository from which an ArtifactGenerator copies it."""
    generators = (manifest for (kind, _, _), manifest in scope.objects.items() if kind == "ArtifactGenerator")
    artifacts = (artifact for generator in generators for artifact in entries(at(generator.data, "spec", "artifacts")))
    own = (
        artifact
        for artifact in artifacts
        if source.get("kind") == "ExternalArtifact" and at(artifact, "name") == source.get("name")
    )
    for copy in (operation for artifact in own for operation in entries(at(artifact, "copy"))):
        origin, target = (Path(str(at(copy, key)).partition("/")[2].rstrip("*")) for key in ("from", "to"))
        if Path(path).is_relative_to(target):
            return str(origin / Path(path).relative_to(target))
    return path


def _resources(folder: Path, files: Sequence[Path]) -> Iterator[Path]:
    """Yields what Flux applies from that folder.

    Without a kustomization, Flux makes one of the files and kustomizations below.
    """
    if kustomization_in(folder):
        yield folder
        return
    built = {file.parent for file in files if file.name in NAMES}
    yield from sorted(folder for folder in built if built.isdisjoint(folder.parents))
    yield from (file for file in files if built.isdisjoint(file.parents) and file.suffix != ".json")


def _release(by: Manifest, scope: Scope) -> list[SourceFolder | Unread]:
    spec = mapping(by.data.get("spec"))
    folder = _chart_folder(by, scope)
    if isinstance(folder, Unread):
        return [folder]
    if spec.get("postRenderers"):
        return [elsewhere(by, "has a post-renderer, and none is run", "spec", "postRenderers")]
    own_files = repository_with(folder, scope)
    files = [own_files.inside(own_files.root, file) for file in texts(at(by.data, *_CHART, "valuesFiles"))]
    inline = []
    is_complete = all(file and file.is_file() for file in files)
    for source in entries(spec.get("valuesFrom")):
        text = _content(by, scope, source).get(str(at(source, "valuesKey") or "values.yaml"))
        is_complete &= text is not None or at(source, "optional") is True
        if text is not None:
            path = at(source, "targetPath")
            require_shallow_settings(f"{path}=", by.locate("spec", "valuesFrom"))
            inline.append(("--set", f"{path}={as_one_setting(text)}") if path else ("", text))
    target = str(spec.get("targetNamespace") or "")
    options = replace(
        scope.charts,
        values=[*(file for file in files if file and file.is_file()), *scope.charts.values],
        release=str(spec.get("releaseName") or "-".join(filter(None, (target, by.id.name)))),
        inline=[*inline, ("", json.dumps(mapping(spec.get("values"))))],
        is_complete=is_complete,
        has_defaults=not files,
        helm_use=HelmUse(version=3),  # which of the two a cluster's Flux has is not in the files, and 3 accepts more
    )
    namespace = target or by.id.namespace
    note = _note_on_version(by, folder)

    def read() -> ManifestSet:
        found = in_namespace(read_chart(folder, options, namespace), namespace)
        if note:
            found = replace(found, notes=[*found.notes, note])
        if (is_complete and not note) or found.read:
            return found
        return replace(found, failures=[replace(failure, cause=UnreadCause.UNAVAILABLE) for failure in found.failures])

    unread = [] if is_complete else [elsewhere(by, "has values that cannot be read here", "spec", "valuesFrom")]
    return [chart_source(by, folder, read), *unread]


def _chart_folder(by: Manifest, scope: Scope) -> Path | Unread:
    """A chart that the team publishes to a chart repository is paired by its name and version."""
    chart = mapping(at(by.data, *_CHART))
    name = str(chart.get("chart") or at(by.data, "spec", "chartRef", "name"))
    source = mapping(chart.get("sourceRef"))
    if source.get("kind") in _WITH_PATHS:
        is_ours = _is_ours(by, scope, source)
        if is_ours is False:
            return elsewhere(by, "points to another repository", *_CHART, "sourceRef")
        return folder_of(by, scope, name, *_CHART, "chart", is_certain=bool(is_ours))
    version = str(chart.get("version") or "*")
    folders = scope.repository.charts.get(name, ()) if chart else ()
    same = [folder for folder in folders if is_in_range(_version_of(folder), version)]
    same = same or [folder for folder in folders if _is_next_release(_version_of(folder), version)]
    if len(same) == 1:
        return same[0]
    if remote := _remote_chart(by, scope):
        return downloaded_for(by, scope, remote, *_CHART, "chart")
    return elsewhere(by, "installs a chart from a chart repository", *_CHART, "chart")


def _remote_chart(by: Manifest, scope: Scope) -> RemoteChart | None:
    """None unless its HelmRepository or OCIRepository is among the manifests, and names a version or a range."""
    reference = mapping(at(by.data, "spec", "chartRef") or at(by.data, *_CHART, "sourceRef"))
    source = scope.find(reference.get("kind"), reference.get("namespace") or by.id.namespace, reference.get("name"))
    if source is None:
        return None
    url, ref = str(at(source.data, "spec", "url")), mapping(at(source.data, "spec", "ref"))
    if source.id.kind == "HelmRepository":
        return RemoteChart(url, str(at(by.data, *_CHART, "chart")), str(at(by.data, *_CHART, "version") or ""))
    version = ref.get("semver") or ref.get("tag")
    if source.id.kind == "OCIRepository" and version and not ref.get("digest"):
        return RemoteChart.at_reference(url, str(version))
    return None


def _version_of(chart: Path) -> str:
    return str(at(document_of(chart / CHART_FILE).data, "version"))


def _is_next_release(version: str, installed: str) -> bool:
    """Whether it is at most one major version ahead. Any other chart of that name may be somebody else's."""
    own = numbers_of(version)
    released = numbers_of(installed)
    return bool(own and released) and released < own and own[0] <= released[0] + 1


def _note_on_version(by: Manifest, chart: Path) -> str:
    """Returns a note on the chart's version.

    Empty unless the chart is ahead of the version that the release takes from a chart repository.
    """
    wanted = str(at(by.data, *_CHART, "version") or "*")
    version = _version_of(chart)
    if at(by.data, *_CHART, "sourceRef", "kind") in _WITH_PATHS or is_in_range(version, wanted):
        return ""
    return f"HelmRelease {by.id.name} installs version {wanted} of its chart; this repository's {version} was verified"


def _without_namespace(by: Manifest, deployed: ManifestSet) -> Sequence[Unread]:
    """Unlike kubectl, Flux has no default namespace. Only its CRD knows whether a custom resource needs one."""
    built_in = (manifest for manifest in deployed.read if not is_custom(manifest.id))
    first = next(
        (manifest for manifest in built_in if not manifest.id.namespace and manifest.id.kind in _NAMESPACED), None
    )
    if first is None:
        return ()
    message = f"Kustomization {by.id.name} cannot apply {first.id}: it has no namespace"
    return [Unread(UnreadCause.NOT_BUILT, first.locate("metadata"), message, "give it one, or set targetNamespace")]


KUSTOMIZATION = Deployer(
    group="kustomize.toolkit.fluxcd.io",
    kind="Kustomization",
    targets=_kustomization,
    contradictions=_without_namespace,
    deploys_itself=_deploys_itself,
    needs=lambda by: _kinds_and_names(
        at(by.data, "spec", "sourceRef"), *entries(at(by.data, "spec", "postBuild", "substituteFrom"))
    ),
)
HELM_RELEASE = Deployer(
    group="helm.toolkit.fluxcd.io",
    kind="HelmRelease",
    targets=_release,
    needs=lambda by: _kinds_and_names(
        at(by.data, *_CHART, "sourceRef"), at(by.data, "spec", "chartRef"), *entries(at(by.data, "spec", "valuesFrom"))
    ),
)
