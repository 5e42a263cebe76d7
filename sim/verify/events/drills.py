"""The events of step 5 that tell what each drill has done, and to which workloads."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from enum import StrEnum
from typing import Any

from sim.checks import operations as ledger_ops
from sim.checks.outages import HEAL, INJECT
from sim.checks.timed import Timed
from sim.history import ATTEMPT_MARK
from sim.support.redaction import MARK
from sim.verdict import Fidelity
from sim.verify.events import operations as ops
from sim.verify.events.common import Awaited, NotReady
from sim.verify.events.drill_facts import DrillFacts, Reason
from sim.verify.events.event import Event, Record, inline_if


@dataclass(frozen=True, kw_only=True)
class DrillsPlanned(Event):
    """The names of the drills that have a target, in their order."""

    op = ops.PLANNED

    drills: tuple[str, ...]
    of_this_shard: tuple[str, ...]
    only_journeys: bool = False
    """The user has asked for no drill."""


@dataclass(frozen=True, kw_only=True)
class DrillSubject(Event):
    """A workload before the drills; OK if it runs."""

    op = ops.SUBJECT

    wanted: int
    """The number of its pods."""
    no_drill: bool
    """None of the drills that run applies to it."""
    fidelity: Fidelity
    service: str
    """The name of the Service through which it is sampled, if it has one."""
    real_server: bool
    mesh: str
    node_bound: str
    """The volume that ties it to its node."""
    same_as: str = ""
    """The workload of the same shape that is drilled in its place."""
    own_drills: tuple[str, ...] = ()
    """With ``same_as``: the drills that it has itself."""


@dataclass(frozen=True, kw_only=True)
class Spared(Event):
    """A workload that a drill leaves alone."""

    op = ops.SPARED

    reason: Reason
    drill: str
    facts: DrillFacts
    wanted: int
    evidence: str = ""
    """What its server has said when it was asked about its data."""


@dataclass(frozen=True, kw_only=True)
class DroppedOut(Event):
    """A workload that did not become Ready again after others were disrupted."""

    op = ops.DROPPED_OUT

    cause: NotReady = field(metadata=inline_if("reason"))


@dataclass(frozen=True, kw_only=True)
class Injection(Event):
    """The beginning of a fault; OK if it took effect."""

    op = ledger_ops.FAULT

    name: str
    phase: str
    evidence: str
    """What was done, or why it was refused."""
    by_budget: bool
    """A PodDisruptionBudget has refused it."""
    stranded: str
    """Why the new pod was unschedulable while its node was cordoned."""
    left_out: bool
    """sim has chosen not to inject it."""
    facts: DrillFacts

    @classmethod
    def describes(cls, detail: Mapping[str, Any]) -> bool:
        return bool(detail["phase"] == INJECT)


@dataclass(frozen=True, kw_only=True)
class Healing(Awaited, Timed):
    """The end of a fault; OK if the workload had all its pods again."""

    op = ledger_ops.FAULT

    name: str
    phase: str
    delay_s: float = 0.0
    """The initial delay of its readiness probe, if its new pod or container had a shorter one."""
    unready_s: float = 0.0
    """With ``delay_s``: for how long it would have been unready with the whole delay."""

    @classmethod
    def describes(cls, detail: Mapping[str, Any]) -> bool:
        return bool(detail["phase"] == HEAL)


@dataclass(frozen=True, kw_only=True)
class TurnEnd(Event, Timed):
    """The end of one run of a drill on some of its targets."""

    op = ops.TURN

    began_s: float
    fault_s: float
    hit: tuple[str, ...]
    """The workloads on which the fault took effect."""
    facts: DrillFacts
    option: str | None = None
    """The drill, as ``--drills`` names it. An earlier version has not recorded it."""


@dataclass(frozen=True, kw_only=True)
class LoggedLine(Record):
    """``after_s``: since the fault began. ``times``: how many lines differ from it only in their numbers and ids."""

    after_s: float
    log: str
    times: int


@dataclass(frozen=True, kw_only=True)
class TurnLog(Event):
    """The telling lines that a workload's pods have logged between a fault and the end of its turn."""

    op = ops.TURN_LOG

    lines: tuple[LoggedLine, ...]


@dataclass(frozen=True, kw_only=True)
class AttemptEnd(Event):
    """The end of one attempt of a turn that was repeated, or ran beside other copies; OK if it was finished."""

    op = ATTEMPT_MARK

    drill: str
    turn: int
    number: int
    began_s: float

    @property
    def turn_key(self) -> tuple[int, int]:
        """Each drill group numbers its own turns."""
        return self.drill_group, self.turn


@dataclass(frozen=True, kw_only=True)
class Held(Event):
    """The end of a dependency's outage or hang."""

    op = ops.HELD

    held_s: float
    clients: Mapping[str, Mapping[str, float]]
    """Each client → its containers with a liveness probe → the seconds that the probe needs to act."""
    kept_passing: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    """Each client → its containers whose probe had only succeeded, so that the fault has ended before that time."""


class ProbeReaction(StrEnum):
    ABSENT = "absent"
    FAILS = "fails"
    SUCCEEDS = "succeeds"
    UNSEEN = "unseen"
    """It has not run, or not for long enough to tell."""


@dataclass(frozen=True, kw_only=True)
class Frozen(Event):
    """What the probes of an application's container did while its processes were stopped."""

    op = ops.FROZEN

    container: str
    held_s: float
    liveness: ProbeReaction
    readiness: ProbeReaction
    acts_after_s: float
    """The longest time until its liveness probe has it restarted."""
    wanted: int


@dataclass(frozen=True, kw_only=True)
class TurnLeftOut(Event):
    """A workload on which a planned drill did not run: it would have shown nothing, or there was no time."""

    op = ops.TURN_LEFT_OUT

    option: str
    is_for_time: bool


@dataclass(frozen=True, kw_only=True)
class HeldBack(Event):
    """What a StatefulSet that did not start again was waiting for."""

    op = ops.HELD_BACK

    unready: tuple[str, ...]
    uncreated: int
    unpublished: str
    """Its Service, if that lacks ``publishNotReadyAddresses``."""


@dataclass(frozen=True, kw_only=True)
class ColdStart(Event):
    """A workload that has stopped with all others."""

    op = ops.COLD

    first: bool
    """It was started before the servers."""
    on: tuple[str, ...]
    """The workloads that it needs."""


class JobRun(StrEnum):
    EARLY = "early"
    """It has started, and its servers have not."""
    LATE = "late"
    """The same run, once they are back."""
    CONTROL = "control"
    """Another run, with its servers up."""
    ONCE = "once"
    """The run of a CronJob."""


@dataclass(frozen=True, kw_only=True)
class JobState(Event):
    """The state of a Job that was run again."""

    op = ops.JOB

    run: JobRun
    state: str
    """``Failed`` or ``Complete``; empty while it is still trying."""
    backoff_limit: int
    in_place: bool
    """Its restartPolicy is OnFailure."""
    helm_hook: bool
    reason: str = ""
    log: str = ""
    ran_s: float = 0.0
    """For the early run: how long it has run without its servers."""
    on: tuple[str, ...] = ()
    """For the early run: those servers."""

    @classmethod
    def describes(cls, detail: Mapping[str, Any]) -> bool:
        """Leaves out one in which release 0.4 has redacted a Secret that is part of this word of sim's."""
        return MARK not in detail["run"]
