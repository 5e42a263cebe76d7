"""The Applications that an ApplicationSet generates from lists, and from this repository's folders and files."""

from __future__ import annotations

import glob
import json
import os
import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import partial
from itertools import islice
from pathlib import PurePosixPath

from sim.errors import BadInput
from sim.manifests.discover.containers import at
from sim.manifests.read.chart_values import document_in, document_of
from sim.manifests.read.documents import parse_objects
from sim.manifests.read.go_templates import render_templates
from sim.manifests.read.manifest_set import Manifest, ManifestSet, Unread
from sim.manifests.read.values import entries, mapping, selector
from sim.manifests.units.scope import Scope
from sim.manifests.units.target import Deployer, SourceFolder, elsewhere
from sim.support.marked_yaml import Plain, plain_yaml
from sim.support.settings.journeys import texts_in

Parameters = dict[str, Plain]
_MAX_APPLICATIONS = 1000
_PARAMETER = re.compile(r"\{\{\s*([^{}\s]+)\s*\}\}")
_GO_FIELD = re.compile(r"\{\{\s*\.([\w.]+)\s*\}\}")
_THIS_CLUSTER: Parameters = {
    "name": "in-cluster",
    "nameNormalized": "in-cluster",
    "server": "https://kubernetes.default.svc",
}


class _NotFollowedError(Exception):
    """An ApplicationSet's generator or template cannot be followed. The message says why."""


def _targets(application_set: Manifest, scope: Scope) -> list[SourceFolder | Unread]:
    """Returns what it deploys. Each generator is followed or not, apart from the others."""
    generation = _Generation(application_set, scope)
    found: list[SourceFolder | Unread] = []
    for index, generator in enumerate(entries(at(application_set.data, "spec", "generators"))):
        try:
            applications = list(generation.applications(generator))
        except _NotFollowedError as error:
            found.append(elsewhere(application_set, f"is not followed: {error}", "spec", "generators", index))
        else:
            found.append(SourceFolder(application_set.part, partial(ManifestSet, (), applications)))
    return found


