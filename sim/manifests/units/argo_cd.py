"""What an Argo CD Application deploys from this repository."""

from __future__ import annotations

import glob
import json
import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from fnmatch import fnmatchcase
from functools import partial
from pathlib import Path

from sim.manifests.read.chart_options import as_one_setting
from sim.manifests.read.chart_values import document_of
from sim.manifests.read.charts import read_chart
from sim.manifests.read.files import SUFFIXES, found_files
from sim.manifests.read.kustomizations import kustomization_in
from sim.manifests.read.kustomize import Recipe
from sim.manifests.read.manifest_set import FieldPath, Manifest, ManifestSet, Unread, UnreadCause
from sim.manifests.read.paths import in_namespace
from sim.manifests.read.placeholders import substituted
from sim.manifests.read.repository import CHART_FILE, Repository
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
from sim.nesting import require_shallow_settings
from sim.support.marked_yaml import Plain
from sim.support.plain import at, entries, mapping, texts
from sim.support.settings.remote_chart import OCI, RemoteChart

Source = Mapping[str, Plain]
_AS_IN_KUSTOMIZE = ("namePrefix", "nameSuffix", "namespace", "commonLabels", "commonAnnotations", "patches", "replicas")
_IMAGE = re.compile(r"(?:([^=]+)=)?([^@=]+?)(?::([\w.-]+))?(?:@(.+))?")
_OWN_NAME = re.compile(r"\$ARGOCD_APP_(NAMESPACE|NAME)|\$\{ARGOCD_APP_(NAMESPACE|NAME)\}")
_PROGRAMS = (".jsonnet", "helmfile.yaml", "helmfile.yaml.gotmpl")
_THIS_CLUSTER = frozenset({"https://kubernetes.default.svc", "in-cluster"})


def _sources(application: Manifest) -> list[tuple[FieldPath, Source]]:
    if several := entries(at(application.data, "spec", "sources")):
        return [(("spec", "sources", index), mapping(source)) for index, source in enumerate(several)]
    return [(("spec", "source"), mapping(at(application.data, "spec", "source")))]


def _namespace(application: Manifest) -> str:
    return str(at(application.data, "spec", "destination", "namespace") or "")


def _targets(application: Manifest, scope: Scope) -> list[SourceFolder | Unread]:
    sources = ((path, source) for path, source in _sources(application) if "path" in source or not source.get("ref"))
    return [target for path, source in sources for target in _targets_of(application, scope, path, source)]


def _targets_of(application: Manifest, scope: Scope, path: FieldPath, source: Source) -> list[SourceFolder | Unread]:
    url = str(source.get("repoURL"))
    repository = scope.repository
    if remote := _remote_chart(source):
        chart = downloaded_for(application, scope, remote, *path)
        if isinstance(chart, Unread):
            return [chart]
        return [_chart(application, scope, chart, path, mapping(source.get("helm")))]
    if unread := _not_here(application, scope, path, source):
        return [unread]
    is_certain = bool(repository.is_named_by(url)) and repository.is_checked_out(
        str(source.get("targetRevision") or "")
    )
    folder = folder_of(application, scope, str(source.get("path") or "."), *path, "path", is_certain=is_certain)
    if isinstance(folder, Unread):
        return [folder]
    source = _with_overrides(source, folder, application.id.name)
    if (folder / CHART_FILE).is_file() and not (kustomization_in(folder) and "helm" not in source):
        return [_chart(application, scope, folder, path, mapping(source.get("helm")))]
    if kustomization_in(folder):
        settings = mapping(source.get("kustomize"))
        components, lacking = components_of(application, scope, folder, settings.get("components"), *path, "kustomize")
        recipe = _kustomization(folder, settings, components)
    else:
        recipe, lacking = _directory(application, folder, path, mapping(source.get("directory")))
    prepare = partial(substituted, scope.variables)
    target = SourceFolder(folder, lambda: in_namespace(read_recipe(recipe, prepare), _namespace(application)))
    return [target, *lacking] if recipe.resources or not lacking else [*lacking]


