"""Checks manifests against every rule, and adds what an API server answers."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterable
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


def audit_set(
    manifests: ManifestSet, base: Path, answers: ServerAnswers | None = None, why_not: str = NOT_ASKED
) -> Audit:
    """Audit one deployment, and name files relative to ``base``. ``why_not`` says why there are no ``answers``."""
    return auditor_of(manifests, base)(answers, why_not)


def auditor_of(
    manifests: ManifestSet, base: Path, inventory: Inventory | None = None
) -> Callable[[ServerAnswers | None, str], Audit]:
    """Runs the rules once, and returns a function that makes the audit: before and after an API server has answered."""
    audited = Audited(manifests, inventory)
    remarks: dict[AuditRule, list[Remark]] = {}
    for rule in RULES:
        # A rule without a check is decided while the manifests are read, or by an API server.
        remarks[rule] = list(dict.fromkeys(rule.check(audited))) if rule.check else []
    return partial(_audit, audited, base, remarks)


def _audit(
    audited: Audited, base: Path, remarks: dict[AuditRule, list[Remark]], answers: ServerAnswers | None, why_not: str
) -> Audit:
    """Turns the rules' remarks, the unread sources and the API server's answers into results."""
    manifests = audited.found
    if answers is not None:
        from sim.manifests.audit.refusals import with_answers  # noqa: PLC0415 - only an API server answers

        remarks = with_answers(remarks, answers, audited)
    of_sources = [_result_of_unread(source, base) for source in (*manifests.unread, *manifests.ignored)]
    unavailable = [result for result in of_sources if result.status is Status.UNKNOWN]
    findings = [result for result in of_sources if result.status is Status.FAIL]
    for rule, rule_remarks in remarks.items():
        findings += [_result_with_place(rule, remark, manifests, base) for remark in rule_remarks]

    # A rule that has a finding is decided, whatever else could not be checked for it.
    failed_rules = {finding.rule for finding in findings}
    unchecked = _unchecked_rules(manifests, answers, why_not)
    not_checked: dict[result.Rule, str] = {rule: why for rule, why in unchecked.items() if rule not in failed_rules}
    undecided_rules = {result.rule for result in unavailable} - failed_rules
    notes = list(manifests.notes)
    if REFUSED in failed_rules:
        notes += _notes_on_further_rejections(manifests, answers, why_not)
    return Audit(
        root=manifests.paths[0],
        base=base,
        kinds=Counter(object_id.kind for object_id in manifests.objects),
        judged=tuple(rule for rule in RULES if rule not in not_checked and rule not in undecided_rules),
        findings=in_order(_distinct(findings)),
        notes=notes,
        not_checked=not_checked,
        server=answers.version if answers else "",
        unavailable=unavailable,
    )


def _notes_on_further_rejections(manifests: ManifestSet, answers: ServerAnswers | None, why_not: str) -> list[str]:
    """Says that the list of rejected objects may be incomplete, if an API server has not seen all objects."""
    if answers is None and manifests.read:
        return [f"an API server may reject more: {why_not}"]
    if answers is not None and answers.unchecked:
        return [answers.gaps]
    return []


def _unchecked_rules(manifests: ManifestSet, answers: ServerAnswers | None, why_not: str) -> dict[AuditRule, str]:
    """The rules that could not be checked in full, each with the reason."""
    if not manifests.read:
        return dict.fromkeys(RULES, "no object could be read")
    if answers is None:
        return {REFUSED: why_not, SERVER_WARNING: why_not}
    if answers.unchecked:
        return {REFUSED: answers.gaps}
    return {}


def _result_of_unread(unread: Unread, base: Path) -> Result:
    """A failure for a source that is at fault, and an UNKNOWN for one that sim could not read or had to guess."""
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


def _result_with_place(rule: AuditRule, remark: Remark, manifests: ManifestSet, base: Path) -> Result:
    return rule.failed(
        remark.subject,
        remark.message,
        place=manifests.manifests[remark.subject].place(base, remark.path),
        severity=_severity(rule, remark),
        facts=remark.facts,
        fix=remark.fix or rule.fix,
    )


def _severity(rule: AuditRule, remark: Remark) -> Severity:
    """The rule's severity, raised for what surely breaks, and lowered for what is doubtful or expected."""
    if remark.breaks:
        return Severity.ERROR
    severity = Severity.WARNING if remark.doubtful else rule.severity
    if remark.expected and not severity.is_error:
        return Severity.NOTE
    return severity


def rank_of(rule: result.Rule) -> int:
    """The rule's position in the audit's table. The other rules of step 1 come after all of those."""
    return _RANKS.get(rule.name, len(_RANKS))


def in_order(findings: Iterable[Result]) -> list[Result]:
    """Sorts the findings, errors first."""
    return sorted(findings, key=lambda finding: (finding.severity.rank, rank_of(finding.rule), finding.place))


def _distinct(findings: Iterable[Result]) -> Iterable[Result]:
    return {(*finding.key, finding.facts, finding.place): finding for finding in findings}.values()
