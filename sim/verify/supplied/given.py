"""The values, files and dumps that the project's settings give."""

from __future__ import annotations

import gzip
import re
from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import Path

from sim.errors import BadInput
from sim.support.object_id import ObjectId
from sim.support.settings.supply_entries import OBJECT_KEY, SourceSettings
from sim.support.settings.supply_settings import SupplySettings
from sim.verify.supplied.project_files import MAX_OBJECT_BYTES, read_env_file, read_file
from sim.verify.supplied.teams_compose import TeamsCompose

_MAX_DUMP_BYTES = 2**28
MAX_GZIPPED_DUMP_BYTES = 20 * 2**20
"""The dump reaches its server through the API server."""
_GZIP, _PG_ARCHIVE = b"\x1f\x8b", b"PGDMP"


@dataclass(frozen=True, slots=True, repr=False)
class Source:
    """What an entry of ``supply.sources`` has: variables, and the content of a file for each key."""

    variables: Mapping[str, str] = field(default_factory=dict)
    files: Mapping[str, bytes] = field(default_factory=dict)

    @classmethod
    def read(cls, settings: SourceSettings, compose: TeamsCompose) -> Source:
        """Raises BadInput."""
        variables = {}
        if settings.compose:
            service = compose.called(settings.compose, settings.place)
            variables = {name: value.text or "" for name, value in service.variables.items()}
        if settings.env_file:
            variables |= read_env_file(settings.env_file, "env_file")
        files = {key: read_file(file, MAX_OBJECT_BYTES, "files") for key, file in settings.files.items()}
        return cls({name: text for name, text in variables.items() if re.fullmatch(OBJECT_KEY, name)}, files)


@dataclass(frozen=True, slots=True, repr=False)
class Given:
    """``by_object`` are the tables of ``supply.values``, and ``for_all`` is the env file."""

    by_object: Mapping[str, Mapping[str, str]] = field(default_factory=dict)
    for_all: Mapping[str, str] = field(default_factory=dict)
    sources: Mapping[str, Source] = field(default_factory=dict)

    @classmethod
    def read(cls, settings: SupplySettings, compose: TeamsCompose) -> Given:
        """Raises BadInput."""
        for_all = read_env_file(settings.env_file, "supply.env_file") if settings.env_file else {}
        return cls(
            settings.values, for_all, {name: Source.read(each, compose) for name, each in settings.sources.items()}
        )

    def names(self, object_id: ObjectId) -> bool:
        """Whether the settings have an entry for it."""
        return any(name in self.by_object or name in self.sources for name in table_names(object_id))

    def table_of(self, object_id: ObjectId) -> Mapping[str, str]:
        return next((self.by_object[name] for name in table_names(object_id) if name in self.by_object), {})

    def source_of(self, object_id: ObjectId) -> Source:
        return next((self.sources[name] for name in table_names(object_id) if name in self.sources), Source())

    def variables_for(self, object_id: ObjectId) -> Mapping[str, str]:
        """The team's values for local work. Unlike a table, they have much that is not meant for this object."""
        return {**self.for_all, **self.source_of(object_id).variables}


def table_names(object_id: ObjectId) -> tuple[str, str]:
    """The names of its entries in ``supply.values`` and ``supply.sources``, the more specific first."""
    return f"{object_id.created_in}/{object_id.name}", object_id.name


def read_dump(file: Path) -> bytes:
    """The file, gzipped. Raises BadInput."""
    content = read_file(file, _MAX_DUMP_BYTES, "load")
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
