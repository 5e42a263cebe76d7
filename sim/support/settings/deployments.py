"""The table ``deployments`` of the project's settings. No message quotes a value of ``set``: it may be a password."""

from __future__ import annotations

import os
import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Annotated, Any, Literal

from msgspec import Meta

from sim.errors import BadInput
from sim.nesting import TooDeepError, is_setting_too_deep
from sim.support.settings.helm_flags import LATEST_HELM, helm_flags
from sim.support.settings.keys import (
    AnyTable,
    Confidential,
    Key,
    Text,
    Texts,
    is_valid,
    keys_of,
    local_paths,
    read_fields,
)
from sim.support.settings.remote_chart import EXACT_VERSION, OCI, RemoteChart
from sim.support.settings.target_settings import TargetSettings, parse_target
from sim.support.settings.toml_lines import KeyPath, closest

_Name = Annotated[str, Meta(pattern="^[a-z0-9]([a-z0-9.-]{0,61}[a-z0-9])?$")]
_Repository = Annotated[str, Meta(pattern=r"^((https?|oci)://|@)\S+$")]
_Version = Annotated[str, Meta(pattern=f"^{EXACT_VERSION}$")]
_DEPLOYMENT_NAME = re.compile(r"\w[\w.-]*")


@dataclass(frozen=True, slots=True, kw_only=True)
class HelmRelease:
    """``settings`` are those of ``set``, by their dotted names. A ``remote`` one has its ``chart`` in the cache."""

    chart: Annotated[
        Path,
        Key(
            Text,
            '"charts/web"',
            "The folder that has `Chart.yaml`, a reference that begins with `oci://`, or a chart of `repository`."
            " Required.",
            required=True,
        ),
    ]
    repository: Annotated[
        str, Key(_Repository, '"https://charts.example.com"', "Like `helm --repo`. sim uses your Helm logins.")
    ] = ""
    version: Annotated[
        str, Key(_Version, '"1.4.2"', "The exact version of a chart that is downloaded. Required for one.")
    ] = ""
    name: Annotated[str, Key(_Name, '"web"', "The release name. Required.", required=True)]
    namespace: Annotated[str, Key(_Name, '"shop"', "Like `helm --namespace`. Default: that of the deployment.")] = ""
    values: Annotated[
        tuple[Path, ...],
        Key(Texts, '["values/production.yaml"]', "Values files. Each overrides those before it.", convert=local_paths),
    ] = ()
    settings: Annotated[
        Mapping[str, Any],
        Key(
            AnyTable,
            '{"image.tag" = "1.4", replicas = 2}',
            "Like `helm --set`, with TOML's types.",
            name="set",
            parse=_helm_settings,
        ),
    ] = field(default_factory=dict, repr=False)
    value_files: Annotated[
        Mapping[str, Path],
        Key(
            AnyTable,
            '{"config.rules" = "rules.yaml"}',
            "Values that are the content of a file, like `helm --set-file`.",
            name="set_file",
            parse=_value_files,
        ),
    ] = field(default_factory=dict)
    helm_version: Annotated[
        int, Key(Literal[3, 4], "3", "That of your pipeline. Helm 3 has no server-side apply. Default: 4.")
    ] = LATEST_HELM
    flags: Annotated[
        tuple[str, ...],
        Key(Texts, '["--atomic", "--force-replace"]', "Those of your `helm upgrade`.", convert=helm_flags),
    ] = ()
    remote: RemoteChart | None = None
    named_in: Path | None = None
    """The settings that name the ``remote`` chart."""


class NamedDeployment(Confidential, frozen=True, kw_only=True):
    """Only a command that reads the deployment needs its files to exist."""

    name: str
    paths: Annotated[
        tuple[Path, ...],
        Key(
            Texts,
            '["k8s/overlays/production"]',
            "Kustomizations, files, and folders with all below them. Argo CD and Flux objects in them are followed.",
            convert=local_paths,
        ),
    ] = ()
    releases: Annotated[
        tuple[HelmRelease, ...],
        Key(
            list[HelmRelease],
            '[{chart = "charts/web", name = "web"}]',
            "Its Helm releases, one for each `helm upgrade --install`.",
            parse=_releases,
        ),
    ] = ()
    namespace: Annotated[
        str, Key(_Name, '"shop"', "The namespace for objects that have none, like `kubectl --namespace`.")
    ] = ""
    variables: Annotated[
        Mapping[str, str],
        Key(
            AnyTable,
            '{IMAGE_TAG = "1.4"}',
            "The values of `${NAME}` in `paths`, as for `envsubst`.",
            name="set",
            parse=_variables,
        ),
    ] = {}
    only: Annotated[
        tuple[str, ...],
        Key(Texts, '["web"]', "Start only these workloads and what they need, like `sim up --only`. Default: all."),
    ] = ()
    target: Annotated[
        TargetSettings | None,
        Key(
            str | TargetSettings,
            '"production.json"',
            "Its cluster. Default: the project's `target`.",
            parse=parse_target,
        ),
    ] = None
    is_default: Annotated[
        bool, Key(bool, "true", "Commands use it when they are given no other. Default: the first.", name="default")
    ] = False
    where: KeyPath

    @property
    def files(self) -> list[tuple[Path, KeyPath]]:
        """Each path with the key that has it."""
        files = [(path, self.where.at("paths")) for path in self.paths]
        for index, release in enumerate(self.releases):
            place = self.where.at("releases").at(index)
            if not release.remote:
                files.append((release.chart, place.at("chart")))
            files += [(file, place.at("set_file")) for file in release.value_files.values()]
            files += [(file, place.at("values")) for file in release.values]
        return files

    def require_files(self) -> None:
        """Raises BadInput."""
        for path, where in self.files:
            if not os.path.exists(path):  # noqa: PTH110 - never raises
                hint = "correct the path; for a chart from a chart repository, add repository and version"
                raise where.error(f"names {path}, which does not exist", _nearest_file(path) or hint)
            if where.keys[-1] == "chart" and not (path / "Chart.yaml").is_file():
                raise where.error(f"names {path}, which has no Chart.yaml", "the chart's own folder")
            if where.keys[-1] in {"values", "set_file"} and not path.is_file():
                raise where.error(f"names {path}, which is no file")


