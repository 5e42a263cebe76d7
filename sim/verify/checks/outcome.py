"""From results to the verdict of a step, and of the whole verification."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from enum import StrEnum
from itertools import chain

from sim.not_checked import NotChecked
from sim.result import Details, Origin, Result, Rule, Severity, Step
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
class DrillWrites:
    """A journey's writes that were acknowledged during one drill and ``counted``, and those that it has harmed.

    It may also have harmed earlier ones. Without a ``drill``: those from before the first, and between two.
    """

    drill: str
    counted: int
    lost: int = 0
    stuck: int = 0
    repeated: int = 0


@dataclass(frozen=True, slots=True)
class JourneyWrites:
    """Of a journey's acknowledged writes through its ``entries``: those ``counted`` after a drill, and still there.

    ``by_drill`` adds up to these; a report of an earlier release has none.
    """

    journey: str
    entries: tuple[str, ...]
    sent: int
    counted: int
    survived: int
    by_drill: tuple[DrillWrites, ...] = ()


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


FOR_A_STAND_IN = "Run its real image: --pull, --build, or --image NAME=REFERENCE."


def not_checked(reason: NotChecked) -> Details:
    """For an UNKNOWN that does not count."""
    return {"origin": Origin.SIM, "not_checked": reason}


@dataclass(frozen=True, slots=True)
class Covered:
    """One workload's part of a ``Coverage``."""

    is_workload: bool
    own_program: bool
    disrupted: bool
    is_stateful: bool
    drilled: bool
    options: tuple[str, ...] = ()
    stood_for: bool = False
    application: Application | None = None
    start_failed: bool = False
    writes: tuple[JourneyWrites, ...] = ()
    through_journey: bool = False
    has_started: bool = False
    stand_ins: tuple[str, ...] = ()
    """The containers in which one ran."""
    created_for: str = ""
    """The custom resource for which an operator has created it."""

    @property
    def did_not_start(self) -> bool:
        """Whether its start failed. What an earlier release has stored says so only of an application."""
        return self.start_failed or (self.application is not None and self.application.basis is Basis.NOT_STARTED)


def summed(covered: Mapping[str, Covered]) -> Coverage:
    workloads = covered.values()
    applications = tuple(filter(None, (covered[subject].application for subject in sorted(covered))))
    return Coverage(
        workloads=sum(workload.is_workload for workload in workloads),
        own_programs=sum(workload.own_program for workload in workloads),
        disrupted=sum(workload.disrupted for workload in workloads),
        stateful_servers=sum(workload.is_stateful for workload in workloads),
        drilled_servers=sum(workload.drilled for workload in workloads),
        options=tuple(sorted({option for workload in workloads for option in workload.options})),
        same_servers=sum(workload.stood_for for workload in workloads),
        through_journeys=sum(workload.through_journey for workload in workloads),
        applications=applications,
        tested_applications=sum(application.basis.is_work for application in applications) if applications else None,
        not_started=tuple(subject for subject in sorted(covered) if covered[subject].did_not_start),
        unready_programs=sum(workload.own_program and workload.did_not_start for workload in workloads),
        writes=tuple(chain.from_iterable(covered[subject].writes for subject in sorted(covered))),
    )


@dataclass(frozen=True, slots=True)
class Changes:
    """The differences between two sides. ``better`` are results of the old one. ``undecided`` cannot be compared.

    ``unchanged`` counts the failures of both sides.
    """

    worse: tuple[Result, ...]
    better: tuple[Result, ...]
    undecided: tuple[Result, ...]
    unchanged: int

    @property
    def status(self) -> Status:
        if self.worse:
            return Status.FAIL
        return Status.UNKNOWN if self.undecided else Status.PASS


@dataclass(frozen=True, slots=True)
class Repeat:
    """``drill`` and ``workloads`` are as ``--drills`` and ``--workload`` take them; empty for all."""

    key: tuple[str, str, str]
    step: Step
    drill: str = ""
    workloads: tuple[str, ...] = ()
