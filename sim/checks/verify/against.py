"""What got worse and what got better between two verifications."""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Collection, Sequence
from dataclasses import dataclass, replace

from sim.checks.verify.outcome import no_evidence
from sim.checks.verify.result import Result, Step, unfinished
from sim.verdict import Status

# kustomize ends the name of a generated Secret or ConfigMap with a hash of its content.
_HASH = re.compile(r"^((?:Secret|ConfigMap) .*)-[2456789bcdfghkmt]{10}$")
_NUMBER = re.compile(r"(?<![\w-])\d+")
_Key = tuple[str, str, str]


@dataclass(frozen=True, slots=True)
class Changes:
    """``better`` are results of the old side. ``undecided`` are new ones that cannot be compared.

    ``unchanged`` counts the failures of both sides.
    """

    worse: tuple[Result, ...]
    better: tuple[Result, ...]
    undecided: tuple[Result, ...]
    unchanged: int

    @property
    def status(self) -> Status:
        return Status.FAIL if self.worse else Status.UNKNOWN if self.undecided else Status.PASS


def compare_results(old: Sequence[Result], new: Sequence[Result], *, new_is_whole: bool = True) -> Changes:
    """Without ``new_is_whole``, parts of the new side could not be read: a finding that is gone is then no progress."""
    failed_before = _failures(old)
    unknown_before, unknown_now = (
        {_key(each) for each in side if each.status is Status.UNKNOWN} for side in (old, new)
    )
    unfinished_before, unfinished_now = _unfinished(old), _unfinished(new)
    worse, better, undecided, unchanged = [], [], [], 0
    for each in new:
        key = _key(each)
        if each.status is Status.UNKNOWN and not each.beyond_fidelity:
            if key not in unknown_before or each.rule in {unfinished(each.rule.step), no_evidence(each.rule.step)}:
                undecided.append(each)
        elif each.status is Status.FAIL:
            before = failed_before[key].pop(0) if failed_before[key] else None
            if each.accepted:
                continue
            if before is None and (key in unknown_before or each.rule.step in unfinished_before):
                undecided.append(_with_evidence(each, "the old side could not be judged in this"))
            elif before is None:
                worse.append(each)
            elif _exceeds(each, before):
                worse.append(_with_evidence(each, f"before: {before.found or before.message}"))
            elif _exceeds(before, each):
                better.append(_with_evidence(before, f"now: {each.found or each.message}"))
            else:
                unchanged += 1
    gone = (each for key, left in failed_before.items() if key not in unknown_now for each in left)
    better += (each for each in gone if each.rule.step not in unfinished_now)
    return Changes(tuple(worse), tuple(better) if new_is_whole else (), tuple(undecided), unchanged)


def _failures(results: Sequence[Result]) -> dict[_Key, list[Result]]:
    found: dict[_Key, list[Result]] = defaultdict(list)
    for each in results:
        if each.status is Status.FAIL:
            found[_key(each)].append(each)
    return found


def _key(result: Result) -> _Key:
    """The audit's findings have no aspect: their messages tell them apart, whatever numbers are in them."""
    aspect = result.aspect or (_NUMBER.sub("", result.message) if result.rule.step is Step.ACCEPTED else "")
    return f"{result.rule.step} {result.rule.name}", _HASH.sub(r"\1", result.subject), aspect


def _unfinished(results: Sequence[Result]) -> Collection[Step]:
    return {each.rule.step for each in results if each.rule.name == unfinished(each.rule.step).name}


def _exceeds(one: Result, other: Result) -> bool:
    """A report of an earlier release has no extent in step 4."""
    is_comparable = other.extent or one.rule.step is not Step.ISOLATED
    grown = bool(is_comparable) and any(amount > other.extent.get(part, 0) for part, amount in one.extent.items())
    return grown or one.severity.rank < other.severity.rank


def _with_evidence(result: Result, line: str) -> Result:
    return replace(result, evidence=(*result.evidence, line))
