"""Checks manifests against every rule, and adds what an API server answers."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterable, Iterator
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING

from sim import result
from sim.facts import Facts
from sim.manifests.audit.audited import Audited
from sim.manifests.audit.model import Audit, AuditRule, Remark, Severity
from sim.manifests.audit.rules.reading import REFUSED, RULE_OF_CAUSE, SERVER_WARNING
from sim.manifests.audit.rules.table import RULES
from sim.manifests.discover.inventory import Inventory
from sim.manifests.read.manifest_set import ManifestSet, Unread, UnreadCause
from sim.result import Details, Origin, Place, Result
from sim.verdict import Status

if TYPE_CHECKING:
    from sim.manifests.audit.answers import ServerAnswers


__all__ = ["REFUSED", "RULES", "Audit", "audit_set", "auditor_of", "in_order", "rank_of"]

NOT_ASKED = "no API server was asked"
_RANKS = {rule.name: rank for rank, rule in enumerate(RULES)}


def audit_set(found: ManifestSet, base: Path, answers: ServerAnswers | None = None, why_not: str = NOT_ASKED) -> Audit:
    """Audit one deployment, and name files relative to ``base``. ``why_not`` says why there are no ``answers``."""
    return auditor_of(found, base)(answers, why_not)


def auditor_of(
    found: ManifestSet, base: Path, inventory: Inventory | None = None
) -> Callable[[ServerAnswers | None, str], Audit]:
    """Returns ``audit_set`` for before and after an API server has answered. The rules run only once."""
    audited = Audited(found, inventory)
    remarks = {rule: list(dict.fromkeys(rule.check(audited))) if rule.check else [] for rule in RULES}
    return partial(_audit, audited, base, remarks)


def _audit(
    audited: Audited, base: Path, remarks: dict[AuditRule, list[Remark]], answers: ServerAnswers | None, why_not: str
) -> Audit:
    found = audited.found
    if answers is not None:
        from sim.manifests.audit.refusals import with_answers  # noqa: PLC0415 - only an API server answers

        remarks = with_answers(remarks, answers, audited)
    unread = [_unread(source, base) for source in (*found.unread, *found.ignored)]
    findings = [result for result in unread if result.status is Status.FAIL]
    findings += (_result_with_place(rule, remark, found, base) for rule, made in remarks.items() for remark in made)
    failed = {finding.rule for finding in findings}
    not_checked: dict[result.Rule, str] = {
        rule: why for rule, why in _not_checked(found, answers, why_not) if rule not in failed
    }
    notes = list(found.notes)
    if answers is None and REFUSED in failed and found.read:
        notes.append(f"an API server may reject more: {why_not}")
    if answers is not None and answers.unchecked and REFUSED in failed:
        notes.append(answers.gaps)
    undecided = {result.rule for result in unread if result.status is Status.UNKNOWN} - failed
    return Audit(
        root=found.paths[0],
        base=base,
        kinds=Counter(known.kind for known in found.objects),
        judged=tuple(rule for rule in RULES if rule not in not_checked and rule not in undecided),
        findings=in_order(_distinct(findings)),
        notes=notes,
        not_checked=not_checked,
        server=answers.version if answers else "",
        unavailable=[result for result in unread if result.status is Status.UNKNOWN],
    )


def _not_checked(found: ManifestSet, answers: ServerAnswers | None, why_not: str) -> Iterator[tuple[AuditRule, str]]:
    if not found.read:
        yield from ((rule, "no object could be read") for rule in RULES)
    elif answers is None:
        yield from ((rule, why_not) for rule in (REFUSED, SERVER_WARNING))
    elif answers.unchecked:
        yield REFUSED, answers.gaps


def _unread(unread: Unread, base: Path) -> Result:
    rule = RULE_OF_CAUSE[unread.cause]
    place = Place(unread.location.relative_to(base), unread.location.line)
    message = unread.message.removesuffix(".") if unread.next_step else unread.message
    facts = Facts(quotes=(message,))
    details: Details = {"place": place, "facts": facts, "fix": unread.next_step or rule.fix}
    if unread.hides_objects:
        details["entry"] = unread.entry_name(base)
    if unread.cause is UnreadCause.UNAVAILABLE:
        details |= {"fix": unread.next_step, "origin": Origin.SIM, "not_checked": unread.not_checked}
        return rule.unknown("", message, **details)
    if unread.cause in {UnreadCause.GUESSED, UnreadCause.NAMESPACE_UNKNOWN}:
        return rule.unknown("", message, **details | {"origin": Origin.SIM_SETTING})
    return rule.failed("", message, **details | {"severity": Severity.WARNING if unread.doubtful else rule.severity})


def _result_with_place(rule: AuditRule, remark: Remark, found: ManifestSet, base: Path) -> Result:
    location = found.locate(remark.subject, *remark.path)
    return rule.failed(
        remark.subject,
        remark.message,
        place=Place(location.relative_to(base), location.line),
        severity=_severity(rule, remark),
        facts=remark.facts,
        fix=remark.fix or rule.fix,
    )


def _severity(rule: AuditRule, remark: Remark) -> Severity:
    if remark.breaks:
        return Severity.ERROR
    severity = Severity.WARNING if remark.doubtful else rule.severity
    return Severity.NOTE if remark.expected and not severity.is_error else severity


def rank_of(rule: result.Rule) -> int:
    """Its place in the table. The other rules of step 1 follow."""
    return _RANKS.get(rule.name, len(_RANKS))


def in_order(findings: Iterable[Result]) -> list[Result]:
    """Sorts the findings, errors first."""
    return sorted(findings, key=lambda finding: (finding.severity.rank, rank_of(finding.rule), finding.place))


def _distinct(findings: Iterable[Result]) -> Iterable[Result]:
    return {(*finding.key, finding.facts, finding.place): finding for finding in findings}.values()
