"""Writes a folder of rendered files without overwriting edited or foreign ones.

The first line of each file has the command that rendered it and a checksum of the rest, which reveals edits.
"""

from __future__ import annotations

import hashlib
from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path

from sim.errors import BadInput
from sim.support.whole_files import write_whole

_SHOWN = 5


@dataclass(frozen=True, slots=True)
class WrittenFiles:
    files: int
    removed: tuple[Path, ...]


def write_owned(folder: Path, files: Mapping[str, str], command: str) -> WrittenFiles:
    """Write all files, or none if one of them is foreign or was edited. Remove files that are no longer rendered.

    Raises BadInput.
    """
    mark = f"# Rendered by `{command}` from the topology; edit that, not this file."
    try:
        return _write(folder, files, mark)
    except OSError as error:
        raise BadInput(
            f"{error.filename or folder} cannot be written ({error.strerror}).", next_step="name a writable folder"
        ) from error


def _write(folder: Path, files: Mapping[str, str], mark: str) -> WrittenFiles:
    wanted = {folder / name: text for name, text in files.items()}
    others = [path for path in wanted if (path.exists() or path.is_symlink()) and not _is_ours(path, mark)]
    if others:
        shown = ", ".join(str(path) for path in others[:_SHOWN])
        more = f" and {len(others) - _SHOWN} more" if len(others) > _SHOWN else ""
        raise BadInput(
            f"Nothing was written: {shown}{more} would be overwritten, but was edited or not rendered by this command.",
            next_step="name an empty folder, or move these files away",
        )
    tops = {folder / name.split("/", 1)[0] for name in files}
    old = [path for top in tops for path in sorted(top.rglob("*.yaml")) if path not in wanted and _is_ours(path, mark)]
    for path, text in wanted.items():
        path.parent.mkdir(parents=True, exist_ok=True)
        write_whole(path, f"{mark} {_sum(text)}\n{text}".encode())
    for path in old:
        path.unlink()
    return WrittenFiles(len(wanted), tuple(old))


def _is_ours(path: Path, mark: str) -> bool:
    """Whether the file is unchanged since it was rendered. Other line ends are no change."""
    if path.is_symlink() or not path.is_file():
        return False
    first, _, text = path.read_text(encoding="utf-8", errors="replace").partition("\n")
    return first == f"{mark} {_sum(text)}"


def _sum(text: str) -> str:
    return hashlib.sha256(text.encode("utf-8", "replace")).hexdigest()[:12]
