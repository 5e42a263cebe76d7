"""The table ``deployments`` of the project's settings. No message quotes a value of ``set``: it may be a password."""

from __future__ import annotations

import difflib
import os
import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any

from sim.nesting import TooDeepError, is_setting_too_deep
from sim.support.settings.keys import TEXT, TEXTS, Key, table_of
from sim.support.settings.target_settings import TARGET, TargetSettings, parse_target
from sim.support.settings.toml_lines import KeyPath

_NAME = {"type": "string", "pattern": "^[a-z0-9]([a-z0-9.-]{0,61}[a-z0-9])?$"}
_DEPLOYMENT_NAME = re.compile(r"\w[\w.-]*")
RELEASE_KEYS: Mapping[str, Key] = {
    "chart": Key(TEXT, '"charts/web"', "The folder that has `Chart.yaml`. Required."),
    "name": Key(_NAME, '"web"', "The release name. Required."),
    "namespace": Key(_NAME, '"shop"', "Like `helm --namespace`. Default: that of the deployment."),
    "values": Key(TEXTS, '["values/production.yaml"]', "Values files. Each overrides those before it."),
    "set": Key({"type": "object"}, '{"image.tag" = "1.4", replicas = 2}', "Like `helm --set`, with TOML's types."),
}
DEPLOYMENT_KEYS: Mapping[str, Key] = {
    "paths": Key(
        TEXTS,
        '["k8s/overlays/production"]',
        "Kustomizations, files, and folders with all below them. Argo CD and Flux objects in them are followed.",
    ),
    "releases": Key(
        {"type": "array", "items": {**table_of(RELEASE_KEYS), "required": ["chart", "name"]}},
        '[{chart = "charts/web", name = "web"}]',
        "Its Helm releases, one for each `helm upgrade --install`.",
    ),
    "namespace": Key(_NAME, '"shop"', "The namespace for objects that have none, like `kubectl --namespace`."),
    "set": Key({"type": "object"}, '{IMAGE_TAG = "1.4"}', "The values of `${NAME}` in `paths`, as for `envsubst`."),
    "target": replace(TARGET, description="Its cluster. Default: the project's `target`."),
    "default": Key({"type": "boolean"}, "true", "Commands use it when they are given no other. Default: the first."),
}


@dataclass(frozen=True, slots=True, kw_only=True)
class HelmRelease:
    """``settings`` are those of ``set``, by their dotted names."""

    chart: Path
    name: str
    namespace: str = ""
    values: tuple[Path, ...] = ()
    settings: Mapping[str, Any] = field(default_factory=dict, repr=False)


@dataclass(frozen=True, slots=True, kw_only=True)
class NamedDeployment:
    """``files``: each path with the key that has it. Only a command that reads the deployment needs them to exist."""

    name: str
    paths: tuple[Path, ...]
    releases: tuple[HelmRelease, ...]
    namespace: str
    variables: Mapping[str, str] = field(repr=False)
    files: tuple[tuple[Path, KeyPath], ...] = field(repr=False)
    target: TargetSettings | None = None

    def require_files(self) -> None:
        """Raises BadInput."""
        for path, where in self.files:
            if not os.path.exists(path):  # noqa: PTH110 - never raises
                hint = "correct the path; for a chart from a chart repository, pipe helm template into sim"
                raise where.error(f"names {path}, which does not exist", _nearest_file(path) or hint)
            if where.keys[-1] == "chart" and not (path / "Chart.yaml").is_file():
                raise where.error(f"names {path}, which has no Chart.yaml", "the chart's own folder")
            if where.keys[-1] == "values" and not path.is_file():
                raise where.error(f"names {path}, which is no file")


def parse_deployments(given: object, where: KeyPath) -> dict[str, NamedDeployment]:
    """Returns them by name, the default first. Raises BadInput."""
    tables = {name: where.at(name).table(table) for name, table in where.table(given).items()}
    deployments = {name: _deployment(name, table, where.at(name)) for name, table in tables.items()}
    defaults = [name for name, table in tables.items() if table.get("default")]
    if len(defaults) > 1:
        raise where.at(defaults[1]).at("default").error(f"is also set for {defaults[0]}", "keep one of them")
    return {name: deployments[name] for name in (*defaults, *deployments)}


def _deployment(name: str, table: Mapping[str, Any], where: KeyPath) -> NamedDeployment:
    # The target's own parser says which of its parts is wrong.
    where.checked({key: value for key, value in table.items() if key != "target"}, DEPLOYMENT_KEYS)
    if not _DEPLOYMENT_NAME.fullmatch(name):
        raise where.error("is not a valid name", "letters, digits, -, _ and . only")
    namespace = table.get("namespace", "")
    paths = tuple(map(where.beside, table.get("paths", ())))
    files = [(path, where.at("paths")) for path in paths]
    releases: dict[tuple[str, str], HelmRelease] = {}
    for index, entry in enumerate(table.get("releases", ())):
        place = where.at("releases").at(index)
        release = _release(place.checked(entry, RELEASE_KEYS, ("chart", "name")), place)
        if releases.setdefault((release.namespace or namespace, release.name), release) is not release:
            raise place.at("name").error("is that of another release in its namespace", "a name of its own")
        files += [(release.chart, place.at("chart")), *((file, place.at("values")) for file in release.values)]
    if not files:
        raise where.error("has neither paths nor releases", "sim docs deployments")
    settings = table.get("set", {})
    for variable, value in settings.items():
        if not isinstance(value, str | int):
            raise where.at("set").at(variable).error("is not a string", "quotes; a chart's values go in its release")
    return NamedDeployment(
        name=name,
        paths=paths,
        releases=tuple(releases.values()),
        namespace=namespace,
        variables={key: value if isinstance(value, str) else str(value).lower() for key, value in settings.items()},
        files=tuple(files),
        target=parse_target(table.get("target"), where.at("target")),
    )


def _release(table: Mapping[str, Any], where: KeyPath) -> HelmRelease:
    settings = dict(_by_dotted_name(table.get("set", {})))
    if any(is_setting_too_deep(name, value) for name, value in settings.items()):
        raise TooDeepError(where.at("set").place)
    return HelmRelease(
        chart=where.beside(table["chart"]),
        name=table["name"],
        namespace=table.get("namespace", ""),
        values=tuple(map(where.beside, table.get("values", ()))),
        settings=settings,
    )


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
    near = difflib.get_close_matches(missing.name, [other.name for other in missing.parent.glob("*")], n=1)
    return str(missing.with_name(near[0]) / path.relative_to(missing)) if near else ""
