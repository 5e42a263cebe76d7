"""The files that ``sim up --watch`` copies into containers: ``sync`` in sim.toml, or Compose's ``develop.watch``."""

from __future__ import annotations

from dataclasses import dataclass
from pathlib import Path
from typing import Annotated

from msgspec import Meta

from sim.support.settings.keys import (
    Key,
    Text,
    Texts,
    read_fields,
)
from sim.support.settings.toml_lines import KeyPath

_AbsolutePath = Annotated[str, Meta(pattern="^/")]


def _resolved(path: str, where: KeyPath) -> Path:
    return where.beside(path).resolve()


def _in_a_shell(command: str, _where: KeyPath) -> tuple[str, ...]:
    return "sh", "-c", command


@dataclass(frozen=True, slots=True, kw_only=True)
class Sync:
    """``path`` is resolved. Without a ``target``, nothing is copied. ``include``: if there are any, only these are."""

    into: Annotated[
        str,
        Key(
            Text,
            '"web"',
            "A workload for its first container, or an image for all that run it. Required.",
            required=True,
        ),
    ]
    path: Annotated[
        Path, Key(Text, '"src"', "The folder or file that is watched. Required.", required=True, convert=_resolved)
    ]
    target: Annotated[str, Key(_AbsolutePath, '"/app/src"', "Its place in the container. Required.", required=True)]
    ignore: Annotated[
        tuple[str, ...],
        Key(Texts, '["requirements.txt"]', "Patterns as in `.dockerignore`. Such a file rebuilds the image."),
    ] = ()
    include: tuple[str, ...] = ()
    restart: Annotated[bool, Key(bool, "true", "Restarts the container after a copy. Default: `false`.")] = False
    command: Annotated[
        tuple[str, ...],
        Key(
            Text,
            '"kill -HUP 1"',
            "A command that `sh` runs in the container after a copy.",
            name="exec",
            convert=_in_a_shell,
        ),
    ] = ()


def parse_syncs(given: object, where: KeyPath) -> tuple[Sync, ...]:
    """Raises BadInput."""
    if not isinstance(given, list):
        raise where.error("is not a list", "[[sync]], with its keys below it")
    return tuple(Sync(**read_fields(Sync, entry, where.at(index))) for index, entry in enumerate(given))
