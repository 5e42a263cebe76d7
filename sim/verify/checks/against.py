"""What got worse and what got better between two verifications."""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Collection, Hashable, Mapping, Sequence
from dataclasses import dataclass, field, replace

from sim.facts import Problem
from sim.result import LIVE_STEPS, Origin, Result, Severity, Step, unfinished
from sim.verdict import Status
from sim.verify.checks.isolated import buckets
from sim.verify.checks.left_out import left_out_rule
from sim.verify.checks.outcome import Changes, no_evidence
from sim.verify.checks.predicted.readiness import EARLY_TRAFFIC
from sim.verify.checks.predicted.upgrade import is_of_the_change
from sim.verify.checks.starts.objects import NOT_APPLIED
from sim.verify.checks.starts.workloads import CRASHED_FIRST, RESTARTED
from sim.verify.checks.survives import availability, drain, recovery
from sim.verify.checks.survives.data import durability
from sim.verify.checks.survives.journeys.rules import IN_DRILLS, IN_ROLLBACK, IN_UPGRADE, JOURNEY_FAILS
from sim.verify.checks.survives.upgrade.services import DOWNTIME
from sim.verify.checks.symptoms.rules import ONLY_FAULTS
from sim.verify.earlier_releases import released_wording
from sim.verify.events.drill_names import DELETED, DRAINED, EVICTED, ROLLOUT

# kustomize ends the name of a generated Secret or ConfigMap with a hash of its content.
_HASH = re.compile(r"^((?:Secret|ConfigMap) .*)-[2456789bcdfghkmt]{10}$")
_NUMBER = re.compile(r"(?<![\w-])\d+")
_ON_NO_PVC = frozenset({Problem.NO_PVC, Problem.PVC_MOUNTED_ELSEWHERE})
_NEVER_PASS = frozenset(
    rule.name
    for rules in (
        (CRASHED_FIRST, RESTARTED, NOT_APPLIED, buckets.MISSING_BUCKET, durability.NOT_SHARED),
        (availability.SINGLE_POINT, drain.DRAIN_BLOCKED, drain.CANNOT_MOVE),
        (*ONLY_FAULTS, JOURNEY_FAILS),
    )
    for rule in rules
)
"""The rules of the live steps that report faults only."""
IN_ANY_ROLLOUT: Mapping[str, frozenset[str]] = {
    rule.name: frozenset(same.name for same in in_a_rollout)
    for rules, in_a_rollout in (
        ((IN_UPGRADE.lost, IN_ROLLBACK.lost), (IN_DRILLS.lost, durability.WRITES_LOST)),
        ((IN_UPGRADE.repeated, IN_ROLLBACK.repeated), (IN_DRILLS.repeated,)),
        ((IN_UPGRADE.stuck, IN_ROLLBACK.stuck), (IN_DRILLS.stuck,)),
        ((DOWNTIME,), (EARLY_TRAFFIC,)),
    )
    for rule in rules
}
"""A rule of the upgrade or the rollback → those by which a plain restart of the same workloads shows the same."""
_GRACEFUL = frozenset({ROLLOUT, DELETED, DRAINED, EVICTED})
_ENDS_THE_DRILLS = frozenset({durability.WRITES_LOST.name, recovery.NO_RETURN.name})


