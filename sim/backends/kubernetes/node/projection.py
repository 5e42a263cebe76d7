"""The files of a ConfigMap, Secret, downwardAPI or projected volume, and how they are written to a folder."""

from __future__ import annotations

import os
import shutil
import tempfile
from collections.abc import Callable, Collection, Iterator, Mapping
from pathlib import Path

from sim.backends.kubernetes.node.environment import CONFIG_MAP, SECRET, Lookup, contents, downward_value
from sim.backends.kubernetes.node.pod_spec import CannotStartError
from sim.backends.kubernetes.resources import Object

KINDS = ("configMap", "secret", "downwardAPI", "projected")
Files = Mapping[str, tuple[bytes, int]]
"""Path → content and mode."""

CURRENT = "..data"
"""The link to the volume's current files."""
_DEFAULT_MODE = 0o644


def projected_files(pod: Object, volume: Object, lookup: Lookup, token: Callable[[Object], str]) -> Files:
    """``token`` gets a serviceAccountToken source. Raises CannotStartError when something is missing."""
    kind = next(kind for kind in KINDS if kind in volume)
    default_mode = volume[kind].get("defaultMode", _DEFAULT_MODE)
    sources = volume[kind].get("sources") or () if kind == "projected" else [{kind: volume[kind]}]
    return {
        item["path"]: (content, item.get("mode", default_mode))
        for source in sources
        for item, content in _items(pod, source, lookup, token)
    }


def _items(
    pod: Object, source: Object, lookup: Lookup, token: Callable[[Object], str]
) -> Iterator[tuple[Object, bytes]]:
    for field, details in source.items():
        if field == "serviceAccountToken":
            yield details, token(details).encode()
        elif field == "downwardAPI":
            yield from ((item, downward_value(pod, None, "", item).encode()) for item in details.get("items", ()))
        elif field in {"secret", "configMap"}:
            name, optional = details.get("secretName") or details.get("name", ""), details.get("optional", False)
            data = contents(lookup, SECRET if field == "secret" else CONFIG_MAP, name, optional=optional)
            for item in details.get("items") or [{"key": key, "path": key} for key in data]:
                if item["key"] in data:
                    yield item, data[item["key"]]
                elif not optional:
                    raise CannotStartError(f'{field.lower()} "{name}" has no key {item["key"]}')
        else:
            raise CannotStartError(f"this node cannot project {field}")


def write_files(folder: Path, files: Files, group: int | None, mount_points: Collection[str] = ()) -> None:
    """Replaces the folder's files at once, by the links that a kubelet uses and that programs watch.

    ``group`` is the pod's fsGroup. ``mount_points`` are folders for other volumes inside this one, which the engine
    cannot create in a read-only mount.
    """
    for path in (folder, *(folder / point for point in mount_points)):
        _make_folders(path, folder)
    current = folder / CURRENT
    before = current.resolve() if current.exists() else None
    if before is not None and _read(before) == {path: content for path, (content, _) in files.items()}:
        return
    version = Path(tempfile.mkdtemp(prefix="..", dir=folder))
    version.chmod(0o755)
    for name, (content, mode) in files.items():
        _make_folders((version / name).parent, version)
        (version / name).write_bytes(content)
        _grant(version / name, mode, group)
    draft = folder / "..data_tmp"
    draft.unlink(missing_ok=True)
    draft.symlink_to(version.name)
    draft.replace(current)
    names = {Path(name).parts[0] for name in files}
    for entry in folder.iterdir():
        if entry.is_symlink() and entry.name not in {*names, CURRENT}:
            entry.unlink()
    for name in names:
        if not os.path.lexists(folder / name):
            (folder / name).symlink_to(f"{CURRENT}/{name}")
    if before is not None:
        shutil.rmtree(before)


def _read(folder: Path) -> dict[str, bytes]:
    return {str(path.relative_to(folder)): path.read_bytes() for path in folder.rglob("*") if path.is_file()}


def _make_folders(path: Path, top: Path) -> None:
    """Open to the container's user, whatever the umask."""
    path.mkdir(parents=True, exist_ok=True)
    for one in (path, *path.parents):
        if one.is_relative_to(top):
            one.chmod(0o755)


def _grant(path: Path, mode: int, group: int | None) -> None:
    if os.geteuid() != 0:
        # Only root can give a file away. The folder of all pods keeps the machine's other users out.
        mode |= 0o555 if mode & 0o100 else 0o444
    elif group is not None:
        os.chown(path, 0, group)
        mode |= 0o440
    path.chmod(mode & 0o777)
