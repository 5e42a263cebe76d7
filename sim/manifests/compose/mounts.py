"""What a Compose service mounts, and with what it reaches beyond its container."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from pathlib import Path, PurePosixPath

from sim.manifests.compose.part import ComposeMount
from sim.manifests.read.values import entries, mapping
from sim.support.marked_yaml import Plain

Interpolate = Callable[[Plain], str]
_DEFAULT_FOLDERS = {"configs": "/", "secrets": "/run/secrets"}
_NAMESPACES = ("network_mode", "pid", "ipc", "uts", "userns_mode", "cgroup")


def mounts_of(
    service: Mapping[str, Plain], declared: Mapping[str, Plain], folder: Path, text: Interpolate
) -> Iterator[ComposeMount]:
    """``declared`` has the ``configs`` and ``secrets`` at the top of the file."""
    for volume in entries(service.get("volumes")):
        yield _volume(volume, folder, text)
    temporary = service.get("tmpfs")
    for entry in entries(temporary) or filter(None, [temporary]):
        yield ComposeMount(text(entry).partition(":")[0], is_temporary=True)
    for key, default_folder in _DEFAULT_FOLDERS.items():
        for entry in entries(service.get(key)):
            name = text(mapping(entry).get("source", entry))
            target = str(PurePosixPath(default_folder, text(mapping(entry).get("target")) or name))
            definition = mapping(mapping(declared.get(key)).get(name))
            if file := text(definition.get("file")):
                yield ComposeMount(target, source=folder / file)
            else:
                yield ComposeMount(target, text=text(definition.get("content")))


def _volume(volume: Plain, folder: Path, text: Interpolate) -> ComposeMount:
    if isinstance(volume, dict):
        kind, source, target = (text(volume.get(key)) for key in ("type", "source", "target"))
    else:
        first, *rest = text(volume).split(":")
        source, target = (first, rest[0]) if rest else ("", first)
        kind = "bind" if source.startswith((".", "/", "~")) else "volume"
    if kind == "bind":
        return ComposeMount(target, source=folder / Path(source).expanduser())
    return ComposeMount(target, is_temporary=kind == "tmpfs")


def powers_of(service: Mapping[str, Plain], text: Interpolate) -> Iterator[str]:
    """Yields its settings that give it a part of the machine."""
    for key in ("privileged", "use_api_socket"):
        if text(service.get(key)).lower() == "true":
            yield key
    yield from (f"{key}: host" for key in _NAMESPACES if text(service.get(key)) == "host")
    if service.get("devices"):
        yield "devices"
