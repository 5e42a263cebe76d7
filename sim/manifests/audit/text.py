"""Formats an audit for a terminal of 80 columns."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from sim.manifests.audit.audit import Audit, Finding
from sim.manifests.audit.model import Severity
from sim.support.wrapping import wrapped

_SHOWN_PLACES = 3


def audit_text(audit: Audit) -> str:
    lines: list[str] = []
    for rule in dict.fromkeys(finding.rule for finding in audit.findings):
        found = [finding for finding in audit.findings if finding.rule is rule]
        lines += [f"{rule.severity} {rule.name}: {rule.title}", *_listed(found), ""]
    if audit.notes:
        lines += ["notes", *(wrapped(note) for note in audit.notes), ""]
    return "\n".join([*lines, _summary(audit)]) + "\n"


def _listed(findings: Sequence[Finding]) -> Iterator[str]:
    """Each message once, followed by the first places where it was found."""
    for message in dict.fromkeys(finding.message for finding in findings):
        places = [finding for finding in findings if finding.message == message]
        yield wrapped(message)
        for place in places[:_SHOWN_PLACES]:
            yield wrapped(f"{place.file}:{place.line} {place.subject}".rstrip(), " " * 4, " " * 8)
        if len(places) > _SHOWN_PLACES:
            yield f"    and {len(places) - _SHOWN_PLACES} more"


def _summary(audit: Audit) -> str:
    errors, warnings = (_counted(audit.count(severity), severity) for severity in Severity)
    if not audit.objects:
        return f"{errors}; fix these first, then the other rules can be checked"
    passed = len(audit.judged) - len({finding.rule for finding in audit.findings})
    return f"{audit.objects} objects: {errors}, {warnings}; {passed} of {len(audit.judged)} rules passed"


def _counted(number: int, severity: Severity) -> str:
    return f"{number} {severity}" if number == 1 else f"{number} {severity}s"
