"""The load that step 6 of ``sim verify`` sends through the applications: ``load`` in the project's settings."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass

from sim.support.settings.keys import Key

MAX_RATE_PER_S = 2000
LOAD_KEYS: Mapping[str, Key] = {
    "max_rate_per_s": Key(
        {"type": "number", "minimum": 0, "maximum": MAX_RATE_PER_S},
        "50",
        "The highest rate of each journey and Service, from 1 to 2000; `0` sends no load. Default: 2000 on sim's own"
        " cluster, and with `--deploy` or `--stack` only the rate of a journey's objective.",
    ),
    "soak_s": Key(
        {"type": "number", "minimum": 10, "maximum": 24 * 3600},
        "1800",
        "For how many seconds growth is measured, from 10 to 86400. Default: 4 to 45, while something grows.",
    ),
}
LOAD_HINT = "; max_rate_per_s is 0, or 1 to 2000, and soak_s is 10 to 86400"


@dataclass(frozen=True, slots=True)
class LoadSettings:
    max_rate_per_s: float | None = None
    soak_s: float = 0.0
