"""Formats an audit for a terminal of 80 columns."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence

from sim.manifests.audit.model import Audit, Finding, Rule, Severity
from sim.support.wrapping import wrapped

_SHOWN_PLACES = 3
_SHOWN_MESSAGES = 6
_NAMED_RULES = 4


def audit_text(audit: Audit, *, whole: bool = False) -> str:
    """Unless ``whole``, long lists are cut short."""
    groups: dict[tuple[Rule, Severity], list[Finding]] = defaultdict(list)
    for finding in audit.findings:
        groups[finding.rule, finding.rule.severity].append(finding)
    lines: list[str] = []
    for (rule, severity), found in groups.items():
        lines += [wrapped(f"{severity} {rule.name}: {rule.title}", ""), *_listed(found, whole=whole)]
        lines += [wrapped(f"Mend: {rule.mend}"), ""]
    if audit.notes:
        lines += ["notes", *(wrapped(note) for note in audit.notes), ""]
    if audit.not_checked:
        lines += ["not checked", *_not_checked(audit), ""]
    return "\n".join([*lines, wrapped(_summary(audit), "", "")]) + "\n"


def _listed(findings: Sequence[Finding], *, whole: bool) -> Iterator[str]:
    """Each message once, followed by the first places where it was found."""
    by_message: dict[str, list[Finding]] = defaultdict(list)
    for finding in findings:
        by_message[finding.message].append(finding)
    shown = list(by_message.items())[: None if whole else _SHOWN_MESSAGES]
    for message, places in shown:
        yield wrapped(message)
        for place in places[: None if whole else _SHOWN_PLACES]:
            yield wrapped(f"{place.file}:{place.line} {place.subject}".rstrip(), " " * 4, " " * 8)
        if len(places) > _SHOWN_PLACES and not whole:
            yield f"    and {len(places) - _SHOWN_PLACES} more"
    if len(shown) < len(by_message):
        yield f"  and {len(findings) - sum(len(places) for _, places in shown)} more of this rule; --all lists them"


def _not_checked(audit: Audit) -> Iterator[str]:
    names: dict[str, list[str]] = defaultdict(list)
    for rule, why in audit.not_checked.items():
        names[why].append(rule.name)
    for why, rules in names.items():
        yield wrapped(f"{', '.join(rules) if len(rules) <= _NAMED_RULES else f'{len(rules)} rules'}: {why}")


def _summary(audit: Audit) -> str:
    errors, warnings = (_counted(audit.count(severity), severity) for severity in Severity)
    passed = len(audit.judged) - len({finding.rule for finding in audit.findings})
    rules = f"{passed} of {len(audit.judged) + len(audit.not_checked)} rules passed"
    rules += f", {len(audit.not_checked)} not checked" if audit.not_checked else ""
    server = f"; API server {audit.server}" if audit.server else ""
    return f"{_counted(audit.objects, 'object')}: {errors}, {warnings}; {rules}{server}"


def _counted(number: int, noun: str) -> str:
    return f"{number} {noun}" if number == 1 else f"{number} {noun}s"
