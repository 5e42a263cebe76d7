"""Groups the failures of a report by their cause, the thing that the user edits, and ranks the causes."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, replace

from sim.report.groups import Alike, alike, precedence, short_name
from sim.result import Place, Result, Rule, Severity, Step
from sim.servers.stores import STORES
from sim.support.wording import some
from sim.verdict import Status
from sim.verify.causes import edits
from sim.verify.causes.edits import Edit
from sim.verify.causes.parts import parts_of
from sim.verify.causes.tracer import Tracer
from sim.verify.report.cause_wording import fix_of, is_edit_of_one_object, title_of, with_chart_values
from sim.verify.report.model import Report

_NAMED_SUBJECTS = 2
_HYGIENE = frozenset(
    {"image-not-pinned", "password-literal", "secret-in-manifest", "placeholder-value", "container-privileged"}
    | {"client-is-administrator", "role-too-wide", "binding-without-pods", "server-warning", "value-ignored"}
    | {"helm-value-without-effect", "namespace-missing", "namespace-omitted", "policy-without-pods", "replicas-reset"}
    | {"peer-without-pods", "monitor-without-target", "monitor-not-selected", "applications-overlap"}
)
"""Rules whose warnings foresee no outage and no loss. So are the differences from the topology."""


@dataclass(frozen=True, slots=True)
class Cause:
    """One thing to edit, and the failures that follow from it.

    ``key`` is the same in every run. ``places``: where to edit. ``results``: its consequences, worst first.
    """

    key: str
    title: str
    severity: Severity
    fix: str
    places: tuple[Place, ...]
    subjects: tuple[str, ...]
    results: tuple[Result, ...]
    is_measured: bool
    is_hygiene: bool
    repeat: str = ""
    """The command that measures its worst measured consequence again."""
    rule: str = ""
    """The name of the rule that knows best what to edit."""
    shares_key: bool = False
    """Other applications have a cause with the same key."""

    @property
    def consequences(self) -> list[Alike]:
        """Its results by rule, worst first. Measured ones are apart from predicted ones."""
        return alike(self.results, lambda result: (result.rule.name, result.was_measured))

    @property
    def needs_its_quotes(self) -> bool:
        """Whether only the log or event that its worst finding quotes tells what to change."""
        worst = self.results[0]
        return worst.was_measured and bool(worst.facts.quotes) and self.rule == worst.rule.name

    @property
    def loss(self) -> str:
        """Counts the writes that its worst consequence has lost; empty if that is no loss."""
        worst = self.consequences[0]
        losses = _losses(worst.results)
        return f"{_total_loss(worst, losses)}." if any(loss["lost"] for loss in losses) else ""

    @property
    def where(self) -> str:
        """The first place to edit, and how many more there are."""
        if not self.places:
            return ""
        first, *others = self.places
        return f"{first} and {len(others)} more" if others else str(first)


def causes_of(report: Report) -> list[Cause]:
    """The report's causes, worst first. Each of its failures is in exactly one."""
    return _causes(report, report.failures)


def expected_causes(report: Report) -> list[Cause]:
    """The causes of its notes. They are apart from those of its failures, even where they have the same key."""
    return _causes(report, report.expected)


def causes_by_key(report: Report, findings: Sequence[Result]) -> list[Cause]:
    """One cause for each key of these findings, even where that is divided among applications."""
    tracer = _tracer(report)
    repeats = report.repeat_commands()
    return sorted((_cause(failures, tracer, repeats) for failures in _by_key(findings, tracer)), key=_rank)


def _causes(report: Report, findings: Sequence[Result]) -> list[Cause]:
    tracer = _tracer(report)
    repeats = report.repeat_commands()
    causes = []
    for failures in _by_key(findings, tracer):
        parts = parts_of(failures, tracer)
        causes += [replace(_cause(part, tracer, repeats), shares_key=len(parts) > 1) for part in parts]
    return sorted(causes, key=_rank)


def _by_key(findings: Sequence[Result], tracer: Tracer) -> list[Sequence[Result]]:
    return [group.results for group in alike(findings, lambda failure: tracer.edit(failure).key)]


def cause_keys(report: Report) -> Callable[[Result], tuple[str, str]]:
    """A failure of that report → the key of its cause, and the key that earlier releases gave it."""
    tracer = _tracer(report)
    return lambda failure: (tracer.edit(failure).key, tracer.released_edit(failure).key)


def known_fixes(report: Report) -> Callable[[Result], str]:
    """A result of that report → the fix of the finding that it follows from, or else its own."""
    tracer = _tracer(report)
    return lambda result: tracer.root(result).fix if result.status is Status.FAIL else result.fix


def summary_of(consequence: Alike, *, with_subject: bool = True) -> str:
    """The results of one rule in one sentence: lost writes are added up, and of others the worst is quoted."""
    first = consequence.first
    results = consequence.results
    if len(losses := _losses(results)) > 1:
        drills = ", ".join(dict.fromkeys(result.aspect for result in results if result.aspect))
        return _total_loss(consequence, losses) + (f" ({drills})." if drills else ".")
    summary = first.message
    if with_subject and first.subject:
        summary = f"{short_name(first.subject)}: {summary}"
    if len(results) > 1:
        summary += f" (and {len(results) - 1} more)"
    return summary