@dataclass(frozen=True, slots=True)
class _Generation:
    """Generates the Applications of one ApplicationSet. Its methods raise _NotFollowedError."""

    application_set: Manifest
    scope: Scope

    @property
    def _spec(self) -> Mapping[str, Plain]:
        return mapping(self.application_set.data.get("spec"))

    def applications(self, generator: Plain) -> Iterator[Manifest]:
        own = self.application_set
        template = self._spec.get("template")
        for settings in mapping(generator).values():
            template = _merge(template, at(settings, "template"))
        for filled in self._filled([template, self._spec.get("templatePatch") or ""], self._parameters(generator)):
            body, patch = entries(filled)
            body = _merge(body, document_in(str(patch)).data)
            header: Plain = {"apiVersion": "argoproj.io/v1alpha1", "kind": "Application"}
            body = _merge(_merge(body, header), {"metadata": {"namespace": own.id.created_in}})
            parsed = parse_objects(plain_yaml(body)).objects
            if not parsed or "{{" in str([at(body, "metadata", "name"), *_places_in(body)]):
                raise _NotFollowedError("its template needs a parameter that sim does not have")
            yield replace(
                own,
                id=parsed[0].id,
                data=parsed[0].data,
                top=parsed[0].top,
                origin=lambda path: own.locate("spec", "template", *path),
            )

    def _parameters(self, generator: Plain) -> list[Parameters]:
        kind = next((key for key in mapping(generator) if key != "selector"), "")
        settings = mapping(at(generator, kind))
        found = list(islice(self._generated(kind, settings), _MAX_APPLICATIONS + 1))
        if len(found) > _MAX_APPLICATIONS:
            raise _NotFollowedError(f"it generates more than {_MAX_APPLICATIONS} Applications")
        if values := settings.get("values"):
            found = [
                parameters | {"values": own} for parameters, own in zip(found, self._filled(values, found), strict=True)
            ]
        wanted = selector(at(generator, "selector") or {})
        return [parameters for parameters in found if wanted.matches(dict(_flatten(parameters)))]

    def _generated(self, kind: str, settings: Mapping[str, Plain]) -> Iterator[Parameters]:
        inner = entries(settings.get("generators"))
        if kind == "list":
            more = document_in(str(settings.get("elementsYaml") or "")).data
            yield from (dict(mapping(element)) for element in (*entries(settings.get("elements")), *entries(more)))
        elif kind == "git":
            yield from self._of_repository(settings)
        elif kind == "matrix" and len(inner) == 2:
            firsts = self._parameters(inner[0])
            for first, second in zip(firsts, self._filled(inner[1], firsts), strict=True):
                yield from (parameters | first for parameters in self._parameters(second))
        elif kind == "clusters" and not settings.get("selector"):
            yield _THIS_CLUSTER
        else:
            raise _NotFollowedError(f"sim cannot evaluate its {kind} generator")

    def _of_repository(self, settings: Mapping[str, Plain]) -> Iterator[Parameters]:
        repository = self.scope.repository
        if repository.is_named_by(str(settings.get("repoURL"))) is False:
            raise _NotFollowedError("it reads another repository")
        prefix = str(settings.get("pathParamPrefix") or "")
        folders = [path for path in self._matching(settings.get("directories")) if (repository.root / path).is_dir()]
        files = [path for path in self._matching(settings.get("files")) if (repository.root / path).is_file()]
        if not folders and not files:
            raise _NotFollowedError("nothing here matches its paths")
        yield from (self._of_path(folder, "", prefix) for folder in folders)
        for file in files:
            content = document_of(repository.root / file).data
            for entry in content if isinstance(content, list) else [content]:
                yield {**mapping(entry), **self._of_path(file.parent, file.name, prefix)}

    def _matching(self, patterns: Plain) -> list[PurePosixPath]:
        repository = self.scope.repository
        included = set[str]()
        excluded = set[str]()
        for entry in entries(patterns):
            pattern = os.path.normpath(str(at(entry, "path")).lstrip("/"))
            if repository.inside(repository.root, pattern):
                # For folders, ** is no more than *.
                is_recursive = pattern.endswith((".json", ".yaml", ".yml"))
                matches = glob.glob(pattern, root_dir=repository.root, recursive=is_recursive)  # noqa: PTH207 - any pattern
                (excluded if at(entry, "exclude") else included).update(matches)
        return [PurePosixPath(path) for path in sorted(included - excluded) if repository.inside(repository.root, path)]

    def _of_path(self, folder: PurePosixPath, filename: str, prefix: str) -> Parameters:
        fields: Parameters = {}
        for key, name in (("basename", folder.name), ("filename", filename)):
            fields |= {key: name, f"{key}Normalized": re.sub(r"[^a-z0-9.-]", "-", name.lower()).strip("-.")}
        parameters: Parameters = {"path": {**fields, "path": str(folder), "segments": list(folder.parts)}}
        if not self._spec.get("goTemplate"):
            parameters = {"path": str(folder), **{f"path.{key}": name for key, name in fields.items()}}
            parameters |= {f"path[{index}]": part for index, part in enumerate(folder.parts)}
        return {prefix: parameters} if prefix else parameters

    def _filled(self, template: Plain, all_parameters: Sequence[Parameters]) -> list[Plain]:
        """Returns a copy of the template for each set of parameters."""
        written = sorted({text for text in texts_in(template) if "{{" in text})
        is_go = bool(self._spec.get("goTemplate"))
        rows = [_substitute(written, parameters, _GO_FIELD if is_go else _PARAMETER) for parameters in all_parameters]
        if is_go and "{{" in str(rows):
            try:
                rows = render_templates(written, all_parameters, self.scope.charts)
            except BadInput as error:
                raise _NotFollowedError(error.what) from error
        return [_with_texts(template, dict(zip(written, row, strict=True))) for row in rows]


def _places_in(application: Plain) -> Iterator[Plain]:
    """Yields the fields that say what it deploys, and where. Its Helm values may have templates of their own."""
    yield at(application, "spec", "destination")
    for source in (at(application, "spec", "source"), *entries(at(application, "spec", "sources"))):
        yield from (at(source, "path"), at(source, "repoURL"), at(source, "helm", "valueFiles"))


def _substitute(written: Sequence[str], parameters: Parameters, form: re.Pattern[str]) -> list[str]:
    known = dict(_flatten(parameters))
    return [form.sub(lambda name: known.get(name[1], name[0]), text) for text in written]


def _flatten(value: Plain, name: str = "") -> Iterator[tuple[str, str]]:
    if isinstance(value, dict | list):
        for key, inner in value.items() if isinstance(value, dict) else enumerate(value):
            yield from _flatten(inner, f"{name}.{key}" if name else str(key))
    else:
        yield name, value if isinstance(value, str) else json.dumps(value)


def _with_texts(value: Plain, replacements: Mapping[str, str]) -> Plain:
    if isinstance(value, dict):
        return {replacements.get(key, key): _with_texts(inner, replacements) for key, inner in value.items()}
    if isinstance(value, list):
        return [_with_texts(inner, replacements) for inner in value]
    return replacements.get(value, value) if isinstance(value, str) else value


def _merge(base: Plain, override: Plain) -> Plain:
    if isinstance(base, dict) and isinstance(override, dict):
        return base | {key: _merge(base.get(key), value) for key, value in override.items()}
    return base if override in (None, "") else override


APPLICATION_SET = Deployer(group="argoproj.io", kind="ApplicationSet", targets=_targets)
