"""From results to the verdict of a step, and of the whole verification."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass
from enum import StrEnum

from sim.result import Result, Rule, Severity, Step
from sim.verdict import Entry, Status, closed_verdict, worst


class Basis(StrEnum):
    """The most that an application was seen to do."""

    WRITES = "writes"
    ANSWERED = "answered"
    CONNECTED = "connected"
    """A server has shown it as logged in, or as a consumer."""
    REDIRECTED = "redirected"
    STARTED = "started"
    NOT_STARTED = "not-started"

    @property
    def is_work(self) -> bool:
        return self in {Basis.WRITES, Basis.ANSWERED, Basis.CONNECTED}


@dataclass(frozen=True, slots=True)
class Application:
    """``seen`` says its ``basis`` in words. ``not_requested``: its ports and paths that the drills sent no GET to."""

    subject: str
    basis: Basis
    seen: str
    not_requested: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True)
class JourneyWrites:
    """Of a journey's acknowledged writes through its ``entries``: those ``counted`` after a drill, and still there."""

    journey: str
    entries: tuple[str, ...]
    sent: int
    counted: int
    survived: int


@dataclass(frozen=True, slots=True)
class Coverage:
    """Of the ``workloads``, those that ran their ``own_programs`` and no stand-in, and those of them ``disrupted``.

    ``options`` would replace the stand-ins. ``same_servers`` were not drilled, but have the shape of one that was.
    Only those of the ``applications`` that have shown work are ``tested_applications``; None where a run has not said.
    """

    workloads: int
    own_programs: int
    disrupted: int
    stateful_servers: int
    drilled_servers: int
    options: tuple[str, ...] = ()
    same_servers: int = 0
    applications: tuple[Application, ...] = ()
    tested_applications: int | None = None
    not_started: tuple[str, ...] = ()
    """The workloads that did not become Ready, and the Jobs that did not complete."""
    unready_programs: int = 0
    """How many of those are among the ``own_programs``."""
    writes: tuple[JourneyWrites, ...] = ()
    through_journeys: int = 0
    """How many of the ``drilled_servers`` had only a journey's writes."""

    def __str__(self) -> str:
        ran = "workload ran its" if self.workloads == 1 else "workloads ran their"
        text = f"{self.own_programs - self.unready_programs} of {self.workloads} {ran} own application"
        if self.options:
            text += f" ({' or '.join(self.options)} would run more)"
        if self.stateful_servers:
            were = "server was" if self.stateful_servers == 1 else "servers were"
            text += f"; {self.drilled_servers} of {self.stateful_servers} stateful {were} drilled"
            if self.through_journeys:
                text += f" ({self.through_journeys} through the application)"
            if self.same_servers:
                text += f", representing {self.same_servers} more"
        return text


def no_evidence(step: Step) -> Rule:
    """The rule of the UNKNOWN of a step that had something to show, and showed none of it."""
    return Rule(
        f"{step}-without-evidence",
        step,
        Severity.ERROR,
        "The step has no evidence",
        promise="The step has evidence",
        finds="The step had something to test and tested none of it: no workload was found, only stand-ins ran, none "
        "of your applications was disrupted, or everything was skipped. The result is UNKNOWN, with exit code 3.",
        reason="A PASS would let a change into production that nothing has tested.",
        fix="Run your own images with --pull, --build or --image, and check that PATH contains the workloads.",
        can_fail=False,
    )


def is_measurement(result: Result) -> bool:
    """Whether it has figures of step 6 without an objective. Nothing is missing, so it changes no exit code."""
    return result.rule.step is Step.FAST and bool(result.not_checked and result.numbers)


def counted_status(result: Result, *, strict: bool) -> Status | None:
    """What a result means for the verdict, if anything. A warning or an accepted failure is evidence of a check."""
    if result.status is Status.FAIL:
        fails = result.severity.is_error or (strict and result.severity is Severity.WARNING)
        return Status.FAIL if fails and not result.accepted else Status.PASS
    if is_measurement(result) or result.accepted or (result.not_checked and not strict):
        return None
    return result.status


def step_status(results: Iterable[Result], *, strict: bool) -> Status | None:
    """The worst status that counts: UNKNOWN without results, and None if all are beyond what can be shown here."""
    statuses = [counted_status(result, strict=strict) for result in results]
    counting = [status for status in statuses if status is not None]
    if statuses and not counting:
        return None
    return worst(counting)


def overall_status(steps: Iterable[Iterable[Result]], *, strict: bool, entries: Iterable[Entry] = ()) -> Status:
    """The worst status of the steps. A measurement is evidence, so a run that has nothing else passes."""
    statuses = []
    for results in map(list, steps):
        if any(map(is_measurement, results)):
            statuses.append(Status.PASS)
        if status := step_status(results, strict=strict):
            statuses.append(status)
    return closed_verdict(statuses, entries)