class _Side:
    """The results of one verification, indexed to tell what they show of a result of the other."""

    def __init__(self, results: Sequence[Result]) -> None:
        self._by_rule_and_subject: dict[tuple[str, str], list[Result]] = defaultdict(list)
        self._failed_rules: set[str] = set()
        self._failures = [result for result in results if result.status is Status.FAIL]
        self._blind_steps: set[Step] = set()
        self._partial_steps: set[Step] = set()
        self._judged_steps: set[Step] = set()
        self._unknown_subjects: set[tuple[Step, str]] = set()
        for result in results:
            self._add(result)

    def _add(self, result: Result) -> None:
        step = result.rule.step
        self._by_rule_and_subject[_rule_of(result), _subject_of(result)].append(result)
        if _blinds_its_step(result):
            self._blind_steps.add(step)
        if result.rule.name == left_out_rule(step).name:
            self._partial_steps.add(step)
        if result.status is Status.FAIL:
            self._failed_rules.add(_rule_of(result))
        if result.status is Status.UNKNOWN:
            self._unknown_subjects.add((step, result.subject))
        else:
            self._judged_steps.add(step)

    def results_like(self, result: Result, *statuses: Status) -> list[Result]:
        """Its results of that one's rule, for that subject or for all; of the same aspect, where both have one."""
        return [
            candidate
            for subject in {_subject_of(result), ""}
            for candidate in self._by_rule_and_subject.get((_rule_of(result), subject), ())
            if candidate.status in statuses and not _aspects_differ(candidate, result)
        ]

    def has_failure(self, result: Result) -> bool:
        """Whether it has a failure like that result. One without a subject is about all of its rule's."""
        if not result.subject:
            return _rule_of(result) in self._failed_rules
        return bool(self.results_like(result, Status.FAIL))

    def same_in_a_rollout(self, of_upgrade: Result) -> Result | None:
        """Its failure in a plain restart that explains that one, if it has any.

        The counts say nothing: a worker loses what it holds at that moment, which is two jobs or twenty by chance.
        """
        restarted = set(of_upgrade.facts.restarted)
        for failure in self._failures:
            is_alike = failure.rule.name in IN_ANY_ROLLOUT.get(of_upgrade.rule.name, ())
            is_there = not restarted.isdisjoint({failure.subject, *failure.facts.faulted})
            is_graceful = not _GRACEFUL.isdisjoint({*failure.facts.drills, failure.aspect})
            if is_alike and is_there and is_graceful:
                return failure
        return None

    def could_not_judge(self, result: Result) -> bool:
        is_left_out = result.rule.step in self._partial_steps and not self.results_like(
            result, Status.PASS, Status.FAIL
        )
        return is_left_out or self._says_unknown(result)

    def _says_unknown(self, result: Result) -> bool:
        return result.rule.step in self._blind_steps or bool(self.results_like(result, Status.UNKNOWN))

    def ran_another_image(self, result: Result) -> bool:
        """Whether its verdict has another fidelity than that result, so that a difference may be the image's."""
        verdicts = [verdict for verdict in self.results_like(result, Status.PASS, Status.FAIL) if verdict.subject]
        return bool(verdicts) and all(verdict.fidelity is not result.fidelity for verdict in verdicts)

    def doubt_about_gone(self, failure: Result) -> str:
        """Why a failure that it lacks may still be there. Empty also where an UNKNOWN of this side says it already."""
        if self.ran_another_image(failure):
            return "the finding is gone, but a different image ran"
        if self.could_not_judge(failure) and not self._says_unknown(failure):
            return "this was not tested on the new version"
        return ""

    def shows_gone(self, failure: Result) -> bool:
        """Whether it shows that a failure is fixed: by a PASS, or by having looked, if the rule only reports faults."""
        step = failure.rule.step
        if self.could_not_judge(failure):
            return False
        if step in {Step.ACCEPTED, Step.DOCUMENTED}:
            return step in self._judged_steps
        if failure.rule.name in _NEVER_PASS:
            return step in self._judged_steps and (step, failure.subject) not in self._unknown_subjects
        return bool(self.results_like(failure, Status.PASS))


