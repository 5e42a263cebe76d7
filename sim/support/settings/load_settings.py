"""The load that step 6 of ``sim verify`` sends through the applications: ``load`` in the project's settings."""

from __future__ import annotations

from typing import Annotated

from msgspec import Meta, Struct

from sim.support.settings.keys import (
    Key,
    read_fields,
)
from sim.support.settings.toml_lines import KeyPath

MAX_RATE_PER_S = 2000
_Rate = Annotated[float, Meta(ge=0, le=MAX_RATE_PER_S)]
_Seconds = Annotated[float, Meta(ge=10, le=24 * 3600)]


class LoadSettings(Struct, frozen=True):
    max_rate_per_s: Annotated[
        float | None,
        Key(
            _Rate,
            "50",
            "The highest rate of each journey and Service, from 1 to 2000; `0` sends no load. Default: 2000 on sim's"
            " own cluster, and with `--deploy` or `--stack` only the rate of a journey's objective.",
        ),
    ] = None
    soak_s: Annotated[
        float,
        Key(
            _Seconds,
            "1800",
            "For how many seconds growth is measured, from 10 to 86400. Default: 4 to 45, while something grows.",
        ),
    ] = 0.0


def parse_load(given: object, where: KeyPath) -> LoadSettings:
    """Raises BadInput."""
    load = LoadSettings(**read_fields(LoadSettings, given, where))
    if load.max_rate_per_s and load.max_rate_per_s < 1:
        raise where.at("max_rate_per_s").error(f"cannot be {load.max_rate_per_s!r}", "0, or at least 1")
    return load
