"""The volumes of a described container. The team's files are copied, so that it cannot change them."""

from __future__ import annotations

import os
import re
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path, PurePosixPath

from sim.cluster.resources import Object
from sim.errors import BadInput
from sim.manifests.compose.part import ComposeMount, PlatformPart
from sim.verify.supplied.project_files import MAX_OBJECT_BYTES, may_have_real_values, read_file
from sim.verify.supplied.teams_compose import store_of

FILES_VOLUME = "files"
_MAX_FILES = 200
_CLOCK_FILES = frozenset({Path("/etc/localtime"), Path("/etc/timezone")})
"""Often mounted for the times in a log. The container does without them."""
_ENGINE_SOCKETS = ("docker.sock", "podman.sock", "containerd.sock")
_ANOTHER_WAY = (
    "describe it under [supply.servers] with image, env and files, or override it in another of compose_files"
)


@dataclass(slots=True)
class Volumes:
    """``files`` are the content of the Secret behind :data:`FILES_VOLUME`, and ``claims`` the names of PVCs."""

    mounts: list[Object] = field(default_factory=list)
    files: dict[str, bytes] = field(default_factory=dict, repr=False)
    empty: list[str] = field(default_factory=list)
    claims: list[str] = field(default_factory=list)

    def add_file(self, target: str, content: bytes) -> None:
        key = f"file-{len(self.files)}"
        self.files[key] = content
        self.mounts.append({"name": FILES_VOLUME, "mountPath": target, "subPath": key})

    def add_folder(self, target: str, *, is_kept: bool) -> None:
        """A PVC is named after its path, so that it stays there when the service gets another volume."""
        name = "-".join(["at", *re.findall("[a-z0-9]+", target.lower())])[:50].rstrip("-")
        name += f"-{len(self.mounts)}" if name in {*self.claims, *self.empty} else ""
        (self.claims if is_kept else self.empty).append(name)
        self.mounts.append({"name": name, "mountPath": target})


def refuse_powers(part: PlatformPart, root: Path) -> None:
    """Raises BadInput for a service that would get a part of the machine, or a file that is not the project's."""
    reasons = [f"has {power}" for power in part.runs.powers]
    for source in (mount.source for mount in part.runs.mounts if mount.source and mount.source not in _CLOCK_FILES):
        if source.name in _ENGINE_SOCKETS:
            reasons.append("mounts the engine's socket")
        elif not source.resolve().is_relative_to(root):
            reasons.append(f"mounts {os.path.normpath(source)}, which is outside of {root}")
    if part.build and not part.build.folder.resolve().is_relative_to(root):
        reasons.append(f"is built from outside of {root}")
    if reasons:
        raise BadInput(f"{part.source}: sim does not run {part.name}, which {reasons[0]}.", next_step=_ANOTHER_WAY)


def volumes_of(part: PlatformPart, root: Path) -> Volumes:
    """Raises BadInput for files that cannot be copied."""
    volumes = Volumes()
    for mount in sorted(part.runs.mounts, key=lambda mount: mount.target):
        if mount.text is not None:
            volumes.add_file(mount.target, mount.text.encode())
        elif mount.source in _CLOCK_FILES:
            continue
        elif mount.source is None or _is_for_its_data(mount, part):
            volumes.add_folder(mount.target, is_kept=not mount.is_temporary)
        elif mount.source.is_dir():
            volumes.add_folder(mount.target, is_kept=False)
            for file in _files_in(mount.source, root):
                _copy(file, str(PurePosixPath(mount.target, file.relative_to(mount.source))), volumes, part)
        else:
            _copy(mount.source, mount.target, volumes, part)
    return volumes


def _is_for_its_data(mount: ComposeMount, part: PlatformPart) -> bool:
    """Compose makes a folder that is missing. What a developer's own server has written there is not for sim's."""
    source, store = mount.source, store_of(part)
    if source is None or not source.exists():
        return True
    if store and store.managed and mount.target.rstrip("/") == store.managed.data_path:
        return True
    return source.is_dir() and all(entry.name.startswith(".git") for entry in source.iterdir())


def _files_in(folder: Path, root: Path) -> Iterator[Path]:
    """A link may lead out of the project."""
    for parent, folders, names in os.walk(folder):
        folders.sort()
        files = (Path(parent, name) for name in sorted(names))
        yield from (file for file in files if file.is_file() and file.resolve().is_relative_to(root))


def _copy(file: Path, target: str, volumes: Volumes, part: PlatformPart) -> None:
    """Leaves out a real ``.env``, which comes along when Compose mounts a folder of sources."""
    if file.name.startswith(".env") and may_have_real_values(file):
        return
    size = file.stat().st_size + sum(map(len, volumes.files.values()))
    if size > MAX_OBJECT_BYTES or len(volumes.files) >= _MAX_FILES:
        raise BadInput(
            f"{part.source}: {part.name} mounts more than {_MAX_FILES} files or {MAX_OBJECT_BYTES // 1024} KiB.",
            evidence=str(file),
            next_step='for its data, volumes = ["/PATH/IN/IT"] in its entry of supply.servers; else build an image',
        )
    volumes.add_file(target, read_file(file, MAX_OBJECT_BYTES, "files"))
