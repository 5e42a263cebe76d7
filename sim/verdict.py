"""Three-valued verdicts and their combination: the worst wins, and no evidence is UNKNOWN."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from enum import StrEnum

from sim.not_checked import NotChecked
from sim.rate_results import RateResult


class Status(StrEnum):
    """UNKNOWN means that the evidence is not enough for either of the others."""

    PASS = "PASS"  # noqa: S105 - a verdict
    UNKNOWN = "UNKNOWN"
    FAIL = "FAIL"


_BADNESS = {Status.PASS: 0, Status.UNKNOWN: 1, Status.FAIL: 2}


class Fidelity(StrEnum):
    """How close the server that ran is to the documented one, best first."""

    DOCUMENTED = "documented"
    SAME_SOFTWARE = "same-software"
    STAND_IN = "stand-in"


_DISTANCE = {Fidelity.DOCUMENTED: 0, Fidelity.SAME_SOFTWARE: 1, Fidelity.STAND_IN: 2}


class Subject(StrEnum):
    """What a result is about, from the user's own platform down to sim's machinery."""

    YOURS = "yours"
    """The user's manifests or images."""
    DOCUMENT = "document"
    """Real software with a setting that the topology gives."""
    SIM_SETTING = "sim-setting"
    """Real software with a setting or a manifest that sim chose, because the document gives none or a wrong one."""
    STAND_IN = "stand-in"
    """Other software in place of a service or a server."""
    SIM_ITSELF = "sim-itself"
    """sim's packet filter, backups, log agent, operators or models."""


@dataclass(frozen=True, slots=True)
class Verdict:
    """What one check of a scenario has concluded."""

    status: Status
    reason: str
    evidence: tuple[str, ...] = ()
    """Sentences that a reader can check."""
    numbers: Mapping[str, float] = field(default_factory=dict)
    """Each has its unit in its name."""
    beyond_fidelity: bool = False
    """Marks an UNKNOWN whose only reason is that the server that ran is not the documented one.

    It is listed separately, and affects the exit code only in a strict run.
    """
    contradiction: str = ""
    """The contradiction in the documentation (``C5``) that fully explains a FAIL, which then counts only if strict."""
    data_fault: bool = False
    """Marks a FAIL for lost, duplicated or unreadable data, which nothing excuses."""
    rates: tuple[RateResult, ...] = ()
    """Of a load test at a rising rate."""


def passed(reason: str, *evidence: str, numbers: Mapping[str, float] | None = None) -> Verdict:
    return Verdict(Status.PASS, reason, evidence, numbers or {})


def failed(reason: str, *evidence: str, numbers: Mapping[str, float] | None = None) -> Verdict:
    return Verdict(Status.FAIL, reason, evidence, numbers or {})


def unknown(reason: str, *evidence: str, numbers: Mapping[str, float] | None = None) -> Verdict:
    return Verdict(Status.UNKNOWN, reason, evidence, numbers or {})


def worst(statuses: Iterable[Status]) -> Status:
    """The worst status; UNKNOWN when there is none, because there is no evidence."""
    return max(statuses, key=_BADNESS.__getitem__, default=Status.UNKNOWN)


class EntryKind(StrEnum):
    SOURCE = "source"
    WORKLOAD = "workload"
    JOURNEY = "journey"
    OBJECTIVE = "objective"
    SCENARIO = "scenario"


@dataclass(frozen=True, slots=True)
class Entry:
    """One thing that a run was asked to verify. It is open unless it has evidence, is left out, or is accepted.

    ``accepted`` is the reason that ``sim-accepted.yaml`` gives for its lack of evidence.
    """

    kind: EntryKind
    name: str
    has_evidence: bool = False
    not_checked: NotChecked | None = None
    accepted: str = ""

    @property
    def is_open(self) -> bool:
        return not (self.has_evidence or self.not_checked or self.accepted)


def closed_verdict(statuses: Iterable[Status], entries: Iterable[Entry]) -> Status:
    """The verdict of ``sim run`` and ``sim verify``: the worst status that counts, and no PASS with an open entry."""
    status = worst(statuses)
    if status is Status.PASS and any(entry.is_open for entry in entries):
        return Status.UNKNOWN
    return status


def furthest(fidelities: Iterable[Fidelity]) -> Fidelity:
    """The lowest fidelity; DOCUMENTED when no server was involved."""
    return max(fidelities, key=_DISTANCE.__getitem__, default=Fidelity.DOCUMENTED)
