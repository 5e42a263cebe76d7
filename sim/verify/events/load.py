"""The events of step 6."""

from __future__ import annotations

from dataclasses import dataclass, field

from sim.checks.timed import Timed
from sim.history import Outcome
from sim.support.settings.objectives import Objective
from sim.verdict import Fidelity
from sim.verify.events import operations as ops
from sim.verify.events.event import Event, inline_for, inline_if


@dataclass(frozen=True, kw_only=True)
class LoadFigures(Timed):
    """What a burst of writes, a steady rate of them or an HTTP load has measured."""

    duration_s: float
    acknowledged: int
    failed: int
    p99_s: float
    message: str
    """One of its errors."""
    how: str = ""
    """The load, in words."""
    objective: Objective | None = None
    connections: int | None = None
    """Only of a burst."""
    offered_per_s: float | None = None
    """None where the clients set their own pace."""
    cpu_share: float = 0.0
    """The share of a core that sim's load generator used."""
    earlier: tuple[LoadFigures, ...] = ()
    """The attempts that contention has left undecided."""

    @property
    def acknowledged_per_s(self) -> float:
        return self.acknowledged / self.duration_s


@dataclass(frozen=True, kw_only=True)
class ServerLoad(LoadFigures):
    """A server's burst of writes, and the ``steady`` rate that follows if it has an objective."""

    kind: str
    restarts: int
    fidelity: Fidelity
    steady: LoadFigures | None


@dataclass(frozen=True, kw_only=True)
class Rate(Event):
    """A server under load. FAILED if it accepted no writes; UNSURE if sim could not try."""

    op = ops.RATE

    load: ServerLoad | None = field(default=None, metadata=inline_if("duration_s"))
    message: str = ""
    same_as: str | None = None
    """The server with the same image, settings and limits that was measured in its place."""


@dataclass(frozen=True, kw_only=True)
class HttpLoad(Event):
    """A Service under load; FAILED if none was sent."""

    op = ops.HTTP_LOAD

    load: LoadFigures | None = field(default=None, metadata=inline_for(Outcome.OK))
    message: str = ""
    stand_in: bool = False
