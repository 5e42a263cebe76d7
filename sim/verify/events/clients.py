"""The events of step 5 that tell how the applications have answered."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

from sim.history import Observation
from sim.servers.discovered.usage_access import Waits
from sim.verify.events import operations as ops
from sim.verify.events.common import HttpOutcome
from sim.verify.events.event import Event, Record

RouteName = tuple[str, int, str]
"""A Service, its port, and a path."""


@dataclass(frozen=True, kw_only=True)
class AvailabilitySample(Event):
    """Whether a workload answered at one moment of a drill."""

    op = ops.SAMPLE

    latency_s: float
    left: int
    """Its pods that had been Ready and were not ending."""


@dataclass(frozen=True, kw_only=True)
class Depends(Event):
    """A workload that runs a program of the user's and is no server."""

    op = ops.DEPENDS

    on: tuple[str, ...]
    """The workloads that it needs."""


@dataclass(frozen=True, kw_only=True)
class RouteTried(Event, HttpOutcome):
    """A path of a Service before the drills; OK if it is requested during them."""

    op = ops.ROUTE


@dataclass(frozen=True, kw_only=True)
class ServiceRequest(Event, HttpOutcome):
    """A GET request to a Service, at the time when it was sent."""

    op = ops.REQUEST

    kept_alive: bool
    retried: bool

    @property
    def ended_s(self) -> float:
        return self.t_s + self.latency_s

    @property
    def route(self) -> RouteName:
        return self.target, self.port, self.path


@dataclass(frozen=True, kw_only=True)
class FirstAnswer(Event, HttpOutcome):
    """What a new pod answered as soon as it was Ready."""

    op = ops.FIRST_ANSWER

    pod: str


@dataclass(frozen=True, kw_only=True)
class WorksAgain(Event):
    """A program whose every pod answered well again after a drill."""

    op = ops.WORKS


@dataclass(frozen=True, kw_only=True)
class Absence(Record):
    """What a worker did at its ``servers`` before a drill, and no longer does. Unless it ``waits``, it polled them."""

    servers: tuple[str, ...]
    waits: Waits
    queues: tuple[str, ...] = ()
    may_be_busy: bool = False
    """It may only be working on a long job."""


@dataclass(frozen=True, kw_only=True)
class RefusedWrite(Record):
    """The last write of a journey whose writes were no longer acknowledged. Without an answer, ``status`` is 0."""

    description: str
    status: int


@dataclass(frozen=True, kw_only=True)
class Stuck(Event):
    """A program that still failed long after a drill. OK if a restart of its pods helped; UNSURE without one."""

    op = ops.STUCK

    after_s: float
    pods: int
    """Those of its ``wanted`` pods that failed. ``pod``, ``answer`` and ``log`` are of the first."""
    wanted: int
    ready: bool
    """They all stayed Ready."""
    pod: str
    answer: HttpOutcome | None
    """None if it failed by not being Ready, by its ``absence``, or by a ``refused_write``."""
    log: str
    absence: Absence | None = None
    refused_write: RefusedWrite | None = None

    def to_detail(self, redact: Callable[[str], str]) -> dict[str, Any]:
        """Writes an empty object for no answer."""
        detail = super().to_detail(redact)
        return detail | {"answer": detail["answer"] or {}}

    @classmethod
    def _values(cls, observation: Observation) -> dict[str, Any]:
        """Reads the empty object that stands for no answer as None."""
        return super()._values(observation) | {"answer": observation.detail["answer"] or None}


@dataclass(frozen=True, kw_only=True)
class CutOffPath(HttpOutcome):
    """How a request has ended through the Service, while every pod answered it well."""

    is_named: bool
    """The user has named its URL."""


@dataclass(frozen=True, kw_only=True)
class ReadinessTried(Event):
    """A program near the end of a dependency's outage.

    FAILED if no pod was Ready although a path worked. UNSURE if its probe failed, and that had no such effect.
    """

    op = ops.READINESS

    needs_it: bool = False
    """None of its real paths worked without that dependency."""
    container: str = ""
    """The one whose probe failed."""
    acts_after_s: float = 0.0
    probe_status: int = 0
    """The answer to the probe's request; 0 if there was none, or sim cannot send it."""
    pods: int = 0
    cut_off: tuple[CutOffPath, ...] = ()


@dataclass(frozen=True, kw_only=True)
class TriedAlone(Event):
    """A program during a dependency's outage, at the end of a pause in sim's other requests."""

    op = ops.TRIED_ALONE

    real: tuple[RouteName, ...]
    """Its paths that are not for probes or monitoring."""
    working: tuple[RouteName, ...]
    """Those that had failed, and that each pod answered in the pause."""
