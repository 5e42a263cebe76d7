"""A report as Markdown, short enough for a comment on a pull request."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from sim.report.explanation import docs_command
from sim.report.groups import Alike, ResultGroup, alike, grouped, short_name, whose
from sim.report.labels import LABELS, SYMBOLS
from sim.report.printable import markdown_text, one_line
from sim.result import Result
from sim.support.wording import some
from sim.verify.report.causes import Cause, advice_of, causes_of, expected_causes, summary_of
from sim.verify.report.differences import difference_rows, what_differs
from sim.verify.report.fixes import Fix
from sim.verify.report.gaps import Gap, gaps_of
from sim.verify.report.model import Report
from sim.verify.report.summary import journey_advice, step_lines, verdict_sentence
from sim.verify.report.words import chief_evidence, fix_details, replacement_rows, single_points

MAX_CHARACTERS = 60_000
"""GitHub refuses a comment of more than 65,536."""
_MAX_ROWS = 5
_MAX_UNITS = 30
_EVIDENCE_LINES = 3
_MAX_TEXT_LENGTH = 400


def render_markdown(report: Report) -> str:
    text = ""
    for block in _blocks(report):
        if len(text) + len(block) > MAX_CHARACTERS:
            return f"{text}The rest is in the HTML report.\n"
        text += f"{block}\n\n"
    return text.rstrip() + "\n"


def _blocks(report: Report) -> Iterator[str]:
    """The headings, paragraphs, lists and tables, the most important first."""
    yield from _verdict(report)
    yield from _causes(report)
    if report.fixes:
        yield "### Fixes"
        yield from map(_fix, report.fixes)
    yield from _steps(report)
    yield from _applications(report)
    yield from _differences(report)
    yield from _section("Better", report.better)
    if not report.against:
        yield from _section("Accepted", report.accepted)
        yield from _section("Not checked", report.unchecked_results)
    if expected := expected_causes(report):
        yield "### Expected"
        yield "\n".join(map(_in_one_line, expected))
    if report.replacements:
        yield "### Replaced"
        rows = [tuple(map(_text, row)) for row in replacement_rows(report)]
        yield _table(("In the manifests", "Ran instead", "Why"), rows)
    if report.supplied:
        yield "### Supplied"
        yield _table(
            ("From outside", "What sim supplied"), [(_text(row.title), _text(row.text)) for row in report.supplied]
        )
    if report.notes:
        yield "\n".join(f"- Note: {_text(note)}" for note in report.notes)


def _verdict(report: Report) -> Iterator[str]:
    yield f"## {SYMBOLS[report.status.lower()]} sim verify: {report.status}"
    yield f"{_text(verdict_sentence(report))}  \n{', '.join(map(_code, report.paths))}: {_text(report.scope)}"
    if report.since:
        yield _text(report.carried_note)
    if advice := journey_advice(report):
        yield f"Next: {advice}."


def _causes(report: Report) -> Iterator[str]:
    """The causes, with the gaps between the errors and the warnings."""
    causes = causes_of(report)
    gaps = gaps_of(report)
    leading = [cause for cause in causes if cause.severity.is_error or not gaps]
    if leading:
        yield "### Worse" if report.against else "### What to change"
        yield from (_cause(cause) for cause in leading if not cause.is_hygiene)
    if gaps:
        yield "### Not tested"
        yield from map(_gap, gaps)
    if warnings := causes[len(leading) :]:
        yield "### Worse: warnings" if report.against else "### Warnings"
        yield from (_cause(cause) for cause in warnings if not cause.is_hygiene)
    if hygiene := [cause for cause in causes if cause.is_hygiene]:
        yield "**Hygiene warnings**"
        yield "\n".join(map(_in_one_line, hygiene))


def _cause(cause: Cause) -> str:
    about = f"{_code(cause.key)}, about {whose(*cause.results)}"
    lines = [f"**{LABELS[cause.severity]}: {_text(cause.title)}**{_describe_places(cause)} ({about})", ""]
    for consequence in cause.consequences:
        first = consequence.first
        how = "Measured" if first.was_measured else "Found"
        lines.append(f"- {how} ({_code(first.rule.name)}): {_text(summary_of(consequence))}")
        lines += _evidence(first)
    if len(cause.subjects) > 1:
        names = list(dict.fromkeys(map(short_name, cause.subjects)))
        lines.append(f"- Concerns {_text(some(names, 12))}")
    fixes = advice_of(cause)[: _MAX_ROWS + 1]
    lines += [f"\nFix: {_text(fix)}" for fix in fixes if fix]
    if cause.repeat:
        lines.append(f"\nRepeat: {_code(cause.repeat)}")
    lines.append(f"\nExplain: {_code(docs_command(cause.rule))}")
    return "\n".join(lines)


def _gap(gap: Gap) -> str:
    rows = gap.group.rows
    lines = [f"**{LABELS[gap.word]}: {_text(gap.title)}** ({_code(docs_command(gap.group.rule.name))})", ""]
    for row in rows[:_MAX_ROWS]:
        lines.append("- " + ": ".join(filter(None, (_where(row), _text(row.first.message)))))
        lines += _evidence(row.first)
    if len(rows) > _MAX_ROWS:
        lines.append(f"- and {len(rows) - _MAX_ROWS} more")
    fixes = dict.fromkeys(row.first.fix for row in rows[:_MAX_ROWS])
    return "\n".join([*lines, *(f"\nTry: {_text(fix)}" for fix in fixes if fix)])


def _evidence(result: Result) -> list[str]:
    return [f"  - {_code(line)}" for line in chief_evidence(result, _EVIDENCE_LINES)]


def _in_one_line(cause: Cause) -> str:
    return f"- {_text(cause.title)}{_describe_places(cause)} ({_code(cause.key)}; {_code(docs_command(cause.rule))})"


def _describe_places(cause: Cause) -> str:
    if not cause.places:
        return ""
    first, *others = cause.places
    text = f" at {_code(str(first))}"
    return f"{text} and {len(others)} more" if others else text


def _fix(fix: Fix) -> str:
    details = (f"- {label}: {_text(text)}" for label, text in fix_details(fix))
    return "\n".join([f"**{fix.state.upper()}: {_text(fix.title)}**", "", *details]).rstrip()


def _steps(report: Report) -> Iterator[str]:
    """The table of steps, the units that they ran on, and the single points of failure."""
    rows = [(f"{line.step.number} {line.step.question}", LABELS[line.word], line.text) for line in step_lines(report)]
    yield "### Steps"
    yield _table(("Step", "Outcome", "Results"), rows)
    if len(report.units) > 1 or report.deployments_draft:
        yield "\n".join(f"- {_text(str(unit))}" for unit in report.units[:_MAX_UNITS])
    yield from map(_text, filter(None, (report.survey, report.units_note)))
    if names := single_points(report):
        yield f"Single points of failure: {_text(some(names, 12))}"


def _applications(report: Report) -> Iterator[str]:
    rows = [
        (_text(application.subject), _text(application.seen), _text(", ".join(application.not_requested)))
        for application in report.applications
    ]
    if rows:
        yield "### Applications"
        yield _table(("Application", "The verdict rests on", "No request to"), rows)


def _differences(report: Report) -> Iterator[str]:
    rows = [
        (_text(what_differs(row.first)), _where(row), _text(row.first.documented), _text(row.first.found))
        for row in difference_rows(report.failures)
    ]
    if rows:
        yield "### Differences from the topology"
        yield _table(("What", "Where", "Documented", "Found"), rows)


def _section(title: str, results: Sequence[Result]) -> Iterator[str]:
    """A heading and the results by rule; nothing if there are none."""
    if results:
        yield f"### {title}"
        yield "\n".join(_group(group) for group in grouped(results))


def _group(group: ResultGroup) -> str:
    rows = alike(group.results, _reason_or_message)
    lines = [f"- {_text(group.title)} ({_code(docs_command(group.rule.name))})"]
    for row in rows[:_MAX_ROWS]:
        parts = (_where(row), _text(_reason_or_message(row.first)))
        lines.append("  - " + ": ".join(part for part in parts if part))
    if len(rows) > _MAX_ROWS:
        lines.append(f"  - and {len(rows) - _MAX_ROWS} more")
    return "\n".join(lines)


def _reason_or_message(result: Result) -> str:
    """Why it is accepted, or else its message."""
    return result.accepted or result.message


def _where(row: Alike) -> str:
    """The row's subjects, and its first file and line."""
    text = _text(row.subjects)
    if row.first.place.file:
        others = " and others" if len(row.results) > 1 else ""
        text += f" ({_code(str(row.first.place))}{others})"
    return text.strip()


def _table(head: Sequence[str], rows: Sequence[Sequence[str]]) -> str:
    return "\n".join(f"| {' | '.join(row)} |" for row in (head, ["---"] * len(head), *rows))


def _text(text: str) -> str:
    return markdown_text(one_line(text)[:_MAX_TEXT_LENGTH])


def _code(text: str) -> str:
    return "`{}`".format(one_line(text)[:_MAX_TEXT_LENGTH].replace("`", "'").replace("|", "¦"))
