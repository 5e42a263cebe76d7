"""Temporary folders, and manifests that are read from one."""

from __future__ import annotations

import os
import shutil
import tempfile
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path

import psutil

from sim.manifests.read.manifest_set import ManifestSet
from sim.manifests.read.paths import read_paths

_SCRATCH = "sim-verify-"


def read_rendered(files: Mapping[str, str], overlay: str) -> ManifestSet:
    """The overlay of a tree that is given as text by file name. The places of its objects cannot be asked for."""
    with scratch_folder() as folder:
        for name, text in files.items():
            (folder / name).parent.mkdir(parents=True, exist_ok=True)
            (folder / name).write_text(text, encoding="utf-8")
        return read_paths([folder / overlay])


@contextmanager
def scratch_folder() -> Iterator[Path]:
    """A temporary folder. It is named after this process, so that the next can remove what a killed one has left."""
    prefix = f"{_SCRATCH}{os.getuid()}-"
    for leftover in Path(tempfile.gettempdir()).glob(f"{prefix}*"):
        owner = leftover.name.removeprefix(prefix).partition("-")[0]
        if owner.isdecimal() and not psutil.pid_exists(int(owner)):
            shutil.rmtree(leftover, ignore_errors=True)
    with tempfile.TemporaryDirectory(prefix=f"{prefix}{os.getpid()}-") as folder:
        yield Path(folder).resolve()
