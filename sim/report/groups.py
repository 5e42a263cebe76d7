"""Arranges results for reading: by rule, worst first, and the same finding in many objects as one."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Hashable, Iterable, Iterator, Sequence
from dataclasses import dataclass, replace

from sim.manifests.workloads import WORKLOADS
from sim.result import Origin, Result, Rule, Severity, Step, unfinished
from sim.support.wording import counted
from sim.verdict import Fidelity, Status

_MEASURED_ON = {Fidelity.SAME_SOFTWARE: "sim's build of the software", Fidelity.STAND_IN: "a stand-in"}
_FIRST = (
    *("build-failed", "manifest-refused", "writes-lost", "data-not-persistent", "bucket-open", "bucket-public"),
    "files-lost",
    *("does-not-start", "journey-fails", "container-crashes", "pod-fails", "url-fails", "route-fails"),
    *("route-not-served", "requests-fail", "probe-fails", "warning-persists"),
    *("deny-all-voided", "host-unreachable", "host-blocked", "server-password-weak"),
    "single-point-of-failure",
)
"""The rules that lead their severity: nothing can be deployed, data is at risk, the platform does not work."""


@dataclass(frozen=True, slots=True)
class Alike:
    """Results that say the same of different subjects."""

    results: Sequence[Result]

    @property
    def first(self) -> Result:
        return self.results[0]

    @property
    def subjects(self) -> str:
        """The one subject, or how many there are: ``11 Deployments``."""
        subjects = {result.subject for result in self.results}
        if len(subjects) == 1:
            return self.first.subject
        kinds = {subject.partition(" ")[0] for subject in subjects}
        if kinds == subjects:  # they are no objects, and have no kind to count them by
            return ", ".join(sorted(subjects))
        return counted(len(subjects), _common_noun(kinds))

    @property
    def names(self) -> list[str]:
        """The subjects' distinct names, without kind and namespace."""
        return list(dict.fromkeys(short_name(result.subject) for result in self.results))


def _common_noun(kinds: set[str]) -> str:
    if len(kinds) == 1:
        return next(iter(kinds))
    return "workload" if kinds <= set(WORKLOADS) else "object"


@dataclass(frozen=True, slots=True)
class ResultGroup:
    """The results of one rule with one outcome."""

    rule: Rule
    results: Sequence[Result]

    @property
    def word(self) -> str:
        return word_of(self.results[0])

    @property
    def title(self) -> str:
        """The problem if the rule failed, its promise if it passed, and otherwise the open question."""
        if self.results[0].status is Status.FAIL or _is_unfinished(self.rule):
            return self.rule.title
        if self.word == "pass":
            return self.rule.promise or self.rule.name
        statement = self.rule.promise or self.rule.title
        return f"Whether {statement[0].lower()}{statement[1:]}"

    @property
    def rows(self) -> list[Alike]:
        """The results, with those that differ only in their subject as one row."""
        return alike(self.results, lambda result: (result.message, result.fix, result.accepted, result.fidelity))

    @property
    def fix(self) -> str:
        """The fix that all results share; empty if each has its own."""
        fixes = {result.fix for result in self.results}
        return fixes.pop() if len(fixes) == 1 else ""

    @property
    def whose(self) -> str:
        return whose(*self.results)


def whose(*results: Result) -> str:
    """What results are about, and what they were measured on if that is not the real thing."""
    origins = " and ".join(dict.fromkeys(result.origin.value for result in results))
    parts = (origins, _measured_on(results), carried_from(*results))
    return ", ".join(part for part in parts if part)


def _measured_on(results: Sequence[Result]) -> str:
    """Names what ran in place of the documented images; empty if nothing did."""
    fidelities = {result.fidelity for result in results if result.origin is not Origin.STAND_IN}
    substitutes = " and ".join(text for fidelity, text in _MEASURED_ON.items() if fidelity in fidelities)
    if not substitutes:
        return ""
    return f"partly on {substitutes}" if Fidelity.DOCUMENTED in fidelities else f"on {substitutes}"


def carried_from(*results: Result) -> str:
    """Names the earlier runs that the results come from; empty if this run has measured them all."""
    runs = sorted({result.carried_from for result in results if result.carried_from})
    if not runs:
        return ""
    text = f"carried over from run {' and '.join(runs)}"
    return text if all(result.carried_from for result in results) else f"partly {text}"


def word_of(result: Result) -> str:
    """The outcome in one word: critical, error, warning, accepted, unknown, beyond or pass."""
    if result.accepted:
        return "accepted"
    if result.status is Status.FAIL:
        return result.severity.value
    return "beyond" if result.not_checked else result.status.lower()


def short_name(subject: str) -> str:
    """The name without kind and namespace: ``web`` for ``Deployment shop/web``."""
    return subject.rpartition(" ")[2].rpartition("/")[2]


def precedence(rule: Rule) -> int:
    """The rule's position among the rules of one severity."""
    return _FIRST.index(rule.name) if rule.name in _FIRST else len(_FIRST)


def grouped(results: Iterable[Result]) -> list[ResultGroup]:
    """Groups the results by rule and outcome, worst first."""
    by_outcome: dict[tuple[Step, str, str], list[Result]] = defaultdict(list)
    for result in _with_unfinished_as_one(list(results)):
        by_outcome[result.rule.step, result.rule.name, word_of(result)].append(result)
    return sorted((ResultGroup(members[0].rule, members) for members in by_outcome.values()), key=_worst_first)


def _worst_first(group: ResultGroup) -> tuple[int, int, int]:
    first = group.results[0]
    if first.status is not Status.FAIL:
        return len(Severity), 0, group.rule.step.number
    return first.severity.rank, precedence(group.rule), group.rule.step.number


def _is_unfinished(rule: Rule) -> bool:
    """Whether this is the rule that reports a step which did not finish."""
    return rule.name == unfinished(rule.step).name


def _with_unfinished_as_one(results: Sequence[Result]) -> Iterator[Result]:
    """Merges the results of steps that ended for one reason, such as Ctrl-C or a cluster that does not start."""
    ended_early = [result for result in results if _is_unfinished(result.rule)]
    for same_reason in alike(ended_early, lambda result: result.message):
        *others, last = (str(result.rule.step.number) for result in same_reason.results)
        steps = f"Steps {', '.join(others)} and {last}" if others else f"Step {last}"
        first = same_reason.first
        yield replace(first, rule=replace(first.rule, title=f"{steps} did not finish"))
    yield from (result for result in results if not _is_unfinished(result.rule))


def alike(results: Iterable[Result], key: Callable[[Result], Hashable]) -> list[Alike]:
    """Groups the results that have the same key, in the order of their first appearance."""
    by_key: dict[Hashable, list[Result]] = defaultdict(list)
    for result in results:
        by_key[key(result)].append(result)
    return [Alike(members) for members in by_key.values()]
