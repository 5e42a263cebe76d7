"""The failures of a report by their cause: the thing that the user edits."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass

from sim.facts import Problem
from sim.report.groups import Alike, alike, precedence, short_name
from sim.result import Place, Result, Severity, Step
from sim.servers.kinds import STORES
from sim.support.wording import counted
from sim.verdict import Status
from sim.verify.causes import edits
from sim.verify.causes.edits import Edit
from sim.verify.causes.tracer import Tracer
from sim.verify.report.model import Report

_HYGIENE = frozenset(
    {"image-not-pinned", "password-literal", "secret-in-manifest", "placeholder-value", "container-privileged"}
    | {"client-is-administrator", "role-too-wide", "binding-without-pods", "server-warning", "value-ignored"}
    | {"helm-value-without-effect", "namespace-missing", "namespace-omitted", "policy-without-pods", "replicas-reset"}
    | {"peer-without-pods", "monitor-without-target", "monitor-not-selected", "applications-overlap"}
)
"""Rules whose warnings foresee no outage and no loss. So are the differences from the topology."""
_OF_ONE_OBJECT = {
    edits.OPEN_POLICY: "NetworkPolicy {} allows too much",
    edits.INGRESS_BLOCKED: "No NetworkPolicy admits the clients of {}",
    edits.PUBLIC_BUCKET: "The bucket {} is open without credentials",
}
_TITLES = {
    edits.NO_POLICY: "No NetworkPolicy isolates pods in namespace {}",
    edits.EGRESS_BLOCKED: "NetworkPolicies block egress that pods in namespace {} need",
    edits.OLD_API: "{} is no longer served",
    "reference-missing": "{} does not exist",
    "key-missing": "{} lacks a key that pods need",
    "manifest-refused": "The API server rejects {}",
    "build-failed": "{} does not build",
    "does-not-start": "A workload does not start: {}",
    "does-not-recover": "A workload does not recover: {}",
    "host-unreachable": "A pod cannot reach a host: {}",
    "writes-lost": "{} loses acknowledged writes",
    "unsafe-flush": "{} acknowledges writes before they are on disk",
    "service-interrupted": "Downtime despite several pods: {}",
}
"""By the kind of an edit. Its target goes into the title, so no two causes share one."""
_SPECIAL_TITLES = {
    Edit("single-point-of-failure"): "An application with one pod is a single point of failure",
    Edit("single-point-of-failure", "servers"): "A server with one pod is a single point of failure",
    Edit("dns-blocked"): "NetworkPolicies block DNS",
}


@dataclass(frozen=True, slots=True)
class Cause:
    """``key`` is the same in every run. ``places``: where to edit. ``results``: its consequences, worst first."""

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

    @property
    def consequences(self) -> list[Alike]:
        """One for each rule, worst first."""
        return alike(self.results, lambda each: (each.rule.name, each.was_measured))

    @property
    def where(self) -> str:
        more = len(self.places) - 1
        return f"{self.places[0]}{f' and {more} more' * bool(more)}" if self.places else ""


def causes_of(report: Report) -> list[Cause]:
    """Ranked. Each of the report's failures is in exactly one."""
    tracer = _tracer(report)
    members: dict[str, list[Result]] = defaultdict(list)
    for each in report.failures:
        members[tracer.edit(each).key].append(each)
    repeats = report.repeat_commands()
    return sorted((_cause(failures, tracer, repeats) for failures in members.values()), key=_rank)


def cause_keys(report: Report) -> Callable[[Result], str]:
    """A failure of that report → the key of its cause."""
    tracer = _tracer(report)
    return lambda failure: tracer.edit(failure).key


def known_fixes(report: Report) -> Callable[[Result], str]:
    """A result of that report → the fix of the finding that it follows from, or else its own."""
    tracer = _tracer(report)
    return lambda result: tracer.root(result).mend if result.status is Status.FAIL else result.mend


def summary_of(consequence: Alike, *, with_subject: bool = True) -> str:
    """The results of one rule in one sentence: lost writes are added up, and of others the worst is quoted."""
    first, results = consequence.first, consequence.results
    losses = [each.numbers for each in results if {"lost", "acknowledged"} <= each.numbers.keys()]
    if len(losses) > 1:
        lost, written = (sum(each[key] for each in losses) for key in ("lost", "acknowledged"))
        what = first.facts.entries or "writes"
        drills = ", ".join(dict.fromkeys(each.aspect for each in results if each.aspect))
        return f"{lost:.0f} of {written:.0f} acknowledged {what} were lost{f' ({drills})' * bool(drills)}."
    subject = f"{short_name(first.subject)}: " * bool(with_subject and first.subject)
    return subject + first.message + f" (and {len(results) - 1} more)" * (len(results) > 1)


def own_fixes(cause: Cause) -> list[str]:
    """Where the findings of the rule that knows the fix need different ones, the others."""
    rule = next((each.rule for each in cause.results if each.mend == cause.fix), None)
    fixes = (each.mend for each in cause.results if each.rule == rule and each.mend not in {"", cause.fix})
    return list(dict.fromkeys(fixes))


def _tracer(report: Report) -> Tracer:
    servers = {each.subject: STORES[each.kind].title if each.kind in STORES else each.kind for each in report.servers}
    return Tracer(report.results, servers, report.units[0].name if report.units else "")


