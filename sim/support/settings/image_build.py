"""How an image of the user's is built, as Compose and the project's settings say it."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Annotated

from sim.support.settings.keys import (
    Key,
    read_fields,
)
from sim.support.settings.toml_lines import KeyPath


def _context(path: str, where: KeyPath) -> Path:
    return where.beside(".") / path


@dataclass(frozen=True, slots=True)
class Build:
    """``dockerfile`` is relative to ``folder``."""

    folder: Annotated[
        Path,
        Key(
            str,
            '"services/web"',
            "The folder of the build context. Default: the folder of this file.",
            name="context",
            convert=_context,
        ),
    ]
    dockerfile: Annotated[
        str,
        Key(
            str, '"docker/web.Dockerfile"', "The path of the Dockerfile, relative to `context`. Default: `Dockerfile`."
        ),
    ] = "Dockerfile"
    arguments: Annotated[
        Mapping[str, str],
        Key(
            dict[str, str],
            '{MODE = "test"}',
            "Values for the Dockerfile's `ARG` instructions. Put numbers in quotes.",
            name="args",
        ),
    ] = field(default_factory=dict)
    target: Annotated[
        str, Key(str, '"runtime"', "The stage of a multi-stage Dockerfile to build. Default: the last.")
    ] = ""


def parse_builds(given: object, where: KeyPath) -> dict[str, Build]:
    """A string in place of a table is its ``context``. Raises BadInput."""
    builds = {}
    for image, entry in where.table(given).items():
        place = where.at(image)
        table = {"context": entry} if isinstance(entry, str) else {"context": ".", **place.table(entry)}
        builds[image] = Build(**read_fields(Build, table, place))
    return builds
