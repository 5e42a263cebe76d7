"""What got worse and what got better between two verifications."""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Sequence
from dataclasses import dataclass, replace

from sim.result import Origin, Result, Step, unfinished
from sim.verdict import Status
from sim.verify.checks import starts
from sim.verify.checks.isolated import buckets
from sim.verify.checks.left_out import left_out_rule
from sim.verify.checks.outcome import no_evidence
from sim.verify.checks.predicted import upgrade
from sim.verify.checks.survives import availability, durability
from sim.verify.earlier_releases import in_released_words

# kustomize ends the name of a generated Secret or ConfigMap with a hash of its content.
_HASH = re.compile(r"^((?:Secret|ConfigMap) .*)-[2456789bcdfghkmt]{10}$")
_NUMBER = re.compile(r"(?<![\w-])\d+")
_Key = tuple[str, str, str]
_NEVER_PASS = frozenset(
    rule.name
    for rules in (
        (starts.CRASHED_FIRST, starts.RESTARTED, starts.NOT_APPLIED, buckets.MISSING_BUCKET, durability.NOT_SHARED),
        (availability.SINGLE_POINT, availability.DRAIN_BLOCKED, availability.CANNOT_MOVE),
    )
    for rule in rules
)
"""The rules of the live steps that report faults only."""


@dataclass(frozen=True, slots=True)
class Changes:
    """``better`` are results of the old side. ``undecided`` cannot be compared.

    ``unchanged`` counts the failures of both sides.
    """

    worse: tuple[Result, ...]
    better: tuple[Result, ...]
    undecided: tuple[Result, ...]
    unchanged: int

    @property
    def status(self) -> Status:
        return Status.FAIL if self.worse else Status.UNKNOWN if self.undecided else Status.PASS


class _Side:
    """The results of one verification, by what they can show of a result of the other."""

    def __init__(self, results: Sequence[Result]) -> None:
        self._about: dict[tuple[str, str], list[Result]] = defaultdict(list)
        for each in results:
            self._about[_key(each)[:2]].append(each)
        self._blind = {each.rule.step for each in results if _blinds_its_step(each)}
        self._failing = {_key(each)[0] for each in results if each.status is Status.FAIL}
        self._passing = {each.rule.step for each in results if each.status is not Status.UNKNOWN}
        self._unknown = {(each.rule.step, each.subject) for each in results if each.status is Status.UNKNOWN}
        self._partial = {each.rule.step for each in results if each.rule.name == left_out_rule(each.rule.step).name}

    def like(self, other: Result, *statuses: Status) -> list[Result]:
        """Of its rule, for its subject or for all; in its aspect, where both have one."""
        rule, subject, _ = _key(other)
        near = (each for about in {subject, ""} for each in self._about.get((rule, about), ()))
        return [each for each in near if each.status in statuses and len({each.aspect, other.aspect} - {""}) < 2]

    def has_failure(self, other: Result) -> bool:
        """A result without a subject is about all of its rule's."""
        return bool(self.like(other, Status.FAIL)) or (not other.subject and _key(other)[0] in self._failing)

    def could_not_judge(self, other: Result) -> bool:
        is_left_out = other.rule.step in self._partial and not self.like(other, Status.PASS, Status.FAIL)
        return other.rule.step in self._blind or is_left_out or bool(self.like(other, Status.UNKNOWN))

    def ran_otherwise(self, other: Result) -> bool:
        """On another image than that result, so a difference may be that image's."""
        own = [each for each in self.like(other, Status.PASS, Status.FAIL) if each.subject]
        return bool(own) and all(each.fidelity is not other.fidelity for each in own)

    def doubt_about_gone(self, failure: Result) -> str:
        """Empty also where an UNKNOWN of this side says it already."""
        if self.ran_otherwise(failure):
            return "the finding is gone, but a different image ran"
        is_said = self.like(failure, Status.UNKNOWN) or failure.rule.step in self._blind
        return "this was not tested on the new version" if self.could_not_judge(failure) and not is_said else ""

    def shows_gone(self, failure: Result) -> bool:
        """By a PASS; for a rule that only reports faults, by having looked at the subject."""
        step = failure.rule.step
        if step in {Step.ACCEPTED, Step.DOCUMENTED}:
            return step in self._passing
        if failure.rule.name in _NEVER_PASS:
            return step in self._passing and (step, failure.subject) not in self._unknown
        return bool(self.like(failure, Status.PASS))


