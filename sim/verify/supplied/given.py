"""The values and the dumps that the project's settings give."""

from __future__ import annotations

import gzip
from collections.abc import Mapping
from dataclasses import dataclass, field
from io import StringIO
from pathlib import Path

from dotenv import dotenv_values

from sim.errors import BadInput
from sim.support.decoding import UndecodableError, decode_text
from sim.support.object_id import ObjectId
from sim.support.settings.supply_settings import SupplySettings

_MAX_ENV_FILE_BYTES = 2**19
_MAX_DUMP_BYTES = 2**28
MAX_GZIPPED_DUMP_BYTES = 20 * 2**20
"""The dump reaches its server through the API server."""
_GZIP, _PG_ARCHIVE = b"\x1f\x8b", b"PGDMP"


@dataclass(frozen=True, slots=True, repr=False)
class Given:
    """``by_object`` are the tables of ``supply.values``, and ``for_all`` is the env file."""

    by_object: Mapping[str, Mapping[str, str]] = field(default_factory=dict)
    for_all: Mapping[str, str] = field(default_factory=dict)

    @classmethod
    def read(cls, settings: SupplySettings) -> Given:
        """Raises BadInput."""
        return cls(settings.values, _read_env_file(settings.env_file) if settings.env_file else {})

    def table_of(self, object_id: ObjectId) -> Mapping[str, str] | None:
        return next((self.by_object[name] for name in table_names(object_id) if name in self.by_object), None)


def table_names(object_id: ObjectId) -> tuple[str, str]:
    """The names of its table in ``supply.values``, the more specific first."""
    return f"{object_id.created_in}/{object_id.name}", object_id.name


def _read_env_file(file: Path) -> dict[str, str]:
    """``${NAME}`` stays as it is: this process' own environment must not reach a pod."""
    try:
        text = decode_text(_read(file, _MAX_ENV_FILE_BYTES, "supply.env_file"))
    except UndecodableError as error:
        raise BadInput(f"{file}:{error.line}: {error.message}.", next_step=error.next_step) from error
    values = dotenv_values(stream=StringIO(text), interpolate=False)
    return {name: value for name, value in values.items() if value is not None}


def read_dump(file: Path) -> bytes:
    """The file, gzipped. Raises BadInput."""
    content = _read(file, _MAX_DUMP_BYTES, "load")
    if content.startswith(_PG_ARCHIVE):
        raise BadInput(f"{file} is an archive, not SQL.", next_step=f"pg_restore --no-owner -x -f dump.sql {file}")
    if not content.startswith(_GZIP):
        content = gzip.compress(content.removeprefix(b"\xef\xbb\xbf"), compresslevel=6, mtime=0)
    if len(content) > MAX_GZIPPED_DUMP_BYTES:
        raise BadInput(
            f"{file} has {len(content) // 2**20} MiB when gzipped, and sim loads {MAX_GZIPPED_DUMP_BYTES // 2**20}.",
            next_step="load the schema and only the rows that the application needs to start",
        )
    return content


def _read(file: Path, max_bytes: int, setting: str) -> bytes:
    try:
        with file.open("rb") as stream:
            content = stream.read(max_bytes + 1)
    except OSError as error:
        raise BadInput(
            f"{file} cannot be read ({error.strerror}).", next_step=f"correct {setting} in sim.toml"
        ) from error
    if len(content) > max_bytes:
        raise BadInput(f"{file} has more than {max_bytes // 1024} KiB.", next_step=f"name a smaller file as {setting}")
    return content
