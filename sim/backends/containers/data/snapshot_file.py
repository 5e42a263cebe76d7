"""The file of ``sim snapshot``: a ZIP archive with a stack's saved state and one tar archive per data directory.

It holds the stack's passwords, so only its owner may read it. A ZIP archive has its table of contents at the end: a
truncated file has none, and is recognised before anything is started.
"""

from __future__ import annotations

import json
import os
import secrets
import zipfile
import zlib
from collections.abc import Iterable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from datetime import UTC, datetime
from pathlib import Path

from pydantic import TypeAdapter, ValidationError

from sim import __version__
from sim.backends.containers.saved.state import StackState
from sim.errors import BadInput, RigError

_FORMAT = "sim-snapshot"
_SCHEMA = 1
_STATE = "snapshot.json"
_CHUNK_BYTES = 1 << 20
_OWNER_ONLY = 0o600
_DAMAGED = (zipfile.BadZipFile, zlib.error, EOFError)


@dataclass(frozen=True, slots=True)
class SnapshotState:
    """``saved_by`` is the version of sim that wrote the file."""

    format: str
    schema: int
    saved_by: str
    saved_at: str
    stack: StackState


_ADAPTER = TypeAdapter(SnapshotState)


class SnapshotWriter:
    """Adds data directories to a file that is being written."""

    def __init__(self, archive: zipfile.ZipFile) -> None:
        self._archive = archive

    def add(self, server: str, tar: Iterable[bytes]) -> None:
        with self._archive.open(_member(server), "w", force_zip64=True) as member:
            for chunk in tar:
                member.write(chunk)


@contextmanager
def write_snapshot(target: Path, stack: StackState) -> Iterator[SnapshotWriter]:
    """Write a snapshot in the block. ``target`` appears, or is replaced, only when the block ends without an error.

    Raises BadInput for a place that cannot be written, before the block runs, and RigError when the disk is full.
    """
    if target.exists() and not target.is_file():
        raise BadInput(f"{target} is not a file.", next_step="name a file")
    # In the target's folder: a file can only be replaced within one file system.
    unfinished = target.with_name(f".{target.name}.{secrets.token_hex(4)}.part")
    try:
        descriptor, named = _created(unfinished)
    except OSError as error:
        raise BadInput(f"{target} cannot be written.", evidence=str(error), next_step="another place") from error
    try:
        with os.fdopen(descriptor, "wb") as file:
            with zipfile.ZipFile(file, "w", zipfile.ZIP_DEFLATED, compresslevel=1) as archive:
                now = datetime.now(UTC).isoformat(timespec="seconds")
                state = SnapshotState(_FORMAT, _SCHEMA, __version__, now, stack)
                archive.writestr(_STATE, _ADAPTER.dump_json(state))
                yield SnapshotWriter(archive)
            file.flush()
            os.fsync(file.fileno())
            if not named:
                _name(descriptor, unfinished)
        unfinished.replace(target)
    except OSError as error:
        raise RigError(
            f"{target} could not be written.", evidence=str(error), next_step="free some disk space, or another place"
        ) from error
    finally:
        with suppress(OSError):
            unfinished.unlink(missing_ok=True)


def _created(path: Path) -> tuple[int, bool]:
    """A new file that only its owner may read, and whether it has a name yet.

    With O_TMPFILE it is linked only when it is complete, so nothing is left if the process is killed.
    """
    if hasattr(os, "O_TMPFILE"):
        with suppress(OSError):
            return os.open(path.parent, os.O_TMPFILE | os.O_WRONLY, _OWNER_ONLY), False
    return os.open(path, os.O_CREAT | os.O_EXCL | os.O_WRONLY, _OWNER_ONLY), True


def _name(descriptor: int, path: Path) -> None:
    """Link an unnamed open file under this name, as described in open(2) under O_TMPFILE."""
    opened = os.open("/proc/self/fd", os.O_RDONLY)
    try:
        os.link(str(descriptor), path, src_dir_fd=opened, follow_symlinks=True)
    finally:
        os.close(opened)


class Snapshot:
    """A snapshot that was opened for reading."""

    def __init__(self, source: Path, archive: zipfile.ZipFile, state: SnapshotState) -> None:
        self._source = source
        self._archive = archive
        self.state = state
        members = set(archive.namelist())
        self.servers = tuple(s.name for s in state.stack.plan.servers if _member(s.name) in members)
        """The servers whose data directories the file holds."""

    def data(self, server: str) -> Iterator[bytes]:
        """The tar archive of the server's data directory. Raises BadInput when it is damaged."""
        try:
            with self._archive.open(_member(server)) as member:
                while chunk := member.read(_CHUNK_BYTES):
                    yield chunk
        except _DAMAGED as error:
            raise _refused(self._source, f"the data of {server} is damaged: {error}") from error


@contextmanager
def opened(source: Path) -> Iterator[Snapshot]:
    """Open a snapshot. Raises BadInput for a file that is no snapshot, is truncated, or has a newer format."""
    try:
        archive = zipfile.ZipFile(source)
    except _DAMAGED as error:
        raise _refused(source, str(error)) from error
    except OSError as error:
        raise BadInput(f"{source} cannot be read.", evidence=str(error)) from error
    with archive:
        yield Snapshot(source, archive, _state(source, archive))


def _state(source: Path, archive: zipfile.ZipFile) -> SnapshotState:
    try:
        content = archive.read(_STATE)
        told = json.loads(content)
        kind, schema = told["format"], told["schema"]
    except (KeyError, TypeError, ValueError, *_DAMAGED) as error:
        raise _refused(source, f"it has no readable {_STATE}") from error
    if kind != _FORMAT:
        raise _refused(source, f"its format is {kind!r}")
    if schema != _SCHEMA:
        raise BadInput(
            f"{source} has format {schema}; this version of sim reads format {_SCHEMA}.",
            next_step=f"restore it with sim {told.get('saved_by', '')}, which wrote it",
        )
    try:
        return _ADAPTER.validate_json(content)
    except ValidationError as error:
        raise _refused(source, str(error)[:300]) from error


def _member(server: str) -> str:
    return f"data/{server}.tar"


def _refused(source: Path, why: str) -> BadInput:
    return BadInput(
        f"{source} is not a file from sim snapshot save, or is truncated.",
        evidence=why,
        next_step="copy it again, or sim snapshot save FILE on a stack that is up",
    )