def compare_results(old: Sequence[Result], new: Sequence[Result], *, new_is_whole: bool = True) -> Changes:
    """Evidence that has disappeared is never better.

    Without ``new_is_whole``, parts of the new side could not be read: a finding that is gone is then no progress.
    """
    # Without an API server, the audit's rule for it still finds broken YAML. So it hides only what a server had found.
    unasked = {in_released_words(each.message) for each in old if _is_unasked(each)}
    old = [each for each in old if not _is_unasked(each) and not _is_of_the_change(each)]
    new = [each for each in new if not (_is_unasked(each) and in_released_words(each.message) in unasked)]
    was, now, failed_before = _Side(old), _Side(new), _failures(old)
    undecided = [each for each in new if each.status is Status.UNKNOWN and _is_news(each, was)]
    worse, better, unchanged = [], [], 0
    for each in (each for each in new if each.status is Status.FAIL):
        before = failed_before[_key(each)].pop(0) if failed_before[_key(each)] else None
        if each.accepted:
            continue
        if before is None and not _is_of_the_change(each) and (was.could_not_judge(each) or was.ran_otherwise(each)):
            undecided.append(_with_evidence(each, "this could not be evaluated for the old version"))
        elif before is None:
            worse.append(each)
        elif _exceeds(each, before):
            worse.append(_with_evidence(each, f"before: {before.found or before.message}"))
        elif _exceeds(before, each):
            better.append(_with_evidence(before, f"now: {each.found or each.message}"))
        else:
            unchanged += 1
    gone = [(each, now.doubt_about_gone(each)) for left in failed_before.values() for each in left]
    undecided += (_with_evidence(each, doubt) for each, doubt in gone if doubt)
    better += (each for each, doubt in gone if not doubt and now.shows_gone(each) and not now.could_not_judge(each))
    return Changes(tuple(worse), tuple(better) if new_is_whole else (), tuple(undecided), unchanged)


def _is_news(unknown: Result, was: _Side) -> bool:
    """Whether an UNKNOWN of the new side hides what the old side showed, or is a new doubt."""
    if _blinds_its_step(unknown):
        return True
    if not unknown.beyond_fidelity:
        return all(each.beyond_fidelity for each in was.like(unknown, Status.UNKNOWN))
    has_passed = unknown.origin is Origin.STAND_IN and any(each.subject for each in was.like(unknown, Status.PASS))
    return has_passed or was.has_failure(unknown)


def _is_of_the_change(result: Result) -> bool:
    """The upgrade's failures are worse whatever the old side shows. An earlier report's were of another change."""
    return result.rule.name.startswith(upgrade.PREFIX)


def _is_unasked(result: Result) -> bool:
    return result.rule.step is Step.ACCEPTED and result.status is Status.UNKNOWN and result.beyond_fidelity


def _blinds_its_step(result: Result) -> bool:
    return result.rule.name in {unfinished(result.rule.step).name, no_evidence(result.rule.step).name}


def _failures(results: Sequence[Result]) -> dict[_Key, list[Result]]:
    found: dict[_Key, list[Result]] = defaultdict(list)
    for each in results:
        if each.status is Status.FAIL:
            found[_key(each)].append(each)
    return found


def _key(result: Result) -> _Key:
    """The audit's findings have no aspect: their messages tell them apart, whatever numbers are in them."""
    aspect = result.aspect or (
        _NUMBER.sub("", in_released_words(result.message)) if result.rule.step is Step.ACCEPTED else ""
    )
    return f"{result.rule.step} {result.rule.name}", _HASH.sub(r"\1", result.subject), aspect


def _exceeds(one: Result, other: Result) -> bool:
    """A report of an earlier release has no extent in step 4."""
    is_comparable = other.extent or one.rule.step is not Step.ISOLATED
    grown = bool(is_comparable) and any(amount > other.extent.get(part, 0) for part, amount in one.extent.items())
    return grown or one.severity.rank < other.severity.rank


def _with_evidence(result: Result, line: str) -> Result:
    return replace(result, evidence=(*result.evidence, line))
