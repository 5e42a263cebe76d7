"""What is known of the machine that runs the engine."""

from __future__ import annotations

from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class Host:
    """The machine and engine that ran the stack."""

    cpus: int
    memory_bytes: int
    kernel: str
    engine: str
    python: str


@dataclass(frozen=True, slots=True)
class HostLoad:
    """The engine's machine: CPU seconds of all cores since boot, and how many threads run or are runnable now."""

    cpus: int
    busy_s: float
    waiting_for_disk_s: float
    running: int