@dataclass(slots=True)
class _Comparison:
    """Sorts the failures of both sides into the parts of ``Changes``."""

    old: _Side
    new: _Side
    undecided: list[Result]
    worse: list[Result] = field(default_factory=list)
    better: list[Result] = field(default_factory=list)
    unchanged: int = 0

    def add_new(self, failure: Result) -> None:
        is_doubtful = self.old.could_not_judge(failure) or self.old.ran_another_image(failure)
        if self.old.same_in_a_rollout(failure):
            self.unchanged += 1
        elif is_doubtful and not is_of_the_change(failure):
            self.undecided.append(_with_evidence(failure, "this could not be evaluated for the old version"))
        else:
            self.worse.append(failure)

    def add_lasting(self, before: Result, now: Result) -> None:
        if _exceeds(now, before):
            self.worse.append(_with_evidence(now, f"before: {before.found or before.message}"))
        elif _exceeds(before, now):
            self.better.append(_with_evidence(before, f"now: {now.found or now.message}"))
        else:
            self.unchanged += 1

    def add_note(self, before: Result | None, now: Result) -> None:
        """A note is no better than a warning, which is what earlier releases made of it."""
        if before and before.severity.is_error:
            self.better.append(_with_evidence(before, f"now: {now.found or now.message}"))
        elif before:
            self.unchanged += 1
        elif _needs_an_object(now):
            self.add_new(now)

    def add_gone(self, failure: Result) -> None:
        if failure.severity is Severity.NOTE and not _needs_an_object(failure):
            return
        if doubt := self.new.doubt_about_gone(failure):
            self.undecided.append(_with_evidence(failure, doubt))
        elif self.new.shows_gone(failure):
            self.better.append(failure)


def compare_results(
    old: Sequence[Result],
    new: Sequence[Result],
    *,
    new_is_whole: bool = True,
    by_chance: Collection[tuple[str, str, str]] = (),
) -> Changes:
    """Pairs the failures of both sides, and says what has changed. Evidence that has disappeared is never better.

    Without ``new_is_whole``, parts of the new side could not be read: a finding that is gone is then no progress.
    ``by_chance``: the keys of the new side's failures that did not repeat.
    """
    by_message = any(result.facts.from_sentences for result in (*old, *new))
    old, new = _comparable(old, new, by_message=by_message)
    old_side = _Side(old)
    new_doubts = [result for result in new if result.status is Status.UNKNOWN and _is_news(result, old_side)]
    comparison = _Comparison(old_side, _Side(new), undecided=new_doubts)
    pairs, gone = _paired_failures(old, new, by_message=by_message)
    echoes = _echoes(pairs, old_side)
    for before, now in pairs:
        if now.accepted or now in echoes or now.key in by_chance:
            continue
        if now.severity is Severity.NOTE:
            comparison.add_note(before, now)
        elif before is None:
            comparison.add_new(now)
        else:
            comparison.add_lasting(before, now)
    for failure in gone:
        comparison.add_gone(failure)
    return Changes(
        worse=tuple(comparison.worse),
        better=tuple(comparison.better) if new_is_whole else (),
        undecided=tuple(comparison.undecided),
        unchanged=comparison.unchanged,
    )


def _comparable(old: Sequence[Result], new: Sequence[Result], *, by_message: bool) -> tuple[list[Result], list[Result]]:
    """Both sides without what neither could check, and the old one without the failures of an earlier upgrade.

    Without an API server, the audit's rule for it still finds broken YAML. So it hides only what a server had found.
    """

    def reason(unchecked: Result) -> str:
        if unchecked.facts.problem is Problem.NO_API_SERVER and not by_message:
            return Problem.NO_API_SERVER
        return released_wording(unchecked.message)

    old_reasons = {reason(result) for result in old if _is_unchecked(result)}
    return (
        [result for result in old if not _is_unchecked(result) and not is_of_the_change(result)],
        [result for result in new if not (_is_unchecked(result) and reason(result) in old_reasons)],
    )


def _paired_failures(
    old: Sequence[Result], new: Sequence[Result], *, by_message: bool
) -> tuple[list[tuple[Result | None, Result]], list[Result]]:
    """Each new failure after the same old one, if there is one; and the old failures that are left over."""
    unpaired: dict[Hashable, list[Result]] = defaultdict(list)
    for result in old:
        if result.status is Status.FAIL:
            unpaired[_key(result, by_message=by_message)].append(result)
    pairs: list[tuple[Result | None, Result]] = []
    for result in new:
        if result.status is Status.FAIL:
            same = unpaired.get(_key(result, by_message=by_message))
            pairs.append((same.pop(0) if same else None, result))
    return pairs, [failure for failures in unpaired.values() for failure in failures]


