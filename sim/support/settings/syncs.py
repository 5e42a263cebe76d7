"""The files that ``sim up --watch`` copies into containers: ``sync`` in sim.toml, or Compose's ``develop.watch``."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from sim.support.settings.keys import TEXT, TEXTS, Key, Schema, table_of
from sim.support.settings.toml_lines import KeyPath

SYNC_KEYS: Mapping[str, Key] = {
    "into": Key(TEXT, '"web"', "A workload for its first container, or an image for all that run it. Required."),
    "path": Key(TEXT, '"src"', "The folder or file that is watched. Required."),
    "target": Key({"type": "string", "pattern": "^/"}, '"/app/src"', "Its place in the container. Required."),
    "ignore": Key(TEXTS, '["requirements.txt"]', "Patterns as in `.dockerignore`. Such a file rebuilds the image."),
    "restart": Key({"type": "boolean"}, "true", "Restarts the container after a copy. Default: `false`."),
    "exec": Key(TEXT, '"kill -HUP 1"', "A command that `sh` runs in the container after a copy."),
}
_REQUIRED = ["into", "path", "target"]
SYNCS_SCHEMA: Schema = {"type": "array", "items": {**table_of(SYNC_KEYS), "required": _REQUIRED}}


@dataclass(frozen=True, slots=True, kw_only=True)
class Sync:
    """``path`` is resolved. Without a ``target``, nothing is copied. ``include``: if there are any, only these are."""

    into: str
    path: Path
    target: str
    ignore: tuple[str, ...] = ()
    include: tuple[str, ...] = ()
    restart: bool = False
    command: tuple[str, ...] = ()


def parse_syncs(given: object, where: KeyPath) -> tuple[Sync, ...]:
    """Raises BadInput."""
    if not isinstance(given, list):
        raise where.error("is not a list", "[[sync]], with its keys below it")
    tables = (where.at(index).checked(entry, SYNC_KEYS, _REQUIRED) for index, entry in enumerate(given))
    return tuple(_sync(table, where) for table in tables)


def _sync(table: Mapping[str, Any], where: KeyPath) -> Sync:
    return Sync(
        into=table["into"],
        path=where.beside(table["path"]).resolve(),
        target=table["target"],
        ignore=tuple(table.get("ignore", ())),
        restart=table.get("restart", False),
        command=("sh", "-c", table["exec"]) if "exec" in table else (),
    )