def _directory(application: Manifest, folder: Path, path: FieldPath, settings: Source) -> tuple[Recipe, list[Unread]]:
    """Its plain files, and a report of those that a program renders."""
    files = found_files(
        folder, bounded=False, skip=lambda _: not settings.get("recurse"), suffixes=(*SUFFIXES, *_PROGRAMS)
    )
    unread = beyond_the_limit(application, files)
    plain = []
    for file in _selected(files, folder, settings):
        if file.name.endswith(_PROGRAMS):
            tool = "Jsonnet" if file.suffix == ".jsonnet" else "Helmfile"
            unread.append(elsewhere(application, f"is written in {tool}, which is not run", *path, "path"))
        else:
            plain.append(file)
    return Recipe(folder, tuple(plain)), unread


def _with_overrides(source: Source, folder: Path, name: str) -> Source:
    """Files in its folder override its settings. Argo CD's Image Updater writes the deployed images there."""
    merged = dict(source)
    for file in (folder / ".argocd-source.yaml", folder / f".argocd-source-{name}.yaml"):
        for tool, settings in mapping(document_of(file).data).items():
            if tool in {"helm", "kustomize", "directory"}:
                merged[tool] = {**mapping(merged.get(tool)), **mapping(settings)}
    return merged


def _remote_chart(source: Source) -> RemoteChart | None:
    """Argo CD takes a ``repoURL`` without a scheme for an OCI registry."""
    if not source.get("chart") or "plugin" in source:
        return None
    url = str(source.get("repoURL"))
    repository = url if "://" in url else OCI + url
    return RemoteChart(repository, str(source["chart"]), str(source.get("targetRevision") or ""))


def _not_here(application: Manifest, scope: Scope, path: FieldPath, source: Source) -> Unread | None:
    if scope.repository.is_named_by(str(source.get("repoURL"))) is False:
        return elsewhere(application, "points to another repository", *path, "repoURL")
    if "plugin" in source:
        return elsewhere(application, "is rendered by a plugin, and none is run", *path, "plugin")
    return None


def _chart(application: Manifest, scope: Scope, folder: Path, path: FieldPath, helm: Source) -> SourceFolder | Unread:
    repository, own_files = scope.repository, repository_with(folder, scope)
    files: list[Path] = []
    referred = {f"${source.get('ref')}": str(source.get("repoURL")) for _, source in _sources(application)}
    for written in (_with_own_names(application, text) for text in texts(helm.get("valueFiles"))):
        first, _, rest = written.partition("/")
        if "://" in written or (first in referred and repository.is_named_by(referred[first]) is False):
            return elsewhere(application, f"has values that are not in this repository: {written}", *path, "helm")
        base = repository.root if first in referred else folder if first else own_files.root
        matching = _matching_files(
            repository if first in referred else own_files, base, rest if first in referred else written
        )
        files += matching or ()
        if matching is None or not (matching or helm.get("ignoreMissingValueFiles")):
            message = f"Application {application.id.name}: {written} is not a file of this repository"
            return Unread(
                UnreadCause.NOT_BUILT, application.locate(*path, "helm", "valueFiles"), message, "correct the path"
            )
    values = json.dumps(helm["valuesObject"]) if helm.get("valuesObject") else str(helm.get("values") or "")
    inline = [("", values)] if values else []
    for parameter in map(mapping, entries(helm.get("parameters"))):
        text = (
            json.dumps(parameter["value"])
            if isinstance(parameter.get("value"), bool)
            else str(parameter.get("value") or "")
        )
        setting = f"{parameter.get('name')}={text if text.startswith('{') else as_one_setting(text)}"
        require_shallow_settings(setting, application.locate(*path, "helm", "parameters"))
        inline.append(("--set-string" if parameter.get("forceString") else "--set", setting))
    value_files = {}
    for parameter in map(mapping, entries(helm.get("fileParameters"))):
        file = own_files.inside(folder, str(parameter.get("path")))
        if file is None or not file.is_file():
            return elsewhere(application, "has fileParameters that are not beside its chart", *path, "helm")
        value_files[str(parameter.get("name"))] = file
    options = replace(
        scope.charts,
        values=[*files, *scope.charts.values],
        release=str(helm.get("releaseName") or application.id.name),
        inline=inline,
        value_files=value_files,
        is_complete=True,
        application=application,
    )
    namespace = _namespace(application)
    return chart_source(application, folder, lambda: in_namespace(read_chart(folder, options, namespace), namespace))


