"""The events of the journeys. Their target is no object of the manifests, but ``Journey NAME``."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from enum import StrEnum

from sim.servers.discovered.usage import DataPlace
from sim.verify.events import operations as ops
from sim.verify.events.event import Event, Record
from sim.verify.events.servers import Write


@dataclass(frozen=True, kw_only=True)
class JourneyTried(Event):
    """A journey before any fault. OK if its writes arrive and a loss would be seen; UNSURE if it was left out."""

    op = ops.JOURNEY

    entries: tuple[str, ...] = ()
    """The workloads behind the Service that takes its writes."""
    request: str = ""
    """The method and the path of its write."""
    path: tuple[str, ...] = ()
    """All workloads that its writes may pass, servers too."""
    workers: tuple[str, ...] = ()
    """Those of them that take work from a server, and are not called."""
    queues: tuple[DataPlace, ...] = ()
    stores: tuple[DataPlace, ...] = ()
    """Where its first writes came to rest, as far as sim could see."""
    sole_store: str = ""
    """The workload without test writes from which alone its ``read`` can get them."""
    allows_repeats: bool = False
    message: str = ""
    """Why it is not used."""
    evidence: str = ""
    fix: str = ""
    culprit: str = ""
    """The workload at which it fails, unless the journey itself may be at fault."""
    status: int = 0
    """That of the request that failed."""
    log: str = ""
    """The culprit's."""
    transcript: str = ""
    """How each of its steps was last answered, in a line for each."""

    @property
    def has_queue(self) -> bool:
        return bool(self.queues or self.workers)


@dataclass(frozen=True, kw_only=True)
class JourneyWrite(Write):
    op = ops.JOURNEY_WRITE

    was_turned_away: bool = False
    """It was asked to log in again, or to slow down."""


@dataclass(frozen=True, kw_only=True)
class Tally(Record):
    """How often each id that sim has looked for is in one store. Without a ``store``: in the answers to ``read``."""

    store: DataPlace | None
    usual: int
    """How often a write was there before any fault."""
    found: Mapping[str, int]


@dataclass(frozen=True, kw_only=True)
class Unfinished(Record):
    """The missing writes that one queue still has. Without ``ids``, it has ``count`` more jobs than usual."""

    queue: DataPlace
    count: int
    ids: tuple[str, ...] = ()


class Idleness(StrEnum):
    """Why a fault may have hit a worker between two jobs."""

    NO_BACKLOG = "no-backlog"
    BACKLOG_NOT_COUNTED = "backlog-not-counted"
    SEVERAL_WORKERS = "several-workers"
    KILLED_FROM_ITS_POD = "killed-from-its-pod"


@dataclass(frozen=True, kw_only=True)
class JourneyCounted(Event):
    """A journey's writes after a turn of a drill. FAILED if they could not be counted; UNSURE if sim did not try."""

    op = ops.JOURNEY_COUNT

    hit: tuple[str, ...]
    when: str
    """As in ``DrillFacts``."""
    tallies: tuple[Tally, ...] = ()
    unfinished: tuple[Unfinished, ...] = ()
    is_flowing: bool = True
    """False if the writes that were sent after the drill have not arrived, either."""
    refusal: str = ""
    """Why no write was acknowledged any more after the drill; empty if one was."""
    read_fails: bool = False
    """They could not be counted, since the journey's read kept getting an error."""
    idleness: Idleness | None = None
    """Of the workers among those that were hit."""
    waited_s: float = 0.0
    due_s: float = 0.0
    """If sim has not waited for the missing writes: the time of the history until which they may still arrive."""
    message: str = ""
    """Why the writes could not be counted. If it is OK: why their backlog could not, before the fault."""


@dataclass(frozen=True, kw_only=True)
class JourneyRecounted(Event):
    """The writes that earlier counts have not waited for, once they have had their time."""

    op = ops.JOURNEY_RECOUNT

    tallies: tuple[Tally, ...]
    unfinished: tuple[Unfinished, ...] = ()


@dataclass(frozen=True, kw_only=True)
class WriteAimedAt(Event):
    """OK if sim has held that write's request to the ``server``, or the answer, and has killed the ``sender``."""

    op = ops.WRITE_AIMED_AT

    id: str
    sender: str
    server: str
    holds_answer: bool
    was_acknowledged: bool


@dataclass(frozen=True, kw_only=True)
class AimingBrokenOff(Event):
    """sim's own means have failed after it had killed this sender at only some points of a write."""

    op = ops.AIMING_BROKEN_OFF

    message: str


@dataclass(frozen=True, kw_only=True)
class UnansweredWriteFound(Event):
    """Where such a write is that was not acknowledged. OK if everywhere or nowhere; UNSURE with only one place."""

    op = ops.UNANSWERED_WRITE

    id: str
    present: tuple[str, ...]
    absent: tuple[str, ...]
