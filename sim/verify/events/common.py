"""What the events of several steps have in common."""

from __future__ import annotations

from dataclasses import dataclass, field
from http import HTTPStatus

from sim.checks.timed import Timed
from sim.history import Outcome
from sim.verify.events.event import Event, Record, inline_for

TURNED_AWAY = frozenset({HTTPStatus.UNAUTHORIZED, HTTPStatus.FORBIDDEN, HTTPStatus.TOO_MANY_REQUESTS})
"""A program may decide at any time that sim asks too often."""
RATE_LIMITS = frozenset({HTTPStatus.TOO_MANY_REQUESTS, HTTPStatus.SERVICE_UNAVAILABLE})
"""What a limit answers; that of nginx is the second."""
DEADLOCK = "Deadlock"
"""The ``reason`` of a server that has said that it waited in vain for its peers."""


@dataclass(frozen=True, kw_only=True)
class NotReady(Timed):
    """Why a workload is not Ready."""

    reason: str
    """Kubernetes' word for it, such as CrashLoopBackOff."""
    message: str
    container: str
    definite: bool
    """It was seen to fail, and is not merely late."""
    doubt: str
    """Why a longer wait might have helped."""
    uncreated: int
    """The pods that its StatefulSet has not created yet."""
    log: str
    evidence: str
    """The last network error in its log."""
    overdue_s: float = 0.0
    """For how long sim has waited beyond the time that it allows on a quiet machine; 0 on a swamped one."""
    accepted_host: str = ""
    """The Host header with which its failing probe's request succeeds."""


@dataclass(frozen=True, kw_only=True)
class Awaited(Event):
    """The end of a wait for a workload: OK if it is Ready, and otherwise with the ``cause``."""

    cause: NotReady | None = field(default=None, metadata=inline_for(Outcome.FAILED, Outcome.INDETERMINATE))


@dataclass(frozen=True, kw_only=True)
class HttpOutcome(Record):
    """How a GET request has ended."""

    port: int
    path: str
    probe: bool
    """The path is that of a probe."""
    status: int
    failure: str
    """Why there is no complete answer: ``cut``, ``refused`` or ``timeout``. Empty if there is one."""
    latency_s: float
