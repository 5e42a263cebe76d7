"""Stores a stream of any length in encrypted parts, and verifies it when it is read back."""

from __future__ import annotations

import zlib
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from hashlib import sha256

from sim.documented.backup.keys import BackupKey, DamagedError
from sim.documented.backup.places import BackupLocation
from sim.errors import BadInput

_PART_BYTES = 8 * 2**20


@dataclass(frozen=True, slots=True)
class Content:
    """``name`` is its path in the backup. Size and checksum are those of the uncompressed stream."""

    name: str
    parts: int
    size_bytes: int
    sha256: str


def store(place: BackupLocation, key: BackupKey, name: str, chunks: Iterable[bytes]) -> Content:
    digest, size, number = sha256(), 0, 0
    for part in _parts(chunks):
        digest.update(part)
        size += len(part)
        place.write(_part_name(name, number), key.encrypt(zlib.compress(part, 1), _part_name(name, number)))
        number += 1
    return Content(name, number, size, digest.hexdigest())


def read(place: BackupLocation, key: BackupKey, content: Content) -> Iterator[bytes]:
    """Raises BadInput with the name of the first part that is missing or altered."""
    for number in range(content.parts):
        name = _part_name(content.name, number)
        encrypted = place.read(name)
        if encrypted is None:
            raise BadInput(f"The backup is incomplete: {name} is missing.", evidence=place.name, next_step=_NEXT)
        try:
            yield zlib.decompress(key.decrypt(encrypted, name))
        except (DamagedError, zlib.error) as error:
            raise BadInput(
                f"The backup is damaged: {name} was modified or truncated.", evidence=place.name, next_step=_NEXT
            ) from error


_NEXT = "another backup (sim backup --list), or a copy of this one"


def _part_name(name: str, number: int) -> str:
    return f"{name}/{number:05d}"


def _parts(chunks: Iterable[bytes]) -> Iterator[bytes]:
    buffer = bytearray()
    for chunk in chunks:
        buffer += chunk
        while len(buffer) >= _PART_BYTES:
            yield bytes(buffer[:_PART_BYTES])
            del buffer[:_PART_BYTES]
    if buffer:
        yield bytes(buffer)
