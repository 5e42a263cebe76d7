"""The result of a comparison: for each figure, for each scenario's verdict, and overall."""

from __future__ import annotations

from dataclasses import dataclass

from sim.checks.statistics.changes import Call
from sim.checks.statistics.ratios import Ratio
from sim.documented.comparison.metrics import Better
from sim.documented.comparison.runs import ComparedBuild
from sim.verdict import Status

LEAST_CHANGE = 0.05
MUST_SEE = 0.20


@dataclass(frozen=True, slots=True)
class ComparisonRequest:
    """What to compare: which scenarios (default: all) and which figures (default: those that measure performance).

    Changes smaller than ``least_change`` are not reported; a change of ``must_see`` must be detected.
    """

    scenarios: tuple[str, ...] = ()
    metrics: tuple[str, ...] = ()
    least_change: float = LEAST_CHANGE
    must_see: float = MUST_SEE


@dataclass(frozen=True, slots=True)
class FigureChange:
    """One figure of one scenario. ``worse`` is the ratio by which it got worse; 1.2 means by a fifth.

    ``beside``: compared as a multiple of the figure of an unchanged service; ``before`` and ``after`` are the measured
    values.

    ``repeats_needed``: how many more runs of each build would probably decide; 0 when decided, None when no reasonable
    number would.
    """

    scenario: str
    metric: str
    better: Better
    before: tuple[float, ...]
    after: tuple[float, ...]
    call: Call
    why: str
    worse: Ratio | None = None
    repeats_needed: int | None = 0
    beside: bool = False


@dataclass(frozen=True, slots=True)
class VerdictChange:
    """A scenario that failed in at least one run of either build."""

    scenario: str
    failed_before: int
    failed_after: int
    call: Call
    why: str


@dataclass(frozen=True, slots=True)
class Comparison:
    """``confidence`` is that of each figure's interval; ``conditions`` are differences other than the build."""

    before: ComparedBuild
    after: ComparedBuild
    question: ComparisonRequest
    paired: bool
    confidence: float
    changes: tuple[FigureChange, ...]
    verdicts: tuple[VerdictChange, ...]
    conditions: tuple[str, ...]

    @property
    def calls(self) -> list[Call]:
        return [*(c.call for c in self.changes), *(v.call for v in self.verdicts)]

    @property
    def status(self) -> Status:
        """FAIL with any regression; UNKNOWN with any inconclusive figure, or when nothing was compared."""
        calls = self.calls
        if Call.REGRESSION in calls:
            return Status.FAIL
        return Status.UNKNOWN if Call.INCONCLUSIVE in calls or not calls else Status.PASS

    @property
    def sentence(self) -> str:
        """The result as a sentence."""
        calls = self.calls
        if self.status is Status.FAIL:
            return f"{calls.count(Call.REGRESSION)} of {len(calls)} got worse, beyond the noise."
        if self.status is Status.PASS:
            better = calls.count(Call.IMPROVEMENT)
            also = f"; {better} got better" if better else ""
            return f"None of {len(calls)} got worse by {100 * self.question.must_see:g} % or more{also}."
        if not calls:
            return "Nothing to compare: no metric in common."
        return f"{calls.count(Call.INCONCLUSIVE)} of {len(calls)} are inconclusive."
