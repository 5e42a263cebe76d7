"""One stage of a rising rate, as a history keeps it."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Protocol

from sim.checks.timed import Timed


@dataclass(frozen=True, kw_only=True)
class ContainerUse:
    """One container during one stage. A limit of 0 is none; memory and connections are the most that was seen."""

    workload: str
    container: str
    cores: float = 0.0
    limit_cores: float = 0.0
    throttled_share: float = 0.0
    memory_bytes: int = 0
    limit_bytes: int = 0
    connections: int = 0
    max_connections: int = 0
    oom_kills: int = 0
    has_ended: bool = False


@dataclass(frozen=True, kw_only=True)
class Stage(Timed):
    """Some seconds of a flow at one rate. Times count from when a request was due."""

    rate_per_s: float
    duration_s: float
    acknowledged: int
    failed: int = 0
    turned_away: int = 0
    """Those of the failed that got a status from 300 to 499."""
    carried_per_s: float
    """Until the last was answered, and had arrived."""
    usual_median_s: float
    """The lowest of any second of this flow so far."""
    last_median_s: float
    """That of its last second."""
    p99_s: float
    queue_delay_s: float = 0.0
    """How much longer than usual the last writes took to arrive."""
    message: str = ""
    """The most frequent error."""
    log: str = ""
    """A line which says that a server has no connection left."""
    machine_share: float = 0.0
    generator_cores: float = 0.0
    containers: tuple[ContainerUse, ...] = ()
    is_for_objective: bool = False
    calm_p99_s: float = 0.0
    """Without the seconds in which all cores were busy, and those just after."""
    saturated_s: int = 0
    """For how long in a row all cores were busy."""
    calm_failed: int = 0
    """Those of the failed that were due outside those seconds, and not just before or after them."""


class Climbed(Protocol):
    """The stages of one flow. ``target`` takes its requests, and ``workers`` consume what it queues."""

    @property
    def target(self) -> str: ...
    @property
    def stages(self) -> Sequence[Stage]: ...
    @property
    def workers(self) -> Sequence[str]: ...
    @property
    def is_serial(self) -> bool:
        """Whether sim has sent one request at a time."""
        ...


class Restart(Protocol):
    """A container that has ended under the load."""

    @property
    def workload(self) -> str: ...
    @property
    def container(self) -> str: ...
    @property
    def was_oom_killed(self) -> bool: ...