def _echoes(pairs: Sequence[tuple[Result | None, Result]], old: _Side) -> list[Result]:
    """Lists the new failures that only repeat, in a later drill, what has ended a workload's drills on both sides.

    Another copy of the deployment may or may not have begun that drill by then.
    """
    ended: dict[tuple[str, str], Result] = {}
    echoes = []
    for before, now in pairs:
        if now.rule.name not in _ENDS_THE_DRILLS:
            continue
        if before:
            ended.setdefault(now.key[:2], now)
        elif (first := ended.get(now.key[:2])) and not _exceeds(now, first):
            passes = old.results_like(now, Status.PASS)
            if all(passed.facts.drills and now.aspect not in passed.facts.drills for passed in passes):
                echoes.append(now)
    return echoes


def _is_news(unknown: Result, old: _Side) -> bool:
    """Whether an UNKNOWN of the new side hides what the old side showed, or is a new doubt."""
    if _blinds_its_step(unknown):
        return True
    if not unknown.not_checked:
        return all(doubt.not_checked for doubt in old.results_like(unknown, Status.UNKNOWN))
    has_passed = any(passed.subject for passed in old.results_like(unknown, Status.PASS))
    return (unknown.origin is Origin.STAND_IN and has_passed) or old.has_failure(unknown)


def _needs_an_object(note: Result) -> bool:
    """The notes that count in a change: somebody has to create the object before the change is deployed."""
    return note.rule.name in {"reference-missing", "host-without-service"}


def _is_unchecked(result: Result) -> bool:
    return result.rule.step is Step.ACCEPTED and result.status is Status.UNKNOWN and bool(result.not_checked)


def _blinds_its_step(result: Result) -> bool:
    return result.rule.name in {unfinished(result.rule.step).name, no_evidence(result.rule.step).name}


def _rule_of(result: Result) -> str:
    return f"{result.rule.step} {result.rule.name}"


def _subject_of(result: Result) -> str:
    return _HASH.sub(r"\1", result.subject)


def _aspects_differ(first: Result, second: Result) -> bool:
    return bool(first.aspect and second.aspect) and first.aspect != second.aspect


def _key(failure: Result, *, by_message: bool) -> Hashable:
    """What identifies a failure on both sides. In step 1 most have no aspect, and their facts tell them apart.

    ``by_message``: a side is of an earlier release, whose facts are incomplete. Either way, numbers do not count.
    """
    detail: Hashable
    if failure.aspect or failure.rule.step is not Step.ACCEPTED:
        detail = failure.aspect
    elif failure.rule.name == "data-not-persistent" and failure.facts.problem in _ON_NO_PVC:
        detail = failure.facts.server  # releases differ in which PVCs they call misplaced
    elif by_message:
        detail = _NUMBER.sub("", released_wording(failure.message))
    else:
        quotes = tuple(map(released_wording, failure.facts.quotes))
        detail = replace(failure.facts, quotes=quotes).identity(_without_numbers)
    return _rule_of(failure), _subject_of(failure), detail


def _without_numbers(text: str) -> str:
    """Empty for a text that is only a number, also one with a decimal point."""
    rest = _NUMBER.sub("", text)
    return "" if rest == "." and rest != text else rest


def _exceeds(failure: Result, baseline: Result) -> bool:
    """Whether a failure is more severe than the baseline, or larger in some part."""
    if failure.severity.rank < baseline.severity.rank:
        return True
    if failure.rule.step in LIVE_STEPS and not baseline.extent:  # a report of an earlier release has none there
        return False
    return any(amount > baseline.extent.get(part, 0) for part, amount in failure.extent.items())


def _with_evidence(result: Result, line: str) -> Result:
    return replace(result, evidence=(*result.evidence, line))
