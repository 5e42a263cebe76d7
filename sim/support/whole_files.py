"""Writes a file so that an interruption or a full disk leaves the old content or the new, and never a part."""

from __future__ import annotations

import errno
import os
import secrets
import stat
from pathlib import Path

_CANNOT_BE_REPLACED = frozenset({errno.EACCES, errno.EPERM, errno.EROFS, errno.EBUSY, errno.EXDEV})
"""The file is mounted by itself, or its folder is not ours to change."""


def write_whole(path: Path, content: bytes, mode: int = 0o666) -> None:
    """Follows a link, and keeps the mode and the owner of a file that exists. Raises OSError.

    A device, a pipe and a file that cannot be replaced are written in place.
    """
    is_stream = path.absolute().parts[1:2] in {("dev",), ("proc",)}
    if is_stream or (path.exists() and not (path.is_file() and os.access(path, os.W_OK))):
        path.write_bytes(content)
        return
    try:
        _replace(Path(os.path.realpath(path)), content, mode)
    except OSError as error:
        if error.errno not in _CANNOT_BE_REPLACED or not path.exists():
            raise
        path.write_bytes(content)


def _replace(file: Path, content: bytes, mode: int) -> None:
    earlier = file.stat() if file.exists() else None
    draft = file.with_name(f".sim-{secrets.token_hex(4)}.part")
    try:
        with os.fdopen(os.open(draft, os.O_WRONLY | os.O_CREAT | os.O_EXCL, mode), "wb") as opened:
            if earlier:
                os.fchown(opened.fileno(), earlier.st_uid, earlier.st_gid)
                os.fchmod(opened.fileno(), stat.S_IMODE(earlier.st_mode))
            opened.write(content)
            opened.flush()
            if earlier:  # or a power failure could leave neither content
                os.fsync(opened.fileno())
        draft.replace(file)
    finally:
        draft.unlink(missing_ok=True)
