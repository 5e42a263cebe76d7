"""A report as one self-contained page, without scripts. The template engine escapes all text."""

from __future__ import annotations

import json
from pathlib import Path

from sim import __version__
from sim.acceptance import FILE
from sim.report.explanation import docs_command
from sim.report.groups import ResultGroup, grouped
from sim.report.labels import LABELS, SYMBOLS
from sim.report.page import Pages
from sim.result import Severity, Step, has_live_step
from sim.verdict import Status
from sim.verify.report.causes import Cause, advice_of, causes_of, expected_causes, summary_of
from sim.verify.report.charts.node_bars import node_bars
from sim.verify.report.charts.run_timeline import run_timeline
from sim.verify.report.differences import difference_rows, what_differs
from sim.verify.report.figures import Figures
from sim.verify.report.fixes import PATCH_FILE, Fix
from sim.verify.report.gaps import gaps_of
from sim.verify.report.model import Report
from sim.verify.report.summary import journey_advice, step_lines, verdict_sentence
from sim.verify.report.words import replacement_rows, single_points
from sim.verify.report.write_rows import write_rows

_PAGES = Pages(Path(__file__).with_name("templates"), "verify.css")


def render_page(report: Report) -> str:
    causes = causes_of(report)
    figures = _figures_of(report)
    passed = [result for result in report.results if result.status is Status.PASS]

    def fixes_of(cause: Cause) -> list[Fix]:
        keys = {result.key for result in cause.results}
        return [fix for fix in report.fixes if not keys.isdisjoint(fix.keys)]

    return _PAGES.write(
        "verify.html.j2",
        labels=LABELS,
        symbols=SYMBOLS,
        what_differs=what_differs,
        entry=_acceptance_entry,
        docs_command=docs_command,
        names=lambda cause: list(dict.fromkeys(map(figures.name, cause.subjects))),
        report=report,
        sentence=verdict_sentence(report),
        step_lines=step_lines(report),
        causes=[cause for cause in causes if not _is_folded(cause)],
        folded=[cause for cause in causes if _is_folded(cause)],
        expected=expected_causes(report),
        group_of=ResultGroup,
        summary_of=summary_of,
        advice_of=advice_of,
        fixes_of=fixes_of,
        figures=figures,
        node_bars=node_bars,
        timeline=run_timeline(report.timeline),
        is_partial=any(result.carried_from for result in report.results),
        ran={run.step.value for run in report.steps},
        differences=difference_rows(report.failures),
        gaps=gaps_of(report),
        journey_advice=journey_advice(report),
        writes=write_rows(report),
        better=grouped(report.better),
        accepted=grouped(report.accepted),
        beyond=grouped(report.unchecked_results),
        passed=grouped(passed),
        replaced=replacement_rows(report),
        single_points=single_points(report),
        accepted_file=FILE,
        patch_file=PATCH_FILE,
        version=__version__,
    )


def _figures_of(report: Report) -> Figures:
    if not report.measured and not has_live_step(run.step for run in report.steps):
        return Figures(report)
    from sim.verify.report.measured_figures import MeasuredFigures  # noqa: PLC0415 - only a live step needs it

    return MeasuredFigures(report)


def _is_folded(cause: Cause) -> bool:
    """Whether the page folds it away: hygiene, and small differences from the topology, which have their table."""
    only_differs = all(result.rule.step is Step.DOCUMENTED for result in cause.results)
    return cause.is_hygiene or (only_differs and cause.severity is Severity.WARNING)


def _acceptance_entry(cause: Cause) -> str:
    """The lines for ``sim-accepted.yaml`` that accept the cause with all its consequences, and no other."""
    key = f"- cause: {json.dumps(cause.key, ensure_ascii=False)}"
    reason = "  reason: why this is acceptable"
    if not cause.shares_key:
        return f"{key}\n{reason}"
    subjects = (json.dumps(subject, ensure_ascii=False) for subject in cause.subjects)
    return "\n".join(f"{key}\n  subject: {subject}\n{reason}" for subject in subjects)
