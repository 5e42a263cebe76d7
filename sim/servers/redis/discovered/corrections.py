"""What ``--fix`` sets for Redis and its Sentinels."""

from __future__ import annotations

from dataclasses import replace

from sim.servers.discovered.container import Container, text_of
from sim.servers.discovered.corrections import Concern, Correction, Corrections

_STARTS_EMPTY = (
    "Redis ignores its snapshot when it first starts with an append-only file, and so starts empty. To keep its keys,"
    " run CONFIG SET appendonly yes on it before you deploy."
)


def _set(name: str, value: str, cost: str = "") -> Correction:
    return Correction(name, value, (f"--{name}", value), cost)


def _memory(container: Container, size_bytes: int) -> list[Correction]:
    """Sets ``maxmemory`` alone. No manifest proves that a Redis holds no jobs, which eviction would drop."""
    evicts = text_of(container.configured("maxmemory-policy")).lower() not in {"", "noeviction"}
    cost = "A full Redis evicts keys." if evicts else "A full Redis rejects writes."
    return [_set("maxmemory", f"{max(1, size_bytes >> 20)}mb", cost)]


CORRECTIONS: Corrections = {
    Concern.FLUSH: lambda _container, _amount: [_set("appendfsync", "always", "Each write waits for the disk.")],
    Concern.CRASH: lambda _container, _amount: [replace(_set("appendonly", "yes", _STARTS_EMPTY), loses_data=True)],
    Concern.MEMORY: _memory,
    Concern.QUORUM: lambda _container, quorum: [Correction(r"monitor(?:[ \t]+\S+){3}", str(quorum))],
}
