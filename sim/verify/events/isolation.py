"""The events of step 4."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field

from sim.history import Outcome
from sim.stacks.probing.model import Reach
from sim.verify.events import operations as ops
from sim.verify.events.event import Event, Record, inline_for


@dataclass(frozen=True, kw_only=True)
class Canary(Event):
    """A connection of sim's own, ``before`` and ``after`` a policy has closed it."""

    op = ops.CANARY

    before: Reach
    after: Reach
    closed_as: str
    """How the network has really answered. ``after`` counts a rejection as dropped."""


@dataclass(frozen=True, kw_only=True)
class ConnectionProbe(Event):
    """A connection from ``source`` to a port of the target."""

    op = ops.PROBE

    source: str
    port: int
    reach: Reach
    allowed: bool
    """What the NetworkPolicies say."""
    admitted_by: tuple[str, ...] = ()
    """Every policy that lets it in, as ``namespace/name``."""
    denied: tuple[str, ...] = ()
    """The directions in which it is not allowed."""


@dataclass(frozen=True, kw_only=True)
class NothingToProbe(Event):
    op = ops.NOTHING_TO_PROBE


@dataclass(frozen=True, kw_only=True)
class Parts(Event):
    op = ops.PARTS

    parts: Mapping[str, str]
    """A workload → the name of the topology's workload whose part it plays."""


@dataclass(frozen=True, kw_only=True)
class HostName(Event):
    """A host name in a workload's environment, tried from its pod; OK if it accepts a connection."""

    op = ops.HOST_NAME

    number: int
    """Its index among the inventory's hosts."""
    variable: str
    resolved: Reach
    reach: str
    """A ``Reach``, or empty if no connection was tried."""
    udp: bool
    by_operator: bool
    """An operator that this cluster lacks would create it."""
    mesh: str
    """The service mesh whose proxy is in front of it."""
    target_runs: bool
    target_is_stand_in: bool


@dataclass(frozen=True, kw_only=True)
class AnonymousAccess(Record):
    bucket: str
    control: bool
    """It is a new bucket of sim's own, which must be closed."""
    statuses: Mapping[str, int]
    """The HTTP status of ``read``, ``list`` and ``write`` without credentials."""
    opened_by: tuple[str | int, ...]
    """The workload and the field of the command that sets its policy, if the manifests have one."""


@dataclass(frozen=True, kw_only=True)
class BucketTest(Event):
    """A bucket of an object store; OK if sim could put an object there. Without ``access``, the test has broken off."""

    op = ops.BUCKET

    access: AnonymousAccess | None = field(default=None, metadata=inline_for(Outcome.OK, Outcome.FAILED))
    message: str = ""


@dataclass(frozen=True, kw_only=True)
class BucketsMade(Event):
    """The buckets that a Job's command creates."""

    op = ops.BUCKETS_MADE

    buckets: tuple[str, ...]
    path: tuple[str | int, ...]
    """The field that has the command."""
