"""A report as Markdown, short enough for a comment on a pull request."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence

from sim.report.explanation import docs_command
from sim.report.groups import Alike, Group, alike, grouped, short_name, whose
from sim.report.labels import LABELS, SYMBOLS
from sim.report.printable import one_line
from sim.support.wording import some
from sim.verify.report.causes import Cause, causes_of, own_fixes, summary_of
from sim.verify.report.differences import split_findings, what_differs
from sim.verify.report.fixes import Fix
from sim.verify.report.model import Report
from sim.verify.report.summary import step_lines, verdict_sentence
from sim.verify.report.words import fix_details, replacement_rows, single_points

MOST_CHARACTERS = 60_000
"""GitHub refuses a comment of more than 65,536."""
_ROWS, _UNITS = 5, 30
_EVIDENCE_LINES = 3
_LONGEST_TEXT = 400
_SPECIAL = re.compile(r"([\\`*_\[\]<>|~&$#!])")


def render_markdown(report: Report) -> str:
    text = ""
    for block in _blocks(report):
        if len(text) + len(block) > MOST_CHARACTERS:
            return f"{text}The rest is in the HTML report.\n"
        text += f"{block}\n\n"
    return text.rstrip() + "\n"


def _blocks(report: Report) -> Iterator[str]:
    yield f"## {SYMBOLS[report.status.lower()]} sim verify: {report.status}"
    yield f"{_text(verdict_sentence(report))}  \n{', '.join(map(_code, report.paths))}: {_text(report.scope)}"
    yield from [_text(report.on_carried)] * bool(report.since)
    yield from _causes_and_fixes(report)
    steps = [(f"{each.step.number} {each.step.question}", LABELS[each.word], each.text) for each in step_lines(report)]
    yield "### Steps"
    yield _table(("Step", "Outcome", "Results"), steps)
    if len(report.units) > 1:
        yield "\n".join(f"- {_text(str(each))}" for each in report.units[:_UNITS])
        yield from [_text(report.on_units)] * bool(report.on_units)
    if names := single_points(report):
        yield f"Single points of failure: {_text(some(names, 12))}"
    if differences := split_findings(report.failures)[1]:
        yield "### Differences from the topology"
        rows = [
            (_text(what_differs(each.first)), _where(each), _text(each.first.documented), _text(each.first.found))
            for each in differences
        ]
        yield _table(("What", "Where", "Documented", "Found"), rows)
    for title, results in (
        ("Unknown", report.undecided),
        ("Better", report.against.changes.better if report.against else ()),
        ("Accepted", () if report.against else report.accepted),
        ("Not checked", () if report.against else report.beyond),
    ):
        if results:
            yield f"### {title}"
            yield "\n".join(_brief(group) for group in grouped(results))
    if report.replacements:
        yield "### Replaced"
        rows_replaced = [tuple(map(_text, row)) for row in replacement_rows(report)]
        yield _table(("In the manifests", "Ran instead", "Why"), rows_replaced)
    if report.notes:
        yield "\n".join(f"- Note: {_text(note)}" for note in report.notes)


def _causes_and_fixes(report: Report) -> Iterator[str]:
    if causes := causes_of(report):
        yield "### Worse" if report.against else "### What to change"
        yield from (_cause(each) for each in causes if not each.is_hygiene)
    if hygiene := [each for each in causes if each.is_hygiene]:
        yield "**Hygiene warnings**"
        yield "\n".join(f"- {_text(each.title)}{_at(each)} ({_key_and_docs(each)})" for each in hygiene)
    if report.fixes:
        yield "### Fixes"
        yield from map(_fix, report.fixes)


def _cause(cause: Cause) -> str:
    about = f"{_code(cause.key)}, about {whose(*cause.results)}"
    lines = [f"**{LABELS[cause.severity]}: {_text(cause.title)}**{_at(cause)} ({about})", ""]
    for each in cause.consequences:
        how = "Measured" if each.first.was_measured else "Found"
        lines.append(f"- {how} ({_code(each.first.rule.name)}): {_text(summary_of(each))}")
        lines += (f"  - {_code(line)}" for line in each.first.evidence[:_EVIDENCE_LINES])
    if len(cause.subjects) > 1:
        lines.append(f"- Concerns {_text(some(list(dict.fromkeys(map(short_name, cause.subjects))), 12))}")
    fixes = filter(None, (cause.fix, *own_fixes(cause)[:_ROWS]))
    repeat = [f"\nRepeat: {_code(cause.repeat)}"] * bool(cause.repeat)
    explain = f"\nExplain: {_code(docs_command(cause.rule))}"
    return "\n".join([*lines, *(f"\nFix: {_text(each)}" for each in fixes), *repeat, explain])


def _key_and_docs(cause: Cause) -> str:
    return f"{_code(cause.key)}; {_code(docs_command(cause.rule))}"


def _at(cause: Cause) -> str:
    more = len(cause.places) - 1
    return f" at {_code(str(cause.places[0]))}{f' and {more} more' * bool(more)}" if cause.places else ""


def _fix(fix: Fix) -> str:
    details = (f"- {label}: {_text(text)}" for label, text in fix_details(fix))
    return "\n".join([f"**{fix.state.upper()}: {_text(fix.title)}**", "", *details]).rstrip()


def _brief(group: Group) -> str:
    rows = alike(group.results, lambda each: each.accepted or each.message)
    told = [f"  - {_told(row, row.first.accepted or row.first.message)}" for row in rows[:_ROWS]]
    more = [f"  - and {len(rows) - _ROWS} more"] * (len(rows) > _ROWS)
    return "\n".join([f"- {_text(group.title)} ({_code(docs_command(group.rule.name))})", *told, *more])


def _told(row: Alike, text: str) -> str:
    return ": ".join(filter(None, (_where(row), _text(text))))


def _where(row: Alike) -> str:
    place = f" ({_code(str(row.first.place))}{' and others' * (len(row.results) > 1)})" if row.first.place.file else ""
    return f"{_text(row.subjects)}{place}".strip()


def _table(head: Sequence[str], rows: Sequence[Sequence[str]]) -> str:
    return "\n".join(f"| {' | '.join(row)} |" for row in (head, ["---"] * len(head), *rows))


def _text(text: str) -> str:
    """Stays text: no markup, no link, and no mention that would notify somebody."""
    escaped = _SPECIAL.sub(r"\\\1", one_line(text)[:_LONGEST_TEXT])
    return escaped.replace("@", "@&#8203;").replace("://", ":&#8203;//")


def _code(text: str) -> str:
    return "`{}`".format(one_line(text)[:_LONGEST_TEXT].replace("`", "'").replace("|", "¦"))
