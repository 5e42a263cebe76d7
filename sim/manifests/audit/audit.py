"""Checks manifests against every rule, and adds what an API server answers."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import replace
from pathlib import Path

from sim import result
from sim.errors import BadInput
from sim.manifests.audit.answers import ServerAnswers
from sim.manifests.audit.audited import Audited
from sim.manifests.audit.model import Audit, Remark, Rule, Severity
from sim.manifests.audit.refusals import with_answers
from sim.manifests.audit.rules.reading import REFUSED, RULE_OF_CAUSE, SERVER_WARNING
from sim.manifests.audit.rules.table import RULES
from sim.manifests.read.manifest_set import ManifestSet, Unread
from sim.manifests.read.paths import read_paths
from sim.manifests.read.variants import variants
from sim.result import Place, Result

__all__ = ["REFUSED", "RULES", "Audit", "audit_manifests", "audit_set", "audit_variants", "with_findings"]

NOT_ASKED = "no API server was asked"
_RANKS = {rule.name: rank for rank, rule in enumerate(RULES)}


def audit_manifests(root: Path, base: Path) -> Audit:
    """Audit one path without an API server. Raises BadInput as ``audit_variants`` does."""
    return audit_variants(read_paths([root]), base)


def audit_variants(
    found: ManifestSet, base: Path, ask: Callable[[ManifestSet], ServerAnswers] | None = None, why_not: str = NOT_ASKED
) -> Audit:
    """Like ``audit_set``, but overlays and charts in a folder that exclude each other are audited one by one.

    Raises BadInput if there is nothing to audit, or if plain folders exclude each other.
    """
    if not found.read and not found.unread:
        raise BadInput(
            f"{', '.join(map(str, found.paths))}: no Kubernetes objects.",
            evidence="; ".join(found.notes),
            next_step="name a folder of manifests",
        )
    audits = [audit_set(each, base, ask(each) if ask and each.read else None, why_not) for each in variants(found)]
    findings = _in_order(finding for each in audits for finding in each.findings)
    failed = {finding.rule for finding in findings}
    not_checked = {rule: why for each in audits for rule, why in each.not_checked.items() if rule not in failed}
    return replace(
        audits[0],
        kinds=Counter(known.kind for known in found.objects),
        judged=tuple(rule for rule in RULES if rule not in not_checked),
        findings=findings,
        notes=tuple(dict.fromkeys(note for each in audits for note in each.notes)),
        not_checked=not_checked,
    )


def audit_set(found: ManifestSet, base: Path, answers: ServerAnswers | None = None, why_not: str = NOT_ASKED) -> Audit:
    """Audit one deployment, and name files relative to ``base``. ``why_not`` says why there are no ``answers``."""
    audited = Audited(found)
    remarks = {rule: list(dict.fromkeys(rule.check(audited))) if rule.check else [] for rule in RULES}
    if answers is not None:
        remarks = with_answers(remarks, answers, audited)
    findings = [_unread(each, base) for each in (*found.unread, *found.ignored)]
    findings += (_located(rule, remark, found, base) for rule, made in remarks.items() for remark in made)
    failed = {finding.rule for finding in findings}
    not_checked: dict[result.Rule, str] = {
        rule: why for rule, why in _not_checked(found, answers, why_not) if rule not in failed
    }
    notes = list(found.notes)
    if answers is None and REFUSED in failed and found.read:
        notes.append(f"an API server may refuse more: {why_not}")
    if answers is not None and answers.unchecked and REFUSED in failed:
        notes.append(answers.gaps)
    if found.failures and found.read:
        notes.append("the other rules saw only what could be read: what they call missing may be in the rest")
    return Audit(
        found.paths[0],
        base,
        Counter(known.kind for known in found.objects),
        tuple(rule for rule in RULES if rule not in not_checked),
        _in_order(findings),
        notes,
        not_checked,
        answers.version if answers else "",
    )


def with_findings(audit: Audit, more: Sequence[Result]) -> Audit:
    return replace(audit, findings=_in_order([*audit.findings, *more]))


def _not_checked(found: ManifestSet, answers: ServerAnswers | None, why_not: str) -> Iterator[tuple[Rule, str]]:
    if not found.read:
        yield from ((rule, "no object could be read") for rule in RULES)
    elif answers is None:
        yield from ((rule, why_not) for rule in (REFUSED, SERVER_WARNING))
    elif answers.unchecked:
        yield REFUSED, answers.gaps


def _unread(unread: Unread, base: Path) -> Result:
    rule, place = RULE_OF_CAUSE[unread.cause], Place(unread.location.relative_to(base), unread.location.line)
    message = unread.message.removesuffix(".") if unread.next_step else unread.message
    return rule.failed("", message, place=place, mend=unread.next_step or rule.mend)


def _located(rule: Rule, remark: Remark, found: ManifestSet, base: Path) -> Result:
    location = found.locate(remark.subject, *remark.path)
    place, severity = (
        Place(location.relative_to(base), location.line),
        Severity.WARNING if remark.doubtful else rule.severity,
    )
    return rule.failed(remark.subject, remark.message, place=place, severity=severity)


def _in_order(findings: Iterable[Result]) -> list[Result]:
    """Each once, and errors first."""
    distinct = {(*each.key, each.message, each.mend, each.place): each for each in findings}
    return sorted(
        distinct.values(),
        key=lambda each: (each.severity.rank, _RANKS[each.rule.name], each.place.file, each.place.line),
    )
