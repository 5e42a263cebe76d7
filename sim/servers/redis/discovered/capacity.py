"""Redis' limit on clients, and its append-only file."""

from __future__ import annotations

import math

from sim.servers.discovered.capacity import MIB, ConnectionLimit, KeptLog, number_of, size_text
from sim.servers.discovered.container import Container, text_of

_CLIENTS = 10_000
_GROWTH = "auto-aof-rewrite-percentage"


def connection_limit(container: Container) -> ConnectionLimit:
    given = container.configured("maxclients")
    return ConnectionLimit(number_of(given, _CLIENTS), "maxclients", given is None)


def kept_log(container: Container) -> KeptLog | None:
    """A rewrite begins once the file has grown by that percentage, and the old one stays until the new is whole."""
    if text_of(container.configured("appendonly")) != "yes":
        return None
    name, percent = "append-only file", number_of(container.configured(_GROWTH), 100)
    if not percent:
        return KeptLog(name, 0, f"{_GROWTH} 0", f"Set {_GROWTH} to 100", math.inf)
    least_bytes = number_of(container.configured("auto-aof-rewrite-min-size"), 64 * MIB)
    data_bytes = number_of(container.configured("maxmemory"), 0)
    if (grown_bytes := data_bytes * (200 + percent) // 100) > least_bytes:
        why = f"maxmemory {size_text(data_bytes)} x {(200 + percent) / 100:g}, for the grown file and its rewrite"
        return KeptLog(name, grown_bytes, why, f"Lower maxmemory or {_GROWTH}")
    why = f"auto-aof-rewrite-min-size {size_text(least_bytes)}"
    return KeptLog(name, least_bytes, why, "Lower auto-aof-rewrite-min-size")
