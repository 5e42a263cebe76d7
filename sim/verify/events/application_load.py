"""The events of step 6's load through the applications. A flow is a journey, or the working paths of a Service."""

from __future__ import annotations

from dataclasses import dataclass
from enum import StrEnum

from sim.checks.climb.stage import Stage
from sim.checks.timed import Timed
from sim.not_checked import NotChecked
from sim.support.settings.objectives import Objective
from sim.verify.events import operations as ops
from sim.verify.events.event import Event, Record
from sim.verify.events.symptoms import OOM_KILLED


@dataclass(frozen=True, kw_only=True)
class ContainerRestart(Record):
    workload: str
    container: str
    reason: str
    """``OOMKilled``, the field of a probe, or the exit code in words."""
    log: str = ""

    @property
    def was_oom_killed(self) -> bool:
        return self.reason == OOM_KILLED

    @property
    def is_by_a_probe(self) -> bool:
        return self.reason in {"livenessProbe", "startupProbe"}


@dataclass(frozen=True, kw_only=True)
class WriteCount(Record):
    """A journey's acknowledged writes after a load. With a ``message``, they could not be counted."""

    examined: int = 0
    lost: int = 0
    stuck: int = 0
    vanished: int = 0
    """Those of the lost that had arrived before the load."""
    message: str = ""
    not_checked: NotChecked | None = None
    """With that message: why this does not count."""
    evidence: str = ""


@dataclass(frozen=True, kw_only=True)
class AfterLoad(Event, Timed):
    """A flow after its load, or all flows after their batches. FAILED if it did not work again."""

    op = ops.AFTER_LOAD

    flow: str
    waited_s: float = 0.0
    message: str = ""
    was_turned_away: bool = False
    may_be_broken: bool = False
    """It was turned away with a status such as 404, which is no sign of a rate limit or an ended login."""
    log: str = ""
    restarts: tuple[ContainerRestart, ...] = ()
    writes: WriteCount | None = None
    has_hung: bool = False
    """Before it worked again, its pods were not Ready or requests timed out, and it rejected none."""


@dataclass(frozen=True, kw_only=True)
class Climb(Event):
    """A flow at a rising rate. Its target is the workload that takes the requests. UNSURE if it got no load."""

    op = ops.CLIMB

    flow: str
    message: str = ""
    """Its requests, or why it got none."""
    stages: tuple[Stage, ...] = ()
    workers: tuple[str, ...] = ()
    objective: Objective | None = None
    is_serial: bool = False
    """Its requests change one user's state, so sim has sent one write at a time."""
    is_unexplained: bool = False
    """It got no load because it had stopped working, and no drill explains that."""
    was_turned_away: bool = False
    """It got no load because of a rate limit or an ended login."""


@dataclass(frozen=True, kw_only=True)
class Together(Climb):
    """One stage of a flow, while the ``others`` on its way had theirs. Its ``flow`` is a name of its own."""

    op = ops.TOGETHER

    others: tuple[str, ...]
    """Each with its rate."""
    recovery_s: float = 0.0
    """From the planned end of the load until it worked again."""


@dataclass(frozen=True, kw_only=True)
class Pods(Record):
    workload: str
    wanted: int
    fewest_ready: int


@dataclass(frozen=True, kw_only=True)
class DrillAtRate(Event):
    """A drill on some applications of a flow, under that flow's load. UNSURE if it did not take its course."""

    op = ops.DRILL_AT_RATE

    flow: str
    label: str
    option: str
    """The drill, as ``--drills`` names it."""
    message: str = ""
    """Why it did not take its course."""
    not_checked: NotChecked = NotChecked.REPORTED_ELSEWHERE
    """With that message: why this does not count."""
    objective: Objective | None = None
    held_per_s: float = 0.0
    """Without a fault."""
    usual_error_share: float = 0.0
    """Of its requests at the rates that held without a fault."""
    stage: Stage | None = None
    pods: tuple[Pods, ...] = ()
    has_evicted_several: bool = False
    """They were on one node, as sim prefers it, and no PDB held any back."""
    restarts: tuple[ContainerRestart, ...] = ()
    evidence: str = ""
    """How the flow still failed long after the load; empty if it worked again."""
    overloaded: Stage | None = None
    overloaded_with_fewest: Stage | None = None
    """The same overload, on only as many pods as the drill has left Ready."""


@dataclass(frozen=True, kw_only=True)
class BatchErrors(Event):
    """The server errors, resets and timeouts of a flow that had one request in flight. No overload explains them."""

    op = ops.BATCH_ERRORS

    flow: str
    count: int
    message: str
    log: str = ""


class Holding(StrEnum):
    MEMORY = "memory"
    HEAP = "heap"
    FILES = "open files"
    CONNECTIONS = "connections"
    VOLUME = "volume"

    @property
    def is_in_bytes(self) -> bool:
        return self not in {Holding.FILES, Holding.CONNECTIONS}


@dataclass(frozen=True, kw_only=True)
class Gauge(Record):
    """What one container held before the first batch, and after each. A ``limit`` of 0 is none."""

    container: str
    holding: Holding
    path: str = ""
    readings: tuple[int, ...]
    limit: int = 0
    runtime: str = ""
    """One with a lazy garbage collector."""
    reserved: int = 0
    """What its heap may fill without growing."""
    keeps_writes: bool = False


@dataclass(frozen=True, kw_only=True)
class Growth(Event):
    """A workload over equal batches. The ``requests`` of one batch that may reach it include its ``writes``."""

    op = ops.GROWTH

    requests: int
    writes: int = 0
    message: str = ""
    """A batch, in words."""
    habits: tuple[str, ...] = ()
    """What its clients have done in turn, such as "sends slowly"; none if all requests were plain."""
    gauges: tuple[Gauge, ...]
