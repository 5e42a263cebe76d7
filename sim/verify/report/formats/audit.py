"""An audit in each format."""

from __future__ import annotations

import json
from collections import defaultdict
from collections.abc import Callable, Iterator, Mapping

from sim import acceptance
from sim.manifests.audit.model import Audit
from sim.report.explanation import docs_command
from sim.report.findings_text import FindingsText
from sim.report.groups import grouped
from sim.report.junit import Case, Ending, Suite, write_junit
from sim.report.printable import one_line
from sim.report.sarif import sarif_result, write_sarif
from sim.result import Result, Rule, Severity
from sim.support.wording import counted

_NAMED_RULES = 4


def audit_text(audit: Audit, *, whole: bool = False, columns: int = 80) -> str:
    """With colours. Unless ``whole``, long lists are cut short, and notes are only counted."""
    text = FindingsText(columns, everything=whole)
    groups = grouped([finding for finding in audit.findings if whole or finding.severity is not Severity.NOTE])
    for group in groups:
        text.group(group, group.word)
    text.listing("Unknown", list(_undecided(audit)))
    text.listing("Not checked", [*map(_in_one_line, audit.unavailable), *_not_checked(audit)])
    text.listing("Notes", audit.notes)
    if groups:
        text.add(f"To explain a rule: {docs_command(groups[0].rule.name)}", dim=True)
    text.add(_summary(audit))
    if text.is_shortened or (not whole and audit.count(Severity.NOTE)):
        text.add("--all prints every finding in full.", dim=True)
    return str(text)


def _undecided(audit: Audit) -> Iterator[str]:
    yield from dict.fromkeys(map(_in_one_line, audit.undecided))
    for entry in dict.fromkeys(result.entry for result in audit.undecided if result.entry):
        yield f"or accept it in {acceptance.FILE}: rule {acceptance.NOT_VERIFIED}, subject {json.dumps(entry)}"


def _in_one_line(result: Result) -> str:
    """A result that is no finding may lack a place and a subject."""
    line = ": ".join(filter(None, (str(result.place), result.subject, result.message)))
    return f"{line.removesuffix('.')}. Try: {result.fix}" if result.fix else line


def _not_checked(audit: Audit) -> Iterator[str]:
    undecided = {result.rule for result in audit.undecided}
    names: dict[str, list[str]] = defaultdict(list)
    for rule, why in audit.not_checked.items():
        if rule not in undecided:
            names[why].append(rule.name)
    for why, rules in names.items():
        yield (f"{', '.join(rules) if len(rules) <= _NAMED_RULES else f'{len(rules)} rules'}: {why}")


def _summary(audit: Audit) -> str:
    errors = counted(audit.count(Severity.CRITICAL) + audit.count(Severity.ERROR), Severity.ERROR)
    warnings = counted(audit.count(Severity.WARNING), Severity.WARNING)
    passed = len(audit.judged) - len({finding.rule for finding in (*audit.findings, *audit.accepted)})
    rules = f"{passed} of {len(audit.judged) + len(audit.not_checked)} rules passed"
    rules += f", {len(audit.not_checked)} not checked" if audit.not_checked else ""
    server = f"; API server {audit.server}" if audit.server else ""
    notes = f", {counted(count, 'note')}" if (count := audit.count(Severity.NOTE)) else ""
    notes += f", {len(audit.accepted)} accepted" if audit.accepted else ""
    notes += f", {len(audit.undecided)} unknown" if audit.undecided else ""
    return f"{counted(audit.objects, 'object')}: {errors}, {warnings}{notes}; {rules}{server}"


def _message(finding: Result) -> str:
    """With the next step, where that is not its rule's."""
    return finding.message if finding.fix == finding.rule.fix else f"{finding.message}. Try: {finding.fix}"


def _gaps(audit: Audit) -> Iterator[str]:
    yield from (f"unknown: {line}" for line in _undecided(audit))
    yield from (f"not checked: {_in_one_line(result)}" for result in audit.unavailable)


def _junit(audit: Audit) -> str:
    """A test case for each rule. Warnings and notes are listed, but do not fail."""

    def case(rule: Rule) -> Case:
        own = [each for each in audit.findings if each.rule == rule]
        lines = [one_line(f"{each.place}: {each.subject} {_message(each)}") for each in own]
        if own:
            lines.append(f"Explain: {docs_command(rule.name)}")
        name = f"{rule.name}: {rule.title}"
        text = "\n".join(lines)
        if any(each.severity.is_error for each in own):
            return Case("manifests", name, Ending.FAILURE, lines[0], text)
        if rule in audit.not_checked:
            return Case("manifests", name, Ending.SKIPPED, f"not checked: {audit.not_checked[rule]}")
        return Case("manifests", name, text=text)

    return write_junit("sim audit", [Suite(str(audit.root), list(map(case, (*audit.judged, *audit.not_checked))))])


def _sarif(audit: Audit) -> str:
    results = [sarif_result(each, ": ".join(filter(None, (each.subject, _message(each))))) for each in audit.findings]
    not_checked = [
        {"level": "note", "message": {"text": f"not checked: {why}"}, "associatedRule": {"id": rule.name}}
        for rule, why in audit.not_checked.items()
    ]
    not_checked += ({"level": "note", "message": {"text": line}} for line in _gaps(audit))
    return write_sarif("sim audit", (*audit.judged, *audit.not_checked), results, not_checked)


def _json(found: Audit) -> str:
    findings = [
        {
            "rule": each.rule.name,
            "subject": each.subject,
            "message": _message(each),
            "file": each.place.file,
            "line": each.place.line,
            "severity": each.severity,
            **({"units": each.units} if each.units else {}),
        }
        for each in found.findings
    ]
    document = {
        "schema": 1,
        "objects": found.objects,
        "rules": [rule.name for rule in found.judged],
        "not_checked": {rule.name: why for rule, why in found.not_checked.items()},
        "server": found.server or None,
        "findings": findings,
        "notes": [*found.notes, *_gaps(found)],
    }
    return json.dumps(document, indent=2, ensure_ascii=False)


WRITERS: Mapping[str, Callable[[Audit], str]] = {
    "terminal": audit_text,
    "json": _json,
    "junit": _junit,
    "sarif": _sarif,
}
