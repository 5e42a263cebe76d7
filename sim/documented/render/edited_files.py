"""Keeps a copy of a file that the user wrote or edited, before a rendered one takes its name.

These formats have no place for a checksum, unlike those of :mod:`.owned_files`. So the cache remembers what sim has
rendered. Whatever it does not know counts as the user's.
"""

from __future__ import annotations

import hashlib
import os
import stat
from contextlib import suppress
from pathlib import Path

from sim.support.conda_forge import cache_folder
from sim.support.whole_files import write_whole


def keep_if_edited(path: Path, rendered: bytes) -> Path | None:
    """Copies the file that ``rendered`` is about to replace, unless nothing would be lost. Returns the copy.

    Raises OSError.
    """
    _remember(rendered)
    present = path.read_bytes() if path.is_file() else b""
    if present in {b"", rendered} or _mark_of(present).exists():
        return None
    copy = path.with_name(f"{path.name}.orig")
    number = 1
    while os.path.lexists(copy):
        number += 1
        copy = path.with_name(f"{path.name}.{number}.orig")
    write_whole(copy, present, stat.S_IMODE(path.stat().st_mode))
    return copy


def _remember(rendered: bytes) -> None:
    with suppress(OSError):  # that costs only a needless copy later
        _mark_of(rendered).parent.mkdir(parents=True, exist_ok=True)
        _mark_of(rendered).touch()


def _mark_of(content: bytes) -> Path:
    return cache_folder() / "rendered" / hashlib.sha256(content).hexdigest()
