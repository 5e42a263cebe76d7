"""The file of ``sim snapshot``: a ZIP archive with a stack's saved state and one tar archive per data directory.

Format 1 is of the documented platform, and format 2 of a user's manifests (:mod:`sim.develop.snapshot`).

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
from typing import IO, Any, TypeVar

from pydantic import TypeAdapter, ValidationError

from sim import __version__
from sim.errors import BadInput, RigError
from sim.nesting import parse_stored_json
from sim.stacks.saved.state import StackState

_FORMAT = "sim-snapshot"
OF_DOCUMENTED, OF_MANIFESTS = 1, 2
_STATE = "snapshot.json"
_CHUNK_BYTES = 1 << 20
_OWNER_ONLY = 0o600
_DAMAGED = (zipfile.BadZipFile, zlib.error, EOFError, RuntimeError, UnicodeDecodeError)
"""A changed flag can announce a password or another compression, and both are a RuntimeError."""


@dataclass(frozen=True, slots=True)
class SnapshotState:
    """``saved_by`` is the version of sim that wrote the file."""

    format: str
    schema: int
    saved_by: str
    saved_at: str
    stack: StackState


_ADAPTER, _STACK = TypeAdapter(SnapshotState), TypeAdapter(StackState)
_Description = TypeVar("_Description")


class SnapshotWriter:
    """Adds to a file that is being written."""

    def __init__(self, archive: zipfile.ZipFile, schema: int) -> None:
        self._archive, self._schema = archive, schema

    def describe(self, stack: object) -> None:
        now = datetime.now(UTC).isoformat(timespec="seconds")
        header = {"format": _FORMAT, "schema": self._schema, "saved_by": __version__, "saved_at": now}
        self._archive.writestr(_STATE, json.dumps(header | {"stack": stack}))

    def add(self, server: str, tar: Iterable[bytes]) -> None:
        self.add_member(_member(server), tar)

    def add_member(self, name: str, chunks: Iterable[bytes]) -> None:
        with self._archive.open(name, "w", force_zip64=True) as member:
            for chunk in chunks:
                member.write(chunk)


@contextmanager
def write_snapshot(target: Path, stack: StackState) -> Iterator[SnapshotWriter]:
    """As :func:`write_archive`, for a stack of the documented platform."""
    with write_archive(target, OF_DOCUMENTED) as writer:
        writer.describe(_STACK.dump_python(stack, mode="json"))
        yield writer


@contextmanager
def write_archive(target: Path, schema: int) -> Iterator[SnapshotWriter]:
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
                yield SnapshotWriter(archive, schema)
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


class SnapshotFile:
    """A snapshot of either format that was opened for reading. Raises BadInput for whatever is damaged."""

    def __init__(self, source: Path, archive: zipfile.ZipFile, header: dict[str, Any]) -> None:
        self.source, self._archive, self.header = source, archive, header
        self.schema, self.saved_at = header["schema"], header.get("saved_at", "")

    def description(self, adapter: TypeAdapter[_Description]) -> _Description:
        try:
            return adapter.validate_python(self.header.get("stack"))
        except ValidationError as error:  # its text may quote a password
            raise self.damaged(f"{_STATE} has a wrong {'.'.join(map(str, error.errors()[0]['loc']))}") from error

    def has(self, name: str) -> bool:
        return name in self._archive.namelist()

    @contextmanager
    def member(self, name: str, title: str = "") -> Iterator[IO[bytes]]:
        """Its checksum is compared once it has been read to its end."""
        try:
            with self._archive.open(name) as member:
                yield member
        except (KeyError, OSError, *_DAMAGED) as error:
            raise self.damaged(f"{title or name} is damaged: {error}") from error

    def chunks(self, name: str, title: str = "") -> Iterator[bytes]:
        with self.member(name, title) as member:
            while chunk := member.read(_CHUNK_BYTES):
                yield chunk

    def damaged(self, why: str) -> BadInput:
        return _refused(self.source, why)


class Snapshot:
    """One of the documented platform."""

    def __init__(self, file: SnapshotFile) -> None:
        self._file = file
        try:
            self.state = _ADAPTER.validate_json(json.dumps(file.header))
        except ValidationError as error:
            raise file.damaged(str(error)[:300]) from error
        self.servers = tuple(s.name for s in self.state.stack.plan.servers if file.has(_member(s.name)))
        """The servers whose data directories the file holds."""

    def data(self, server: str) -> Iterator[bytes]:
        """The tar archive of the server's data directory. Raises BadInput when it is damaged."""
        return self._file.chunks(_member(server), f"the data of {server}")


@contextmanager
def opened(source: Path) -> Iterator[SnapshotFile]:
    """Open a snapshot. Raises BadInput for a file that is no snapshot, is truncated, or has a newer format."""
    try:
        archive = zipfile.ZipFile(source)
    except _DAMAGED as error:
        raise _refused(source, str(error)) from error
    except OSError as error:
        raise BadInput(f"{source} cannot be read.", evidence=str(error)) from error
    with archive:
        yield SnapshotFile(source, archive, _header(source, archive))


def _header(source: Path, archive: zipfile.ZipFile) -> dict[str, Any]:
    try:
        header: dict[str, Any] = parse_stored_json(archive.read(_STATE), source)
        kind, schema = header["format"], header["schema"]
    except (KeyError, TypeError, ValueError, OSError, *_DAMAGED) as error:
        raise _refused(source, f"it has no readable {_STATE}") from error
    if kind != _FORMAT:
        raise _refused(source, f"its format is {kind!r}")
    if schema not in (OF_DOCUMENTED, OF_MANIFESTS):
        raise BadInput(
            f"{source} has format {schema}; this version of sim reads formats {OF_DOCUMENTED} and {OF_MANIFESTS}.",
            next_step=f"restore it with sim {header.get('saved_by', '')}, which wrote it",
        )
    return header


def _member(server: str) -> str:
    return f"data/{server}.tar"


def _refused(source: Path, why: str) -> BadInput:
    return BadInput(
        f"{source} is not a file from sim snapshot save, or is truncated.",
        evidence=why,
        next_step="copy it again, or sim snapshot save FILE on a stack that is up",
    )
