"""Compose's rules for a service that overrides another, in a later file or by ``extends``."""

from __future__ import annotations

import re
from collections.abc import Mapping
from pathlib import Path

from sim.manifests.read.values import entries, mapping
from sim.support.marked_yaml import Plain
from sim.topology.extending import merged

Service = dict[str, Plain]

_ADDED_TO = ("ports", "expose", "env_file", "tmpfs", "links", "profiles", "cap_add", "devices")
_BY_TARGET = ("volumes", "configs", "secrets")
_COLON_OUTSIDE_BRACES = re.compile(r":(?![^{]*\})")


def merged_service(base: Mapping[str, Plain], own: Mapping[str, Plain]) -> Service:
    """Mappings are merged key by key, and most lists are joined. A command replaces the base's."""
    service = dict(mapping(merged(dict(base), dict(own))))
    for key in _ADDED_TO:
        if base.get(key) and own.get(key):
            inherited = _as_list(base[key])
            service[key] = [*inherited, *(entry for entry in _as_list(own[key]) if entry not in inherited)]
    for key in _BY_TARGET:
        if base.get(key) and own.get(key):
            by_target = {_target(entry): entry for entry in (*entries(base[key]), *entries(own[key]))}
            service[key] = list(by_target.values())
    return service


def with_paths_from(folder: Path, service: Mapping[str, Plain]) -> Service:
    """For a service of a file in another folder, to which its paths are relative."""
    moved = dict(service)
    if build := mapping(service.get("build")):
        moved["build"] = {**build, "context": str(folder / str(build.get("context", ".")))}
    if files := service.get("env_file"):
        moved["env_file"] = [str(folder / str(mapping(entry).get("path", entry))) for entry in _as_list(files)]
    if volumes := entries(service.get("volumes")):
        moved["volumes"] = [_volume_from(folder, volume) for volume in volumes]
    return moved


def _volume_from(folder: Path, volume: Plain) -> Plain:
    if isinstance(volume, str) and volume.startswith("."):
        return f"{folder}/{volume}"
    source = mapping(volume).get("source")
    if isinstance(source, str) and source.startswith("."):
        return {**mapping(volume), "source": f"{folder}/{source}"}
    return volume


def _as_list(given: Plain) -> list[Plain]:
    return list(given) if isinstance(given, list) else [given]


def _target(mount: Plain) -> str:
    if isinstance(mount, dict):
        return str(mount.get("target") or mount.get("source"))
    first, *rest = _COLON_OUTSIDE_BRACES.split(str(mount))
    return rest[0] if rest else first
