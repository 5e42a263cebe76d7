"""Carries sim's images and downloaded programs from one CI job to the next, in a folder that the CI system caches."""

from __future__ import annotations

import shutil
from pathlib import Path

from sim import __version__
from sim.engine.connection import connect
from sim.engine.images.archive import ArchivedImage, export_images, import_images
from sim.engine.images.candidate import REPOSITORY, candidates
from sim.engine.images.lock import load_lock
from sim.engine.images.processor import machine
from sim.engine.images.recipe import short_key
from sim.engine.images.store import local_images
from sim.errors import BadInput
from sim.support.conda_forge import cache_folder

CONTENTS_FILE = "contents.txt"
"""Changes only with what the folder holds, so its hash can be the key of an immutable cache."""
# The rest of the user's cache is needed only to build an image, or is a second copy of one.
_CARRIED = ("programs", "registries-asked")
_LEFT_OUT = shutil.ignore_patterns("go-*", ".*")


def restore(folder: Path) -> str:
    """Says what it has restored. Raises SimError and OSError."""
    _copy(folder, cache_folder())
    archive = _archive(folder)
    if not archive.is_file():
        return "no images of this version of sim yet"
    try:
        return f"{len(import_images(connect(), archive))} images loaded"
    except BadInput:
        archive.unlink()  # or save() would take it for up to date
        raise


def save(folder: Path) -> str:
    """Says what it has saved. The user's own images stay out: their tags move. Raises SimError and OSError."""
    folder.mkdir(parents=True, exist_ok=True)
    _copy(cache_folder(), folder)
    client, archive, contents = connect(), _archive(folder), folder / CONTENTS_FILE
    by_tag = local_images(client).by_tag
    images = [ArchivedImage(tag, by_tag[tag]["Id"]) for tag in sorted(by_tag) if tag.startswith(f"{REPOSITORY}/")]
    programs = sorted(path.name for path in folder.glob("programs/*"))
    text = "\n".join([archive.name, *programs, *(f"{image.name} {image.digest}" for image in images), ""])
    if archive.is_file() and contents.is_file() and contents.read_bytes() == text.encode():
        return "unchanged"
    if images:
        export_images(client, images, archive)
    for outdated in set(folder.glob("sim-images-*.tar")) - {archive}:
        outdated.unlink()
    contents.write_bytes(text.encode())
    return f"{len(images)} images saved"


def _archive(folder: Path) -> Path:
    """Another version's images are never loaded: they would be saved again, and the cache would grow for ever."""
    lock = load_lock()
    names = [way.name for component in lock.components for way in candidates(lock, component)]
    return folder / f"sim-images-{short_key([__version__, machine(), *names])}.tar"


def _copy(source: Path, target: Path) -> None:
    for part in _CARRIED:
        if (source / part).is_dir():
            shutil.copytree(source / part, target / part, ignore=_LEFT_OUT, dirs_exist_ok=True)
