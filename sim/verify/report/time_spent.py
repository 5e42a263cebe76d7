"""Where the time of a verification went."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Sequence
from dataclasses import dataclass
from enum import StrEnum

from sim.support.wording import counted
from sim.verify.events.copies import FIRST_COPY


class RunPhase(StrEnum):
    STARTING = "starting"
    CHECKING = "checking"
    BASELINE = "baseline"
    FAULT = "fault"
    RECOVERY = "recovery"
    QUEUED = "queued"
    LOAD = "load"
    CLEANUP = "cleanup"


PHASE_LABELS = {
    RunPhase.STARTING: "starting",
    RunPhase.CHECKING: "probing and reading back",
    RunPhase.BASELINE: "taking baselines",
    RunPhase.FAULT: "injecting and holding faults",
    RunPhase.RECOVERY: "waiting for recovery",
    RunPhase.QUEUED: "waiting for other drills",
    RunPhase.LOAD: "loading the applications",
    RunPhase.CLEANUP: "cleaning up",
}


@dataclass(frozen=True, slots=True, kw_only=True)
class PhaseSpan:
    """A stretch of one phase, in seconds since the run began.

    ``group``: the drill group, if several ran at once. ``busy_share``: of this machine's cores; None if not known.
    """

    phase: RunPhase
    what: str
    from_s: float
    to_s: float
    group: str = ""
    busy_share: float | None = None
    copy: int = 0
    """The copy of the deployment, if there were several."""

    @property
    def track(self) -> str:
        return track_name(self.copy, self.group)

    @property
    def duration_s(self) -> float:
        return self.to_s - self.from_s


def track_name(copy: int, group: str) -> str:
    """Empty for the run itself."""
    return ", ".join(filter(None, (f"copy {copy}" if copy else "", group)))


@dataclass(frozen=True, slots=True)
class Total:
    phase: RunPhase
    duration_s: float
    busy_share: float | None

    def __str__(self) -> str:
        cores = "" if self.busy_share is None else f", cores {self.busy_share:.0%} busy"
        return f"{self.duration_s:.0f} s {PHASE_LABELS[self.phase]}{cores}"


def critical_path(spans: Sequence[PhaseSpan]) -> list[PhaseSpan]:
    """The spans of the run itself, and of the track that ended last. Together they last as long as the run."""
    slowest = _slowest_track(spans)
    return [span for span in spans if span.track in {"", slowest}]


def _slowest_track(spans: Sequence[PhaseSpan]) -> str:
    """It is one of the first copy, which waits for the others."""
    ends = ((span.to_s, span.track) for span in spans if span.track and span.copy <= FIRST_COPY)
    _, track = max(ends, default=(0.0, ""))
    return track


def totals_of(spans: Sequence[PhaseSpan]) -> list[Total]:
    """The time of each phase on the critical path, the longest first. Those under a second are left out."""
    by_phase: dict[RunPhase, list[PhaseSpan]] = defaultdict(list)
    for span in critical_path(spans):
        by_phase[span.phase].append(span)
    totals = (Total(phase, sum(span.duration_s for span in own), _busy_share(own)) for phase, own in by_phase.items())
    return sorted((total for total in totals if total.duration_s >= 1), key=lambda total: -total.duration_s)


def _busy_share(spans: Sequence[PhaseSpan]) -> float | None:
    measured = [(span.busy_share, span.duration_s) for span in spans if span.busy_share is not None]
    total_s = sum(duration_s for _, duration_s in measured)
    return sum(share * duration_s for share, duration_s in measured) / total_s if total_s else None


def note_on_tracks(spans: Sequence[PhaseSpan]) -> str:
    """Says whose times the totals are; empty unless drills ran side by side."""
    sentences = []
    if copies := {span.copy for span in spans if span.copy}:
        sentences.append(f"{len(copies)} copies of the deployment shared the drills.")
    if groups := {span.group for span in spans if span.group}:
        sentences.append(f"{counted(len(groups), 'group')} of workloads were drilled side by side.")
    slowest = _slowest_track(spans)
    return f"{' '.join(sentences)} The times are those of {slowest}, which ended last." if slowest else ""
