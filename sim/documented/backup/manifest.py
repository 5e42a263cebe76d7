"""The signed list of a backup's contents. It is written last: a backup without a manifest is incomplete."""

from __future__ import annotations

import hmac
import json
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from typing import Any

from pydantic import TypeAdapter, ValidationError

from sim.documented.backup.content import Content
from sim.documented.backup.keys import BackupKey
from sim.documented.backup.places import BackupLocation
from sim.errors import BadInput
from sim.nesting import parse_stored_json
from sim.servers.protocols.dump_protocol import LogPosition

_FORMAT = "sim-backup"
_SCHEMA = 1
_FILE = "/manifest.json"


class WrongKeyError(BadInput):
    """The backup may be intact, but it was made with another key."""


@dataclass(frozen=True, slots=True)
class ServerBackup:
    """One server's part. Times are Unix times by the server's clock.

    ``dump`` is None where only binary logs were saved. ``position`` is the binary log position of the dump, None for a
    server that keeps none. ``dumped_s`` is an upper bound of the dump's instant. ``logged_until_s``: everything that
    was committed earlier is in ``logs`` (file → content) or in those of earlier backups.
    """

    server: str
    identity: str
    dump: Content | None
    position: LogPosition | None
    dumped_s: float
    logs: Mapping[str, Content] = field(default_factory=dict)
    logged_until_s: float = 0.0


@dataclass(frozen=True, slots=True)
class Manifest:
    """``instant_s``: the second, after all dumps, to which every server with binary logs is restored by default."""

    id: str
    stack: str
    saved_by: str
    key: str
    instant_s: int
    servers: tuple[ServerBackup, ...]

    @property
    def is_full(self) -> bool:
        return any(one.dump for one in self.servers)

    @property
    def size_bytes(self) -> int:
        return sum(c.size_bytes for one in self.servers for c in (one.dump, *one.logs.values()) if c)


_MANIFEST = TypeAdapter(Manifest)


def write_manifest(place: BackupLocation, key: BackupKey, manifest: Manifest) -> None:
    fields = json.loads(_MANIFEST.dump_json(manifest))
    document = {"format": _FORMAT, "schema": _SCHEMA, "signature": key.sign(_canonical(fields)), "manifest": fields}
    place.write(f"{manifest.id}{_FILE}", json.dumps(document, indent=1).encode())


def backup_ids(keys: Iterable[str]) -> tuple[str, ...]:
    """Every complete backup among the names of a place's files, oldest first."""
    return tuple(sorted(key.removesuffix(_FILE) for key in keys if key.endswith(_FILE)))


def read_manifest(place: BackupLocation, key: BackupKey, backup_id: str) -> Manifest:
    """Raises BadInput when there is no such backup, it was altered, or it was made with another key."""
    text = place.read(f"{backup_id}{_FILE}")
    if text is None:
        known = backup_ids(place.keys())
        raise BadInput(
            f"There is no backup {backup_id} in {place.name}.",
            evidence=f"known: {', '.join(known[-5:]) or 'none'}",
            next_step="sim backup --list",
        )
    try:
        document = parse_stored_json(text, f"The manifest of backup {backup_id} in {place.name}")
        schema, fields, signature = document["schema"], document["manifest"], document["signature"]
        if schema != _SCHEMA:
            raise BadInput(f"Backup {backup_id} has format {schema}; this version of sim reads format {_SCHEMA}.")
        manifest = _MANIFEST.validate_python(fields)
    except (ValueError, KeyError, TypeError, ValidationError) as error:
        raise _altered(place, backup_id, str(error)[:200]) from error
    if manifest.key != key.name:
        raise WrongKeyError(
            f"Wrong key: backup {backup_id} was encrypted with key {manifest.key}, not with {key.name}.",
            next_step="--key FILE with the key that it was encrypted with",
        )
    if manifest.id != backup_id or not hmac.compare_digest(str(signature), key.sign(_canonical(fields))):
        raise _altered(place, backup_id, "its signature does not match")
    return manifest


def _canonical(fields: Mapping[str, Any]) -> bytes:
    return json.dumps(fields, sort_keys=True, separators=(",", ":")).encode()


def _altered(place: BackupLocation, backup_id: str, why: str) -> BadInput:
    return BadInput(
        f"The backup is damaged: {backup_id}{_FILE} in {place.name} was modified or truncated.",
        evidence=why,
        next_step="another backup (sim backup --list), or a copy of this one",
    )
