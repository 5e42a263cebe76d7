"""Checks manifests against every rule, and adds what an API server answers."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path

from sim import result
from sim.errors import BadInput
from sim.facts import Facts
from sim.manifests.audit.answers import ServerAnswers
from sim.manifests.audit.audited import Audited
from sim.manifests.audit.model import Audit, Remark, Rule, Severity
from sim.manifests.audit.refusals import with_answers
from sim.manifests.audit.rules.reading import REFUSED, RULE_OF_CAUSE, SERVER_WARNING
from sim.manifests.audit.rules.table import RULES
from sim.manifests.read.charts import ChartOptions
from sim.manifests.read.manifest_set import Cause, ManifestSet, Unread
from sim.manifests.units.finding import Unit, find_units
from sim.manifests.units.guesses import Guessed, survey_of, without_guessed_errors
from sim.manifests.units.results import across
from sim.result import Details, Origin, Place, Result
from sim.verdict import Status

__all__ = ["REFUSED", "RULES", "Audit", "audit_manifests", "audit_set", "audit_units", "auditor_of", "with_findings"]

NOT_ASKED = "no API server was asked"
_RANKS = {rule.name: rank for rank, rule in enumerate(RULES)}


def audit_manifests(root: Path, base: Path) -> Audit:
    """Audit one path without an API server. Raises BadInput as ``audit_units`` does."""
    return audit_units(find_units([root], ChartOptions(), "", base))


def audit_units(
    units: Sequence[Unit], ask: Callable[[ManifestSet], ServerAnswers] | None = None, why_not: str = NOT_ASKED
) -> Audit:
    """Like ``audit_set``, for each on its own. Raises BadInput if there is nothing to audit."""
    sets = [unit.manifests for unit in units]
    base = units[0].base
    if not any(manifests.read or manifests.unread for manifests in sets):
        raise BadInput(
            f"{', '.join(map(str, sets[0].paths))}: no Kubernetes objects.",
            evidence="; ".join(sets[0].notes),
            next_step="name a folder of manifests",
        )
    audits = [
        audit_set(manifests, base, ask(manifests) if ask and manifests.read else None, why_not) for manifests in sets
    ]
    results = across([(unit, (*audit.findings, *audit.unavailable)) for unit, audit in zip(units, audits, strict=True)])
    results = without_guessed_errors(results, {unit.name: Guessed.of(unit) for unit in units})
    findings = _in_order(result for result in results if result.status is Status.FAIL)
    failed = {finding.rule for finding in findings}
    read = [audit for audit in audits if audit.objects] or audits
    not_checked = {rule: why for audit in read for rule, why in audit.not_checked.items() if rule not in failed}
    undecided = (result.rule for result in results if result.status is Status.UNKNOWN and result.rule.can_fail)
    not_checked |= {rule: "its errors rest on a guess" for rule in undecided if rule not in failed}
    notes = [survey_of([unit.name for unit in units], results)] if units[0].is_found else []
    object_ids = {object_id for manifests in sets for object_id in manifests.objects}
    return replace(
        audits[0],
        kinds=Counter(object_id.kind for object_id in object_ids),
        judged=tuple(rule for rule in RULES if rule not in not_checked),
        findings=findings,
        notes=tuple(dict.fromkeys((*notes, *(note for audit in audits for note in audit.notes)))),
        not_checked=not_checked,
        server=next(filter(None, (audit.server for audit in audits)), ""),
        unavailable=[result for result in results if result.status is Status.UNKNOWN],
    )


def audit_set(found: ManifestSet, base: Path, answers: ServerAnswers | None = None, why_not: str = NOT_ASKED) -> Audit:
    """Audit one deployment, and name files relative to ``base``. ``why_not`` says why there are no ``answers``."""
    return auditor_of(found, base)(answers, why_not)


def auditor_of(found: ManifestSet, base: Path) -> Callable[[ServerAnswers | None, str], Audit]:
    """Returns ``audit_set`` for before and after an API server has answered. The rules run only once."""
    audited = Audited(found)
    remarks = {rule: list(dict.fromkeys(rule.check(audited))) if rule.check else [] for rule in RULES}
    return partial(_audit, audited, base, remarks)


def _audit(
    audited: Audited, base: Path, remarks: dict[Rule, list[Remark]], answers: ServerAnswers | None, why_not: str
) -> Audit:
    found = audited.found
    if answers is not None:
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
        findings=_in_order(findings),
        notes=notes,
        not_checked=not_checked,
        server=answers.version if answers else "",
        unavailable=[result for result in unread if result.status is Status.UNKNOWN],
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
    rule = RULE_OF_CAUSE[unread.cause]
    place = Place(unread.location.relative_to(base), unread.location.line)
    message = unread.message.removesuffix(".") if unread.next_step else unread.message
    facts = Facts(quotes=(message,))
    details: Details = {"place": place, "facts": facts, "mend": unread.next_step or rule.mend}
    if unread.hides_objects:
        details["entry"] = unread.entry_name(base)
    if unread.cause is Cause.UNAVAILABLE:
        details |= {"mend": unread.next_step, "origin": Origin.SIM, "not_checked": unread.not_checked}
        return rule.unknown("", message, **details)
    if unread.cause in {Cause.GUESSED, Cause.NAMESPACE_UNKNOWN}:
        return rule.unknown("", message, **details | {"origin": Origin.SIM_SETTING})
    return rule.failed("", message, **details | {"severity": Severity.WARNING if unread.doubtful else rule.severity})


def _result_with_place(rule: Rule, remark: Remark, found: ManifestSet, base: Path) -> Result:
    location = found.locate(remark.subject, *remark.path)
    return rule.failed(
        remark.subject,
        remark.message,
        place=Place(location.relative_to(base), location.line),
        severity=_severity(rule, remark),
        facts=remark.facts,
        mend=remark.fix or rule.mend,
    )


def _severity(rule: Rule, remark: Remark) -> Severity:
    if remark.breaks:
        return Severity.ERROR
    severity = Severity.WARNING if remark.doubtful else rule.severity
    return Severity.NOTE if remark.expected and not severity.is_error else severity


def _in_order(findings: Iterable[Result]) -> list[Result]:
    """Sorts the findings: each once, and errors first."""
    distinct = {(*finding.key, finding.facts, finding.place, finding.units): finding for finding in findings}
    return sorted(
        distinct.values(),
        key=lambda finding: (finding.severity.rank, _RANKS[finding.rule.name], finding.place.file, finding.place.line),
    )