def parse_deployments(given: object, where: KeyPath) -> dict[str, NamedDeployment]:
    """Returns them by name, the default first. Raises BadInput."""
    deployments = {name: _deployment(name, table, where.at(name)) for name, table in where.table(given).items()}
    defaults = [name for name, deployment in deployments.items() if deployment.is_default]
    if len(defaults) > 1:
        raise where.at(defaults[1]).at("default").error(f"is also set for {defaults[0]}", "keep one of them")
    return {name: deployments[name] for name in (*defaults, *deployments)}


def _deployment(name: str, given: object, where: KeyPath) -> NamedDeployment:
    deployment = NamedDeployment(name=name, where=where, **read_fields(NamedDeployment, given, where))
    if not _DEPLOYMENT_NAME.fullmatch(name):
        raise where.error("is not a valid name", "letters, digits, -, _ and . only")
    if not deployment.paths and not deployment.releases:
        raise where.error("has neither paths nor releases", "sim docs deployments")
    installed = set()
    for index, release in enumerate(deployment.releases):
        identity = (release.namespace or deployment.namespace, release.name)
        if identity in installed:
            place = where.at("releases").at(index).at("name")
            raise place.error("is that of another release in its namespace", "a name of its own")
        installed.add(identity)
    return deployment


def _releases(given: object, where: KeyPath) -> tuple[HelmRelease, ...]:
    if not isinstance(given, list):
        raise _wrong_type(NamedDeployment, "releases", where)
    return tuple(_release(entry, where.at(index)) for index, entry in enumerate(given))


def _release(given: object, where: KeyPath) -> HelmRelease:
    fields = read_fields(HelmRelease, given, where)
    chart, repository, version = fields.pop("chart"), fields.get("repository"), fields.get("version")
    if not repository and not chart.startswith(OCI):
        if version:
            raise where.at("version").error("is for a chart that is downloaded", "add repository, or remove it")
        return HelmRelease(chart=where.beside(chart), **fields)
    if repository and "/" in chart:
        raise where.at("chart").error("is not the name of a chart in that repository", "its name alone")
    if not version:
        raise where.error("has no version", f"version = {keys_of(HelmRelease)['version'].example}")
    remote = RemoteChart(repository, chart, version) if repository else RemoteChart.at_reference(chart, version)
    return HelmRelease(chart=remote.folder, remote=remote, named_in=where.beside(where.file.name), **fields)


def _value_files(given: object, where: KeyPath) -> dict[str, Path]:
    if not isinstance(given, dict):
        raise _wrong_type(HelmRelease, "set_file", where)
    files = dict(_by_dotted_name(given))
    if not all(is_valid(file, Text) for file in files.values()):
        raise _wrong_type(HelmRelease, "set_file", where)
    if any(is_setting_too_deep(name, "") for name in files):
        raise TooDeepError(where.place)
    return {name: where.beside(file) for name, file in files.items()}


def _variables(given: object, where: KeyPath) -> dict[str, str]:
    if not isinstance(given, dict):
        raise _wrong_type(NamedDeployment, "set", where)
    variables = {}
    for name, value in given.items():
        if not isinstance(value, str | int):
            raise where.at(name).error("is not a string", "quotes; a chart's values go in its release")
        variables[name] = value if isinstance(value, str) else str(value).lower()
    return variables


def _helm_settings(given: object, where: KeyPath) -> dict[str, Any]:
    if not isinstance(given, dict):
        raise _wrong_type(HelmRelease, "set", where)
    settings = dict(_by_dotted_name(given))
    if any(is_setting_too_deep(name, value) for name, value in settings.items()):
        raise TooDeepError(where.place)
    return settings


def _wrong_type(table: type, name: str, where: KeyPath) -> BadInput:
    return where.error("has the wrong type", f"{name} = {keys_of(table)[name].example}")


def _by_dotted_name(table: Mapping[str, Any], parent: str = "") -> Iterator[tuple[str, Any]]:
    """TOML reads ``image.tag`` without quotes as a table. Within a table, a dot is part of the key."""
    for key, value in table.items():
        name = parent + key.replace(".", r"\.") if parent else key
        if isinstance(value, dict) and value:
            yield from _by_dotted_name(value, f"{name}.")
        else:
            yield name, value


def _nearest_file(path: Path) -> str:
    missing = next(part for part in (*reversed(path.parents), path) if not os.path.exists(part))  # noqa: PTH110
    near = closest(missing.name, [other.name for other in missing.parent.glob("*")])
    return str(missing.with_name(near) / path.relative_to(missing)) if near else ""
