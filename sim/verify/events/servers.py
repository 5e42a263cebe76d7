"""The events of step 5 that tell of servers: their ledgers of test writes, their settings, and their replicas."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field

from sim.checks import operations as ledger_ops
from sim.checks.timed import Timed
from sim.servers.discovered.clustering import Queue
from sim.verify.events import operations as ops
from sim.verify.events.event import Event, Record, inline_if


@dataclass(frozen=True, kw_only=True)
class LedgerOpened(Event):
    """Whether a server accepts a write with the credentials of the manifests; UNSURE if sim cannot try."""

    op = ops.LEDGER

    kind: str
    message: str


@dataclass(frozen=True, kw_only=True)
class WriteShared(Event):
    """Whether another pod of the server has that write; UNSURE if that pod could not be read."""

    op = ops.SHARED

    message: str = ""


@dataclass(frozen=True, kw_only=True)
class Write(Event):
    """A test write; OK if it was acknowledged."""

    op = ledger_ops.WRITE

    id: str
    latency_s: float
    intended_s: float
    """When it was due."""
    message: str = ""


@dataclass(frozen=True, kw_only=True)
class ControlWrite(Write):
    """A write that is then deleted, to show that a loss would be seen."""

    op = ledger_ops.CONTROL_WRITE


@dataclass(frozen=True, kw_only=True)
class WritesEnded(Event):
    op = ledger_ops.LOAD

    of: str
    """The operation that was repeated."""
    attempted: int
    skipped: int
    rate_per_s: float
    message: str = ""


@dataclass(frozen=True, kw_only=True)
class LedgerRead(Event):
    """The test writes that a server has after a drill; FAILED if they could not be read."""

    op = ledger_ops.INVENTORY

    whole: tuple[str, ...] = ()
    broken: tuple[str, ...] = ()
    """Those whose content is not what was written."""
    message: str = ""
    rig_error: bool = False
    """The failure shows no damage of the data."""


@dataclass(frozen=True, kw_only=True)
class ControlRead(LedgerRead):
    op = ledger_ops.CONTROL_INVENTORY


@dataclass(frozen=True, kw_only=True)
class Settings(Event):
    """A server's, as it reports them before the drills; unless OK, as its manifest shows them."""

    op = ops.SETTINGS

    settings: Mapping[str, str]
    message: str = ""


@dataclass(frozen=True, kw_only=True)
class Fill(Event):
    """A cache that was filled; FAILED if it was killed at its memory limit."""

    op = ops.FILL

    limit_bytes: int
    written_bytes: int
    evicted: int
    refused: bool
    evidence: str


@dataclass(frozen=True, kw_only=True)
class Primary(Event):
    """The pod that is a replicated server's primary after a drill."""

    op = ops.PRIMARY

    primary: str
    previous: str = ""
    """The primary before that drill."""


@dataclass(frozen=True, kw_only=True)
class WriteCounts(Record):
    sent: int
    acknowledged: int
    refused: int
    astray: int
    """Acknowledged, but not by the primary."""
    message: str


@dataclass(frozen=True, kw_only=True)
class WrittenThrough(Event):
    """A Service that applications name for a replicated server, with the roles of its endpoints."""

    op = ops.WRITTEN_THROUGH

    server: str
    clients: tuple[str, ...]
    primaries: tuple[str, ...]
    replicas: tuple[str, ...]
    writes: WriteCounts | None = field(default=None, metadata=inline_if("sent"))
    """None in the user's cluster, where nothing is written."""
    log: str = ""
    """What a replica has logged about a write of these clients."""


@dataclass(frozen=True, kw_only=True)
class QueuesRead(Event):
    """The user's own queues, as the broker has them."""

    op = ops.QUEUES

    pods: int = 0
    queues: tuple[Queue, ...] = ()
    message: str = ""


@dataclass(frozen=True, kw_only=True)
class QueueModel(Event):
    """The queue that sim's own are made like."""

    op = ops.QUEUE_MODEL

    queue: str
    type: str


@dataclass(frozen=True, kw_only=True)
class Failover(Event, Timed):
    """Whether a replica took over while the primary was cut off. INDETERMINATE: its operator promoted none."""

    op = ops.FAILOVER

    primary: str
    successor: str
    monitor: str
    """The software that decides on a failover, such as Sentinel."""
    watcher: str
    """The workload that runs it."""
    waited_s: float
    allowed_s: float
    """How long the monitor's settings let it take."""
    message: str
    """What keeps the monitor from failing over, if that is known."""
    fix: str


@dataclass(frozen=True, kw_only=True)
class Rejoined(Event, Timed):
    """Whether a cluster's pods were one server again; UNSURE if that could not be seen."""

    op = ops.REJOINED

    waited_s: float
    message: str
    setting: str
    """The one that keeps them apart."""
