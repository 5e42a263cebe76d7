"""Arranges results for reading: by rule, worst first, and the same finding in many objects as one."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Hashable, Iterable, Iterator, Sequence
from dataclasses import dataclass, replace

from sim.result import Origin, Result, Rule, Severity, Step, unfinished
from sim.support.wording import counted
from sim.topology.policy.workloads import WORKLOADS
from sim.verdict import Fidelity, Status

_MEASURED_ON = {Fidelity.SAME_SOFTWARE: "sim's build of the software", Fidelity.STAND_IN: "a stand-in"}
_FIRST = (
    *("build-failed", "manifest-refused", "writes-lost", "data-not-persistent", "bucket-open", "bucket-public"),
    *("does-not-start", "deny-all-voided", "host-unreachable", "host-blocked", "server-password-weak"),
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
        subjects = {each.subject for each in self.results}
        kinds = {subject.partition(" ")[0] for subject in subjects}
        if len(subjects) == 1:
            return self.first.subject
        if kinds == subjects:  # they are no objects, and have no kind to count them by
            return ", ".join(sorted(subjects))
        return counted(
            len(subjects), kinds.pop() if len(kinds) == 1 else "workload" if kinds <= set(WORKLOADS) else "object"
        )

    @property
    def names(self) -> list[str]:
        return list(dict.fromkeys(short_name(each.subject) for each in self.results))


@dataclass(frozen=True, slots=True)
class Group:
    """The results of one rule with one outcome."""

    rule: Rule
    results: Sequence[Result]

    @property
    def word(self) -> str:
        return word_of(self.results[0])

    @property
    def title(self) -> str:
        if self.results[0].status is Status.FAIL or self.rule.name == unfinished(self.rule.step).name:
            return self.rule.title
        claim = self.rule.promise or self.rule.title
        return (
            (self.rule.promise or self.rule.name) if self.word == "pass" else f"Whether {claim[0].lower()}{claim[1:]}"
        )

    @property
    def rows(self) -> list[Alike]:
        return alike(self.results, lambda each: (each.message, each.mend, each.accepted, each.fidelity))

    @property
    def mend(self) -> str:
        """The change that mends all of them; empty if each has its own."""
        mends = {each.mend for each in self.results}
        return mends.pop() if len(mends) == 1 else ""

    @property
    def whose(self) -> str:
        return whose(*self.results)


def whose(*results: Result) -> str:
    """What results are about, and what they were measured on if that is not the real thing."""
    about = " and ".join(dict.fromkeys(each.origin.value for each in results))
    fidelities = {each.fidelity for each in results if each.origin is not Origin.STAND_IN}
    used = " and ".join(text for fidelity, text in _MEASURED_ON.items() if fidelity in fidelities)
    about += f", {'partly ' * (Fidelity.DOCUMENTED in fidelities)}on {used}" * bool(used)
    return ", ".join(filter(None, (about, carried_from(*results))))


def carried_from(*results: Result) -> str:
    """Empty if this run has measured them all."""
    runs = sorted({each.carried_from for each in results} - {""})
    partly = "partly " * (not all(each.carried_from for each in results))
    return f"{partly}carried over from run {' and '.join(runs)}" * bool(runs)


def word_of(result: Result) -> str:
    """critical, error, warning, accepted, unknown, beyond or pass."""
    if result.status is Status.FAIL:
        return "accepted" if result.accepted else result.severity.value
    return "beyond" if result.beyond_fidelity else result.status.lower()


def short_name(subject: str) -> str:
    return subject.rpartition(" ")[2].rpartition("/")[2]


def precedence(rule: Rule) -> int:
    """Its place among the rules of one severity."""
    return _FIRST.index(rule.name) if rule.name in _FIRST else len(_FIRST)


def grouped(results: Iterable[Result]) -> list[Group]:
    """Worst first."""
    members: dict[tuple[Step, str, str], list[Result]] = defaultdict(list)
    for each in _with_unfinished_as_one(list(results)):
        members[each.rule.step, each.rule.name, word_of(each)].append(each)

    def order(group: Group) -> tuple[int, int, int]:
        first = group.results[0]
        if first.status is not Status.FAIL:
            return len(Severity), 0, group.rule.step.number
        return first.severity.rank, precedence(group.rule), group.rule.step.number

    return sorted((Group(own[0].rule, own) for own in members.values()), key=order)


def _with_unfinished_as_one(results: Sequence[Result]) -> Iterator[Result]:
    """A cluster that does not start, or Ctrl-C, ends several steps for one reason."""
    ended = [each for each in results if each.rule.name == unfinished(each.rule.step).name]
    for same in alike(ended, lambda each: each.message):
        *others, last = (str(each.rule.step.number) for each in same.results)
        steps = f"Steps {', '.join(others)} and {last}" if others else f"Step {last}"
        yield replace(same.first, rule=replace(same.first.rule, title=f"{steps} did not finish"))
    yield from (each for each in results if each.rule.name != unfinished(each.rule.step).name)


def alike(results: Iterable[Result], key: Callable[[Result], Hashable]) -> list[Alike]:
    members: dict[Hashable, list[Result]] = defaultdict(list)
    for each in results:
        members[key(each)].append(each)
    return [Alike(own) for own in members.values()]
