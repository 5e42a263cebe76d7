"""Formats a comparison as text and table rows, for the terminal, the HTML page and JUnit."""

from __future__ import annotations

from dataclasses import dataclass
from statistics import median
from typing import Any

from sim.checks.statistics.changes import Call
from sim.checks.statistics.ratios import Ratio
from sim.documented.comparison.model import Comparison, FigureChange
from sim.documented.record import plain
from sim.report.junit import Case, Ending, Suite, write_junit
from sim.report.labels import number_text
from sim.report.printable import one_line

KINDS = {Call.REGRESSION: "fail", Call.IMPROVEMENT: "pass", Call.SAME: "pass", Call.INCONCLUSIVE: "unknown"}
SYMBOLS = {Call.REGRESSION: "✗", Call.IMPROVEMENT: "↑", Call.SAME: "=", Call.INCONCLUSIVE: "?"}


@dataclass(frozen=True, slots=True)
class ComparisonRow:
    """One figure as displayed. ``change`` and ``interval`` are in per cent worse; negative values are better."""

    scenario: str
    metric: str
    call: Call
    before: str
    after: str
    change: str
    interval: str
    why: str
    worse: Ratio | None = None

    @property
    def kind(self) -> str:
        return KINDS[self.call]

    @property
    def symbol(self) -> str:
        return SYMBOLS[self.call]


_BESIDE = "compared relative to an unchanged service; the values are as measured"
"""Explains why two different medians may be no change: the machine was slower for both services."""


def rows(comparison: Comparison) -> tuple[ComparisonRow, ...]:
    """The figures by scenario, followed by the verdicts of scenarios that failed at least once."""
    figures = [_row(change) for change in comparison.changes]
    verdicts = [
        ComparisonRow(
            v.scenario, "verdict", v.call, f"{v.failed_before} failed", f"{v.failed_after} failed", "", "", v.why
        )
        for v in comparison.verdicts
    ]
    return tuple(sorted((*figures, *verdicts), key=lambda row: row.scenario))


def _row(change: FigureChange) -> ComparisonRow:
    why = change.why
    if change.call is Call.INCONCLUSIVE and change.repeats_needed and change.worse is not None:
        why = f"{why}; {change.repeats_needed} more runs needed to decide"
    worse = change.worse
    return ComparisonRow(
        scenario=change.scenario,
        metric=change.metric,
        call=change.call,
        before=_middle(change.before),
        after=_middle(change.after),
        change=_percent(worse.value) if worse else "",
        interval=f"{_percent(worse.lower)} to {_percent(worse.upper)}" if worse else "",
        why=why,
        worse=worse,
    )


def _middle(values: tuple[float, ...]) -> str:
    return number_text(float(f"{median(values):.4g}")) if values else "-"


def _percent(ratio: float) -> str:
    percent = 100 * (ratio - 1)
    return f"{percent:+.1f} %" if abs(percent) < 99.95 else f"{percent:+.0f} %"


def heads(comparison: Comparison) -> tuple[tuple[str, str], ...]:
    """What was compared and how, as (name, text)."""
    before, after = comparison.before, comparison.after
    if comparison.paired:
        how = "runs alternated, so they are compared in pairs"
    elif min(len(before.repeats), len(after.repeats)) > 1:
        how = "runs did not alternate: the difference includes changes of the machine"
    else:
        how = "one run of each build: the noise between runs is unknown"
    return (
        ("before", f"{before.name}, {_runs(len(before.repeats))}"),
        ("after", f"{after.name}, {_runs(len(after.repeats))}"),
        ("repeats", how),
        *((("beside", _BESIDE),) if any(change.beside for change in comparison.changes) else ()),
        *(("differs", condition) for condition in comparison.conditions),
    )


def _runs(count: int) -> str:
    return "1 run" if count == 1 else f"{count} runs"


def document(comparison: Comparison) -> dict[str, Any]:
    """The comparison as one JSON document."""
    return {
        "verdict": comparison.status.value,
        "sentence": comparison.sentence,
        "before": {"name": comparison.before.name, "runs": [r.record.run_id for r in comparison.before.repeats]},
        "after": {"name": comparison.after.name, "runs": [r.record.run_id for r in comparison.after.repeats]},
        "paired": comparison.paired,
        "confidence": round(comparison.confidence, 6),
        "least_change": comparison.question.least_change,
        "must_see": comparison.question.must_see,
        "conditions": list(comparison.conditions),
        "changes": plain(comparison.changes),
        "verdicts": plain(comparison.verdicts),
    }


def render_comparison_junit(comparison: Comparison) -> str:
    """A test case for each figure. An inconclusive one is an error, so that a CI gate cannot pass without evidence."""
    cases: dict[str, list[Case]] = {}
    for row in rows(comparison):
        ending = {Call.REGRESSION: Ending.FAILURE, Call.INCONCLUSIVE: Ending.ERROR}.get(row.call, Ending.PASSED)
        message = f"{row.call.value}: {row.why}"
        values = one_line(f"{row.before} → {row.after}, {row.change or 'no ratio'} worse ({row.interval or 'none'})")
        text = f"{message}. {values}" if ending is Ending.PASSED else values
        cases.setdefault(row.scenario, []).append(Case(row.scenario, row.metric, ending, message, text))
    return write_junit("sim compare", [Suite(name, own, {"time": "0"}) for name, own in cases.items()], time="0")
