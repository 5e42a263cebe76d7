"""Where the time of a verification went."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Sequence
from dataclasses import dataclass
from enum import StrEnum

from sim.support.wording import counted
from sim.verify.events.event import FIRST_COPY


class Phase(StrEnum):
    STARTING = "starting"
    CHECKING = "checking"
    BASELINE = "baseline"
    FAULT = "fault"
    RECOVERY = "recovery"
    QUEUED = "queued"
    LOAD = "load"
    CLEANUP = "cleanup"


PHASE_LABELS = {
    Phase.STARTING: "starting",
    Phase.CHECKING: "probing and reading back",
    Phase.BASELINE: "taking baselines",
    Phase.FAULT: "injecting and holding faults",
    Phase.RECOVERY: "waiting for recovery",
    Phase.QUEUED: "waiting for other drills",
    Phase.LOAD: "loading the applications",
    Phase.CLEANUP: "cleaning up",
}


@dataclass(frozen=True, slots=True, kw_only=True)
class Span:
    """A stretch of one phase, in seconds since the run began.

    ``group``: the drill group, if several ran at once. ``busy_share``: of this machine's cores; None if not known.
    """

    phase: Phase
    what: str
    from_s: float
    to_s: float
    group: str = ""
    busy_share: float | None = None
    copy: int = 0
    """The copy of the deployment, if there were several."""

    @property
    def lane(self) -> str:
        return lane_name(self.copy, self.group)

    @property
    def duration_s(self) -> float:
        return self.to_s - self.from_s


def lane_name(copy: int, group: str) -> str:
    """Empty for the run itself."""
    return ", ".join(filter(None, (f"copy {copy}" if copy else "", group)))


@dataclass(frozen=True, slots=True)
class Total:
    phase: Phase
    duration_s: float
    busy_share: float | None

    def __str__(self) -> str:
        cores = "" if self.busy_share is None else f", cores {self.busy_share:.0%} busy"
        return f"{self.duration_s:.0f} s {PHASE_LABELS[self.phase]}{cores}"


def critical_path(spans: Sequence[Span]) -> list[Span]:
    """The spans of the run itself, and of the lane that ended last. Together they last as long as the run."""
    slowest = _slowest_lane(spans)
    return [span for span in spans if span.lane in {"", slowest}]


def _slowest_lane(spans: Sequence[Span]) -> str:
    """It is one of the first copy, which waits for the others."""
    ends = ((span.to_s, span.lane) for span in spans if span.lane and span.copy <= FIRST_COPY)
    _, lane = max(ends, default=(0.0, ""))
    return lane


def totals_of(spans: Sequence[Span]) -> list[Total]:
    """The time of each phase on the critical path, the longest first. Those under a second are left out."""
    by_phase: dict[Phase, list[Span]] = defaultdict(list)
    for span in critical_path(spans):
        by_phase[span.phase].append(span)
    totals = (Total(phase, sum(span.duration_s for span in own), _busy_share(own)) for phase, own in by_phase.items())
    return sorted((total for total in totals if total.duration_s >= 1), key=lambda total: -total.duration_s)


def _busy_share(spans: Sequence[Span]) -> float | None:
    measured = [(span.busy_share, span.duration_s) for span in spans if span.busy_share is not None]
    total_s = sum(duration_s for _, duration_s in measured)
    return sum(share * duration_s for share, duration_s in measured) / total_s if total_s else None


def note_on_lanes(spans: Sequence[Span]) -> str:
    """Says whose times the totals are; empty unless drills ran side by side."""
    sentences = []
    if copies := {span.copy for span in spans if span.copy}:
        sentences.append(f"{len(copies)} copies of the deployment shared the drills.")
    if groups := {span.group for span in spans if span.group}:
        sentences.append(f"{counted(len(groups), 'group')} of workloads were drilled side by side.")
    slowest = _slowest_lane(spans)
    return f"{' '.join(sentences)} The times are those of {slowest}, which ended last." if slowest else ""
