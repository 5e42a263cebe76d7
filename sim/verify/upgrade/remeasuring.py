"""Decides which live findings of the new side are worse, by measuring just those again on either side.

A drill is a sample: a worker that loses a write in one rollout may lose none in the next.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Collection, Iterable, Sequence
from dataclasses import dataclass, field, replace

from sim.result import LIVE_STEPS, Result, Step, unfinished
from sim.verdict import Status
from sim.verify.checks.against import IN_ANY_ROLLOUT, compare_results
from sim.verify.checks.outcome import Changes, no_evidence
from sim.verify.checks.predicted.upgrade import is_of_the_change
from sim.verify.checks.repeats import Breadth, Turns

Key = tuple[str, str, str]
Measure = Callable[[Collection[Step], Turns], Sequence[Result]]
"""Runs these steps on a new cluster, step 5 with only those turns, and returns their results."""
_VARYING_STEPS = frozenset({Step.SURVIVES, Step.FAST})


@dataclass(slots=True, kw_only=True)
class Remeasuring:
    """``changes_with``: the comparison of the new side with those results of the old one, without the ``by_chance``.

    ``measured_steps``: those of which ``old`` has all results already.
    """

    new: Sequence[Result]
    old: list[Result]
    measured_steps: Collection[Step]
    predicted_anew: Collection[Key]
    """What step 1 foresees only for the new side. Its cause is in the change, so it needs no repetition."""
    changes_with: Callable[[Sequence[Result], Collection[Key]], Changes]
    turns_for: Callable[[Result, Breadth], Turns]
    measure_old: Measure
    measure_new: Measure
    by_chance: set[Key] = field(default_factory=set)
    """The findings that the new side has shown once, and not again."""

    def run(self) -> None:
        changes = self.changes_with(self.old, ())
        doubts = [result for result in changes.undecided if not result.entry and result.status is Status.UNKNOWN]
        unmeasured = [each for each in (*self._open(changes), *doubts) if self._needs_old_side(each)]
        self._measure_old(dict.fromkeys(map(_key, unmeasured), Breadth.ONE_TURN))
        varying = [each for each in self._still_open() if each.rule.step in _VARYING_STEPS]
        varying = [each for each in varying if each.key not in self.predicted_anew]
        repeated = self._repeat_on_new([each for each in varying if not is_of_the_change(each)])
        self._measure_old(repeated | {each.key: Breadth.ITS_DRILLS for each in varying if is_of_the_change(each)})

    def _still_open(self) -> list[Result]:
        return self._open(self.changes_with(self.old, self.by_chance))

    def _open(self, changes: Changes) -> list[Result]:
        """The live findings that are worse, unless the old side has them too."""
        live = (result for result in changes.worse if result.rule.step in LIVE_STEPS)
        return [result for result in live if not is_of_the_change(result) or result.facts.restarted]

    def _needs_old_side(self, result: Result) -> bool:
        is_about_a_version = not is_of_the_change(result) or bool(result.facts.restarted)
        is_live = result.rule.step in LIVE_STEPS and result.rule != unfinished(result.rule.step)
        return is_live and is_about_a_version and result.rule.step not in self.measured_steps

    def _repeat_on_new(self, findings: Sequence[Result]) -> dict[Key, Breadth]:
        """Returns those that repeat, each with the breadth for its last measurement on the old side."""
        repeated = {}
        for breadth in (Breadth.ONE_TURN, Breadth.ALL_DRILLS):
            if not findings:
                break
            again = self._measure(self.measure_new, dict.fromkeys(map(_key, findings), breadth))
            changes = compare_results(self.old, again)
            for finding in findings:
                if not _is_refuted(finding, again, changes):
                    repeated[finding.key] = max(breadth, Breadth.ITS_DRILLS)
            findings = [finding for finding in findings if finding.key not in repeated]
        self.by_chance = set(map(_key, findings))
        return repeated

    def _measure_old(self, breadths: dict[Key, Breadth]) -> None:
        if breadths:
            asked = [result for result in self.new if result.key in breadths]
            found = self._measure(self.measure_old, breadths)
            self.old = _joined(self.old, [result for result in found if _answers(result, asked)])

    def _measure(self, measure: Measure, breadths: dict[Key, Breadth]) -> Sequence[Result]:
        asked = [result for result in self.new if result.key in breadths and result.status is not Status.PASS]
        turns = frozenset(turn for result in asked for turn in self.turns_for(result, breadths[result.key]))
        results = measure({result.rule.step for result in asked}, turns)
        # Without a turn, step 5 was only to try the journeys and to watch.
        return [result for result in results if turns or result.rule != no_evidence(Step.SURVIVES)]


def _key(result: Result) -> Key:
    return result.key


def _is_refuted(finding: Result, again: Sequence[Result], changes: Changes) -> bool:
    """Whether another run has looked for it, and has not found it. Its aspect may be the drill that came first."""

    def is_alike(result: Result) -> bool:
        return result.rule.name == finding.rule.name and result.subject == finding.subject

    is_blind = any(result.rule in {unfinished(finding.rule.step), no_evidence(finding.rule.step)} for result in again)
    is_open = any(result.is_undecided and result.subject == finding.subject for result in again)
    return not (is_blind or is_open or any(map(is_alike, (*changes.worse, *changes.undecided))))


def _answers(result: Result, asked: Iterable[Result]) -> bool:
    """Whether it bears on one of these. What else a partial run finds would pass for a finding that got better."""
    for each in asked:
        step = each.rule.step
        if result.rule in {unfinished(step), no_evidence(step)}:
            return True
        if result.rule.name in IN_ANY_ROLLOUT.get(each.rule.name, ()) and result.status is Status.FAIL:
            return True
        if (result.rule.step, result.rule.name) == (step, each.rule.name) and result.subject in {each.subject, ""}:
            return True
    return False


def _joined(earlier: Sequence[Result], later: Sequence[Result]) -> list[Result]:
    """One side's results of two runs. What has failed in either has failed, and a verdict replaces an UNKNOWN."""

    def rank(results: Sequence[Result]) -> tuple[int, int, float]:
        failures = [result for result in results if result.status is Status.FAIL]
        has_verdict = any(result.status is not Status.UNKNOWN for result in results)
        worst = min((result.severity.rank for result in failures), default=0)
        return int(has_verdict) + bool(failures), -worst, sum(sum(result.extent.values()) for result in failures)

    by_key: dict[tuple[Step, Key], list[Result]] = defaultdict(list)
    for result in later:
        by_key[result.rule.step, result.key].append(result)
    joined = []
    replaced = set()
    for key, results in by_key.items():
        before = [result for result in earlier if (result.rule.step, result.key) == key]
        best, other = (results, before) if not before or rank(results) > rank(before) else (before, results)
        drills = (drill for result in other if result.status is Status.FAIL for drill in result.facts.drills)
        joined += [_with_drills(best[0], drills), *best[1:]]
        replaced.add(key)
    return [*(result for result in earlier if (result.rule.step, result.key) not in replaced), *joined]


def _with_drills(result: Result, drills: Iterable[str]) -> Result:
    return replace(result, facts=replace(result.facts, drills=tuple(dict.fromkeys((*result.facts.drills, *drills)))))