def _losses(results: Sequence[Result]) -> list[Mapping[str, float]]:
    return [result.numbers for result in results if {"lost", "acknowledged"} <= result.numbers.keys()]


def _total_loss(consequence: Alike, losses: Sequence[Mapping[str, float]]) -> str:
    lost = sum(loss["lost"] for loss in losses)
    acknowledged = sum(loss["acknowledged"] for loss in losses)
    entries = consequence.first.facts.entries or "writes"
    return f"{lost:.0f} of {acknowledged:.0f} acknowledged {entries} were lost"


def advice_of(cause: Cause) -> list[str]:
    """The cause's fix. Where the findings of its rule need different ones, all of them, each with whom it is for."""
    rule = next((result.rule for result in cause.results if result.fix == cause.fix), None)
    advised = [result for result in cause.results if result.rule == rule and result.fix]
    by_fix = sorted(alike(advised, lambda result: result.fix), key=lambda group: group.first.fix != cause.fix)
    if len(by_fix) <= 1:
        return [with_chart_values(cause.fix, cause.results)]
    subjects = {result.subject for result in advised}
    if len(subjects) == 1 or "" in subjects:
        return [with_chart_values(group.first.fix, group.results) for group in by_fix]
    return [
        f"For {some(group.names, _NAMED_SUBJECTS)}: {with_chart_values(group.first.fix, group.results)}"
        for group in by_fix
    ]


def _tracer(report: Report) -> Tracer:
    software = {server.subject: _software_title(server.kind) for server in report.servers}
    unit = report.units[0].name if report.units else ""
    return Tracer(report.results, software, unit)


def _software_title(kind: str) -> str:
    return STORES[kind].title if kind in STORES else kind


def _cause(failures: Sequence[Result], tracer: Tracer, repeats: Mapping[tuple[str, str, str], str]) -> Cause:
    """The cause of failures that one edit removes."""
    edit = tracer.edit(failures[0])
    results = sorted(failures, key=_worst_first)
    roots = sorted(map(tracer.root, results), key=_most_exact_first)
    edited = _roots_at_places_to_edit(edit, roots)
    rule = roots[0].rule
    severity = results[0].severity
    is_measured = any(result.was_measured for result in results)
    return Cause(
        key=edit.key,
        title=title_of(edit, Alike(edited)),
        severity=severity,
        fix=fix_of(edit, roots, results),
        places=tuple(dict.fromkeys(result.place for result in edited if result.place.file)),
        subjects=tuple(dict.fromkeys(result.subject for result in (*edited, *results) if result.subject)),
        results=tuple(results),
        is_measured=is_measured,
        is_hygiene=_is_hygiene_rule(rule, edit) and not severity.is_error and not is_measured,
        repeat=next((repeats[result.key] for result in results if result.key in repeats), ""),
        rule=rule.name,
    )


def _worst_first(result: Result) -> tuple[int, bool, bool, int]:
    """A server's refusal says more than the errors of its clients."""
    return result.severity.rank, not result.was_measured, not result.facts.clients, precedence(result.rule)


def _most_exact_first(root: Result) -> tuple[int, int, int]:
    """Sorts the findings whose rule knows best what to edit to the front."""
    return edits.RULE_ORDER.get(root.rule.name, 0), root.rule.step.number, root.severity.rank


def _roots_at_places_to_edit(edit: Edit, roots: Sequence[Result]) -> list[Result]:
    """The roots of the most exact rule for each edited object. Several steps see one edit, each at its own line."""
    if is_edit_of_one_object(edit):
        return [root for root in roots if root.rule == roots[0].rule]
    best_rule: dict[str, Rule] = {}
    for root in roots:
        best_rule.setdefault(root.subject, root.rule)
    return [root for root in roots if root.rule == best_rule[root.subject]]


def _is_hygiene_rule(rule: Rule, edit: Edit) -> bool:
    only_differs_from_topology = rule.step is Step.DOCUMENTED and rule.name == edit.kind
    return rule.name in _HYGIENE or only_differs_from_topology


def _rank(cause: Cause) -> tuple[bool, bool, bool, int, bool, int, int]:
    """Sorts what fails the verification before warnings, and within each, measured harm before the rest."""
    is_warning = not cause.severity.is_error
    has_harmed = any(result.was_measured and (is_warning or result.severity.is_error) for result in cause.results)
    has_lost_writes = any(result.numbers.get("lost") for result in cause.results)
    risks_files = cause.rule == "files-lost"  # also if only predicted, it matters more than a measured downtime
    return (
        is_warning,
        cause.is_hygiene,
        not (has_harmed or risks_files),
        cause.severity.rank,
        not has_lost_writes,
        min(precedence(result.rule) for result in cause.results),
        -len(cause.subjects),
    )