def _cause(failures: Sequence[Result], tracer: Tracer, repeats: Mapping[tuple[str, str, str], str]) -> Cause:
    edit = tracer.edit(failures[0])
    results = sorted(failures, key=lambda each: (each.severity.rank, not each.was_measured, precedence(each.rule)))
    roots = sorted(
        map(tracer.root, results),
        key=lambda each: (edits.RULE_ORDER.get(each.rule.name, 0), each.rule.step.number, each.severity.rank),
    )
    lead, severity = roots[0], results[0].severity
    # Several steps see one edit, each at a line of its own.
    best = {each.subject: each.rule for each in reversed(roots)}
    edited = [each for each in roots if each.rule == (lead.rule if edit.kind in _OF_ONE_OBJECT else best[each.subject])]
    is_measured = any(result.was_measured for result in results)
    is_minor = lead.rule.name in _HYGIENE or (lead.rule.name == edit.kind and lead.rule.step is Step.DOCUMENTED)
    return Cause(
        edit.key,
        _title(edit, Alike(edited)),
        severity,
        _fix(edit, roots) or next(filter(None, (each.mend for each in (*roots, *results))), ""),
        tuple(dict.fromkeys(each.place for each in edited if each.place.file)),
        tuple(dict.fromkeys(each.subject for each in (*edited, *results) if each.subject)),
        tuple(results),
        is_measured,
        is_hygiene=is_minor and severity is Severity.WARNING and not is_measured,
        repeat=next((repeats[each.key] for each in results if each.key in repeats), ""),
        rule=lead.rule.name,
    )


def _fix(edit: Edit, roots: Sequence[Result]) -> str:
    """Where the edit is known better than any one rule's advice says it."""
    if edit.kind == edits.OPEN_POLICY and roots[0].subject.partition(" ")[0] != "NetworkPolicy":
        return "Remove the rule at that line, or limit it to the pods and ports that need it."
    if edit.kind == edits.NO_PVC and (directory := _directory_beside_its_pvc(roots)):
        return f"Set that mountPath to {directory}."
    if edit.kind not in {edits.INGRESS_BLOCKED, edits.EGRESS_BLOCKED}:
        return ""
    namespace, _, name = edit.target.partition("/")
    ports = [", ".join(map(str, each.facts.ports)) for each in roots if each.rule == roots[0].rule]
    on_port = f" on port {', '.join(dict.fromkeys(ports))}" * all(ports)
    if edit.kind == edits.EGRESS_BLOCKED:
        return (
            f"Add a NetworkPolicy in namespace {namespace} that allows this egress{on_port}. Its target must admit it."
        )
    egress = any("egress" in each.facts.denied for each in roots)
    fix = f"Add a NetworkPolicy in namespace {namespace} that selects {name} and admits its clients{on_port}."
    return fix + " Allow their egress to it, too." * egress


def _title(edit: Edit, edited: Alike) -> str:
    if edit.target and edit.kind in _OF_ONE_OBJECT:
        return _OF_ONE_OBJECT[edit.kind].format(edit.target)
    if edit.kind == edits.NO_PVC:
        return _storage_title(edit.target, edited)
    title = _problem_in_words(edit, edited)
    subjects = edited.subjects if all(each.subject for each in edited.results) else ""
    return f"{title} ({subjects})" if subjects else title


def _problem_in_words(edit: Edit, edited: Alike) -> str:
    if edit in _SPECIAL_TITLES:
        return _SPECIAL_TITLES[edit]
    if all(result.facts.problem is Problem.ALL_PODS_DOWN for result in edited.results):
        return f"All pods are down at once: {edit.target}"
    if edit.target and edit.kind in _TITLES:
        return _TITLES[edit.kind].format(edit.target)
    return edited.first.rule.title


def _directory_beside_its_pvc(results: Sequence[Result]) -> str:
    """Their data directory, if each of these servers has a PVC that is only mounted elsewhere."""
    misplaced = [each for each in results if each.facts.problem is Problem.PVC_MOUNTED_ELSEWHERE]
    found = {each.subject: each.facts.data_directory for each in misplaced}
    directories = {found.get(each.subject, "") for each in results}
    return directories.pop() if len(directories) == 1 else ""


def _storage_title(software: str, edited: Alike) -> str:
    count, server = len({each.subject for each in edited.results}), f"{software} server".strip()
    if count == 1 and _directory_beside_its_pvc(edited.results):
        return f"The PVC of the {server} {edited.names[0]} is not at its data directory"
    who = f"{counted(count, server)} keep their" if count > 1 else f"The {server} {edited.names[0]} keeps its"
    on_empty_dir = all(each.facts.volume_type == "emptyDir" for each in edited.results)
    return f"{who} data {'on emptyDir' if on_empty_dir else 'without a PVC'}"


def _rank(cause: Cause) -> tuple[bool, bool, bool, int, bool, int, int]:
    """What fails the verification comes before warnings, and within each, measured harm before the rest."""
    is_warning = cause.severity is Severity.WARNING
    has_harmed = any(
        each.was_measured and (is_warning or each.severity is not Severity.WARNING) for each in cause.results
    )
    first = min(precedence(each.rule) for each in cause.results)
    has_lost = any(each.numbers.get("lost") for each in cause.results)
    return is_warning, cause.is_hygiene, not has_harmed, cause.severity.rank, not has_lost, first, -len(cause.subjects)