def _with_own_names(application: Manifest, text: str) -> str:
    values = {"NAME": application.id.name, "NAMESPACE": _namespace(application)}
    return _OWN_NAME.sub(lambda found: values[found[1] or found[2]], text)


def _matching_files(repository: Repository, base: Path, pattern: str) -> list[Path] | None:
    """The file of that name, or those that match it, in order. None if it leaves the repository."""
    path = repository.inside(base, pattern)
    if path is None:
        return None
    if path.is_file():
        return [path]
    matches = glob.glob(str(path.relative_to(repository.root)), root_dir=repository.root, recursive=True)  # noqa: PTH207 - takes any pattern
    inside = (repository.inside(repository.root, match) for match in sorted(matches))
    return [file for file in inside if file and file.is_file()]


def _kustomization(folder: Path, settings: Source, components: tuple[Path, ...]) -> Recipe:
    fields: dict[str, object] = {key: settings[key] for key in _AS_IN_KUSTOMIZE if settings.get(key)}
    if images := [found.groups() for image in texts(settings.get("images")) if (found := _IMAGE.fullmatch(image))]:
        named = (
            {"name": old or new, "newName": new, "newTag": tag, "digest": digest} for old, new, tag, digest in images
        )
        fields["images"] = list(map(_without_empty, named))
    return Recipe(folder, (folder,), components, fields)


def _selected(files: Sequence[Path], folder: Path, settings: Source) -> Iterator[Path]:
    include, exclude = (_patterns(str(settings.get(key) or "")) for key in ("include", "exclude"))
    for file in files:
        name = str(file.relative_to(folder))
        is_included = not settings.get("include") or any(fnmatchcase(name, pattern) for pattern in include)
        if is_included and not any(fnmatchcase(name, pattern) for pattern in exclude):
            yield file


def _patterns(text: str) -> list[str]:
    """Returns the patterns, with the first ``{a,b}`` spelt out."""
    found = re.search(r"\{([^{}]*)\}", text)
    return [text.replace(found[0], alternative.strip(), 1) for alternative in found[1].split(",")] if found else [text]


def _cluster(application: Manifest) -> str:
    destination = mapping(at(application.data, "spec", "destination"))
    named = str(destination.get("server") or destination.get("name"))
    return "in-cluster" if named.removesuffix("/") in _THIS_CLUSTER else named


def _contradictions(application: Manifest, deployed: ManifestSet) -> Sequence[Unread]:
    wanted = _namespace(application)
    own = {known.namespace for known in deployed.objects if known.group == "apps"}
    if not wanted or not own or wanted in own:
        return ()
    message = f"Application {application.id.name} names the namespace {wanted}, but its workloads go to {min(own)}"
    return [Unread(UnreadCause.CONTRADICTION, application.locate("spec", "destination", "namespace"), message)]


APPLICATION = Deployer(
    group="argoproj.io",
    kind="Application",
    targets=_targets,
    is_apart=True,
    last_target_wins=True,
    cluster=_cluster,
    contradictions=_contradictions,
)


def _without_empty(fields: Mapping[str, str]) -> dict[str, str]:
    return {key: value for key, value in fields.items() if value}
