"""Judges a trial: whether the results on the patched copy confirm a candidate. Pure."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from dataclasses import dataclass

from sim.facts import Problem
from sim.manifests.read.objects import Objects
from sim.manifests.units.finding import Unit
from sim.result import Result, Step, unfinished
from sim.verdict import Status
from sim.verify.fixes.candidates import STATIC_STEPS, Candidate
from sim.verify.fixes.change import Edit, Verb, value_at
from sim.verify.fixes.source_edits import uses_own
from sim.verify.report.fixes import FixState

ResultKey = tuple[str, str, str]


@dataclass(frozen=True, slots=True)
class FixTrial:
    """The copy of the manifests with some candidates in it, and what the steps have found there."""

    units: Sequence[Unit]
    results: Sequence[Result]

    @property
    def failures(self) -> dict[ResultKey, Result]:
        return {result.key: result for result in self.results if result.status is Status.FAIL}

    def errors_beside(self, expected: Collection[ResultKey]) -> list[Result]:
        return [result for result in self.results if _is_error(result) and result.key not in expected]


def _is_error(result: Result) -> bool:
    return result.status is Status.FAIL and result.severity.is_error


def error_keys(results: Sequence[Result]) -> set[ResultKey]:
    return {result.key for result in results if _is_error(result)}


def revived_subjects(before: Sequence[Result], after: Sequence[Result]) -> set[str]:
    """The objects that had an error in step 3, and that pass it with the patch."""

    def failing(results: Sequence[Result]) -> set[str]:
        return {result.subject for result in results if result.rule.step is Step.STARTS and _is_error(result)}

    passing = {result.subject for result in after if result.rule.step is Step.STARTS and result.status is Status.PASS}
    return (failing(before) & passing) - failing(after)


def measured_findings(candidate: Candidate) -> list[Result]:
    """Its findings that come from a live step."""
    return [finding for finding in candidate.findings if finding.rule.step not in STATIC_STEPS]


def static_fault(candidate: Candidate, trial: FixTrial) -> str:
    """Why steps 1 and 2 do not confirm the candidate; empty if they do."""
    for result in trial.results:
        if result.rule == unfinished(result.rule.step):
            return f"It could not be checked: {result.message}"
    keys = {finding.key for finding in candidate.findings}
    own_units = {unit.name for unit, _ in candidate.changes}
    for result in trial.results:
        is_in_own_unit = not result.units or not own_units.isdisjoint(result.units)
        if result.status is Status.FAIL and result.key in keys and is_in_own_unit:
            return f"The finding remains: {result.message}"
    objects = {unit.name: unit.inventory.objects for unit in trial.units}
    for unit, change in candidate.changes:
        if not change.is_by_switch and any(_is_overridden(edit, objects.get(unit.name, {})) for edit in change.edits):
            return "Another patch or a template overrides it."
    return ""


def _is_overridden(edit: Edit, objects: Objects) -> bool:
    """Whether the rendered object lacks what the edit has written to its source."""
    if edit.object_id not in objects or uses_own(edit):
        return False
    value = value_at(objects[edit.object_id], edit.path)
    if edit.verb is Verb.SET and isinstance(edit.value, int) and value != edit.value:
        return True
    is_list_item = bool(edit.path) and isinstance(edit.path[-1], int)
    return edit.verb is not Verb.REMOVE and not is_list_item and value is None


def live_fault(candidate: Candidate, trial: FixTrial) -> str:
    """Says which of its measured findings remains, and notes all such in the candidate; empty if none does."""
    failures = trial.failures
    candidate.after = [failures[finding.key] for finding in measured_findings(candidate) if finding.key in failures]
    return f"The finding remains: {candidate.after[0].message}" if candidate.after else ""


def conclude(candidate: Candidate, results: Sequence[Result], upgrade_doubt: str) -> None:
    """Marks the candidate as proved if each of its measured findings is a PASS now, and the upgrade leaves no doubt.

    That a finding is missing proves nothing: its step must have judged the same object.
    """
    proofs = []
    for finding in measured_findings(candidate):
        if doubts := _doubts(finding, results):
            candidate.doubt = doubts[0].message
            return
        proof = _passed_instead(finding, results)
        if proof is None:
            candidate.doubt = "nothing measured it"
            return
        proofs.append(proof)
    candidate.after = proofs
    candidate.doubt = upgrade_doubt
    if not upgrade_doubt:
        candidate.state = FixState.PROVED


def removed_consequences(candidate: Candidate, before: Sequence[Result], after: Sequence[Result]) -> list[Result]:
    """The journeys' losses on a server whose own loss the candidate has fixed, as far as they are a PASS now."""
    repaired = {finding.subject for finding in candidate.findings if finding.numbers.get("lost")}
    passed = {result.key for result in after if result.status is Status.PASS}
    losses = (result for result in before if result.facts.problem is Problem.STORED_DATA_LOST)
    return [loss for loss in losses if loss.subject in repaired and loss.key in passed]


def _doubts(finding: Result, results: Sequence[Result]) -> list[Result]:
    """What is UNKNOWN of the finding's rule or drill on its subject, and why its step did not finish."""
    on_subject = _results_on_same_subject(finding, results)
    same_drill = [result for result in on_subject if result.aspect and result.aspect == finding.aspect]
    related = (*_results_of_same_rule(finding, on_subject), *same_drill)
    unknown = [result for result in related if result.status is Status.UNKNOWN]
    return unknown + [result for result in results if result.rule == unfinished(finding.rule.step)]


def _passed_instead(finding: Result, results: Sequence[Result]) -> Result | None:
    """The PASS that stands in the finding's place. For a rule that reports no PASS, any of its step will do."""
    on_subject = _results_on_same_subject(finding, results)
    same_rule = _results_of_same_rule(finding, on_subject)
    if finding.rule.promise and not same_rule:
        return None
    passed = [result for result in same_rule or on_subject if result.status is Status.PASS]
    if not passed:
        return None
    return next((result for result in passed if result.key == finding.key), passed[0])


def _results_on_same_subject(finding: Result, results: Sequence[Result]) -> list[Result]:
    """The results of the finding's step on its subject."""
    return [result for result in results if result.subject == finding.subject and result.rule.step is finding.rule.step]


def _results_of_same_rule(finding: Result, results: Sequence[Result]) -> list[Result]:
    return [
        result for result in results if result.rule.name == finding.rule.name and result.aspect in {"", finding.aspect}
    ]
