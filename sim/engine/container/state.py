"""A container's state, usage and limits."""

from __future__ import annotations

from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class ServerState:
    """A container's state as the engine reports it: ``running``, ``exited``, ``paused``, ``missing``."""

    state: str
    exit_code: int | None = None
    oom_killed: bool = False
    started_at: str = ""
    pid: int = 0
    memory_limit_bytes: int = 0
    cpu_limit_cores: float = 0.0
    command: tuple[str, ...] = ()
    image_digest: str = ""


@dataclass(frozen=True, slots=True)
class Usage:
    """A container's resource usage, as counted by the kernel since the container was created.

    ``memory_bytes`` is the current working set, as in the autoscaler's metrics: without inactive file cache.
    ``periods`` are the CPU quota periods in which it had work, ``throttled_periods`` those in which it was throttled;
    ``cpu_s`` is its CPU time.
    """

    throttled_periods: int
    memory_bytes: int
    periods: int = 0
    cpu_s: float = 0.0


@dataclass(frozen=True, slots=True)
class Limits:
    """A container's resource limits."""

    memory_bytes: int
    cpu_cores: float


@dataclass(frozen=True, slots=True)
class OneOffResult:
    """The result of running a server's image by itself. ``ready_s`` is None when its probe never succeeded."""

    state: ServerState
    ready_s: float | None
