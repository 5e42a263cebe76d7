"""Writes a file so that an interruption or a full disk leaves the old content or the new, and never a part."""

from __future__ import annotations

import errno
import os
import stat
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import BinaryIO

_CANNOT_BE_REPLACED = frozenset({errno.EACCES, errno.EPERM, errno.EROFS, errno.EBUSY, errno.EXDEV})
"""The file is mounted by itself, or its folder is not ours to change."""


def write_whole(path: Path, content: bytes, mode: int = 0o666) -> None:
    """Writes a user's file. Follows a link, and keeps the mode and the owner of one that exists. Raises OSError.

    A device, a pipe and a file that cannot be replaced are written in place.
    """
    is_stream = path.absolute().parts[1:2] in {("dev",), ("proc",)}
    if is_stream or (path.exists() and not (path.is_file() and os.access(path, os.W_OK))):
        path.write_bytes(content)
        return
    try:
        _replace_keeping_owner(Path(os.path.realpath(path)), content, mode)
    except OSError as error:
        if error.errno not in _CANNOT_BE_REPLACED or not path.exists():
            raise
        path.write_bytes(content)


def replace_file(path: Path, content: bytes, mode: int = 0o666, *, durable: bool = False) -> None:
    """Puts a new file with that mode in the place of one of sim's own. Raises OSError.

    With ``durable``, the content is on the disk before it gets the name.
    """
    with _replacement(path, mode, durable=durable) as draft:
        draft.write(content)


def sync_to_disk(path: Path) -> None:
    """Makes a file's content, or the names in a folder, outlast a power failure. Raises OSError."""
    descriptor = os.open(path, os.O_RDONLY)
    try:
        os.fsync(descriptor)
    finally:
        os.close(descriptor)


def _replace_keeping_owner(file: Path, content: bytes, mode: int) -> None:
    earlier = file.stat() if file.exists() else None
    # If it were not durable, a power failure could leave neither content.
    with _replacement(file, mode, durable=earlier is not None) as draft:
        if earlier:
            os.fchown(draft.fileno(), earlier.st_uid, earlier.st_gid)
            os.fchmod(draft.fileno(), stat.S_IMODE(earlier.st_mode))
        draft.write(content)


@contextmanager
def _replacement(path: Path, mode: int, *, durable: bool) -> Iterator[BinaryIO]:
    """Opens a hidden file beside ``path``, and renames it to that if the block succeeds."""
    draft = path.with_name(f".sim-{os.urandom(4).hex()}.part")
    try:
        with os.fdopen(os.open(draft, os.O_WRONLY | os.O_CREAT | os.O_EXCL, mode), "wb") as opened:
            yield opened
            opened.flush()
            if durable:
                os.fsync(opened.fileno())
        draft.replace(path)
    finally:
        draft.unlink(missing_ok=True)
