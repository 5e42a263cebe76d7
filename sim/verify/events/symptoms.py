"""The events of the account of symptoms: what went wrong in the pods, and when sim was disturbing them."""

from __future__ import annotations

from dataclasses import dataclass
from enum import StrEnum

from sim.checks.timed import Timed
from sim.verify.events import operations as ops
from sim.verify.events.event import Event

OOM_KILLED = "OOMKilled"
QUIET_DURATION_S = 8.0
"""Requests have stopped failing once none has for this long."""


class SymptomKind(StrEnum):
    EXIT = "exit"
    """A container that should run for good has ended by itself, or by SIGKILL."""
    PROBE_KILL = "probe-kill"
    PROBE_FAILURE = "probe-failure"
    """A probe of a Ready pod has failed once."""
    UNREADY = "unready"
    NOT_STARTED = "not-started"
    FAILED = "failed"
    """A pod or a Job has failed, and no retry has succeeded."""
    WARNING = "warning"
    """Any other Warning event."""
    REQUEST = "request"
    """A request or a write has failed. The check derives these from their own events."""


@dataclass(frozen=True, kw_only=True)
class Symptom(Event):
    """Something bad, from ``t_s`` on. Its target is the workload that has it, or that has created what has it."""

    op = ops.SYMPTOM

    kind: SymptomKind
    duration_s: float = 0.0
    lasts: bool = False
    """It was still so when the run ended, although sim had waited for it."""
    name: str = ""
    """The pod or other object that has it; of a request, its method and path."""
    container: str = ""
    created: str = ""
    """If that object is in no manifest: its kind, and what its name has in common with those of its like."""
    reason: str = ""
    """Kubernetes' word for it."""
    message: str = ""
    log: str = ""
    is_definite: bool = True
    """More time would not have helped."""
    doubt: str = ""
    """Why it may not happen in the user's cluster."""
    was_ready: bool = True
    """Its pod had been Ready before."""
    has_started: bool = True
    """That run of its container had passed a probe or, without one, had run for a while."""
    is_old: bool = False
    """Its pod existed before this run."""
    exit_code: int = 0
    status: int = 0
    """Of a GET request that no probe sends."""
    ran_s: float = 0.0
    probe: str = ""
    """The field of the container, such as ``livenessProbe``."""
    timeout_s: float = 0.0
    """If no answer came in time: for how long the probe or the request had waited."""

    @property
    def ended_s(self) -> float:
        return self.t_s + self.duration_s


@dataclass(frozen=True, kw_only=True)
class Disturbed(Event):
    """The end of a time in which sim has injected a fault or sent load, with the recovery. Also if it broke off."""

    op = ops.DISTURBED

    began_s: float
    hit: tuple[str, ...]
    """Empty for a load."""
    near: tuple[str, ...]
    """The workloads that may need those, although no manifest says so."""
    is_routine: bool = False
    """It has only replaced pods."""
    is_overload: bool = False
    """A load that counts as a fault. Step 6 itself reports the restarts in it."""


@dataclass(frozen=True, kw_only=True)
class LastLog(Event):
    """The log of a program whose requests failed after the last step."""

    op = ops.LAST_LOG

    log: str


@dataclass(frozen=True, kw_only=True)
class WatchEnded(Event, Timed):
    """All symptoms are in the history. Its ``contention`` has each period in which the run lost something.

    FAILED for a copy that sim has given up: what happened there after this event's time is not the workloads' doing.
    """

    op = ops.WATCH_ENDED

    step: int
    """The number of the step that reports them."""
    pods: int
    """How many were watched."""
    succeeded: tuple[str, ...] = ()
    """The pods and Jobs that are in no manifest, and of which at least one has completed."""
