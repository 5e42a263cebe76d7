"""What a server can run out of, by its settings: connections, and room for its log. Each kind has a ``capacity.py``."""

from __future__ import annotations

import re
from dataclasses import dataclass

from sim.servers.discovered.container import Value, text_of

MIB, GIB = 2**20, 2**30
DAY_S = 86_400
_AMOUNT = re.compile(r"(-?[0-9]{1,18})\s*(?:([kmgt])i?b?|b)?", re.IGNORECASE)


@dataclass(frozen=True, slots=True)
class ConnectionLimit:
    """How many connections of applications one pod accepts. ``setting`` is the one to raise."""

    connections: int
    setting: str
    is_default: bool


@dataclass(frozen=True, slots=True)
class KeptLog:
    """A log that takes room beside the data. ``why`` shows the sum of ``least_bytes``, which it needs at any load.

    ``kept_s``: for how long all that is written stays, where no size bounds it. ``path``: outside the data directory.
    """

    name: str
    least_bytes: int
    why: str
    fix: str
    kept_s: float = 0.0
    path: str = ""


def number_of(given: Value | None, default: int, *, unit_bytes: int = 1) -> int:
    """Of ``100`` or ``64M``. A number without a suffix counts in ``unit_bytes``."""
    found = _AMOUNT.fullmatch(text_of(given).strip())
    if found is None:
        return default
    return int(found[1]) * (1 << 10 * ("kmgt".index(found[2].lower()) + 1) if found[2] else unit_bytes)


def size_text(size_bytes: float) -> str:
    unit, name = (GIB, "GiB") if size_bytes >= GIB else (MIB, "MiB") if size_bytes >= MIB else (1024, "KiB")
    return f"{round(size_bytes / unit, 1):g} {name}"
