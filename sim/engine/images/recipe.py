"""Collects a local build's files, and computes a key that changes with any of them."""

from __future__ import annotations

import hashlib
import io
import re
import tarfile
from collections.abc import Iterable, Iterator, Mapping
from pathlib import Path
from typing import IO

from sim.engine.images.lock import BuildEntry, recipe_folder

_PACKAGE = Path(__file__).parents[2]
_KEY_LENGTH = 16


def recipe_files(entry: BuildEntry) -> Mapping[str, Path]:
    """Name in the build context → file: the recipe's folder, and the project's files that it lists."""
    folder = recipe_folder(entry.recipe)
    found = {str(path.relative_to(folder)): path for path in _below(folder)}
    found |= {Path(name).name: _PACKAGE / name for name in entry.files}
    sources = (path for name in entry.sources for path in _below(_PACKAGE / name))
    return found | {str(path.relative_to(_PACKAGE.parent)): path for path in sources}


def _below(place: Path) -> Iterator[Path]:
    """The file itself, or all files of a folder except ``__pycache__``."""
    paths = sorted(place.rglob("*")) if place.is_dir() else [place]
    return (path for path in paths if path.is_file() and "__pycache__" not in path.parts)


def recipe_key(entry: BuildEntry, base_key: str) -> str:
    """A hash of every file's name and content, the lock entry and the base image's key."""
    # Without what only says when the build is chosen, so that the images of earlier releases keep their names.
    left_out = {"series", "newer", "superseded_on", "released_as", "kind_image"}
    recipe = entry.model_dump_json(exclude=left_out, exclude_defaults=True)
    lines = [f"base {base_key}", f"entry {recipe}"]
    for name, path in sorted(recipe_files(entry).items()):
        lines.append(f"file {name} {hashlib.sha256(path.read_bytes()).hexdigest()}")
    return short_key(lines)


def short_key(lines: Iterable[str]) -> str:
    return hashlib.sha256("\n".join(lines).encode()).hexdigest()[:_KEY_LENGTH]


def steps_before_files(entry: BuildEntry) -> str:
    """The start of the Dockerfile, if it runs something before it needs any file; else empty.

    A last stage that has run nothing yet is left out: the engine makes no image of a bare ``FROM scratch``.
    """
    text = (recipe_folder(entry.recipe) / "Dockerfile").read_text(encoding="utf-8")
    start = re.split(r"^(?:COPY|ADD) ", text, maxsplit=1, flags=re.MULTILINE)[0]
    if start == text:
        return ""
    stages = re.split(r"^(?=FROM )", start, flags=re.MULTILINE)
    while stages and "\nRUN " not in stages[-1]:
        stages.pop()
    return "".join(stages)


def context_tar(files: Mapping[str, Path], texts: Mapping[str, str] | None = None) -> IO[bytes]:
    """A build context in a temporary file, positioned at its start; the caller closes it.

    The same input gives the same bytes.
    """
    import tempfile  # noqa: PLC0415 - only where a build happens

    spool = tempfile.TemporaryFile(dir=large_temporary_folder())  # noqa: SIM115 - handed to the caller
    with tarfile.open(fileobj=spool, mode="w") as tar:
        for name, path in sorted(files.items()):
            _add(tar, name, path)
        for name, text in sorted((texts or {}).items()):
            info = tarfile.TarInfo(name)
            info.size, info.mode = len(text.encode()), 0o644
            tar.addfile(info, io.BytesIO(text.encode()))
    spool.seek(0)
    return spool


def _add(tar: tarfile.TarFile, name: str, path: Path) -> None:
    info = tarfile.TarInfo(name)
    info.size = path.stat().st_size
    info.mode = 0o755 if path.stat().st_mode & 0o100 else 0o644
    with path.open("rb") as file:
        tar.addfile(info, file)


def large_temporary_folder() -> Path | None:
    """A folder for temporary files of hundreds of megabytes: /tmp is often in memory."""
    folder = Path("/var/tmp")  # noqa: S108 - files there are unnamed or in private folders
    return folder if folder.is_dir() else None
