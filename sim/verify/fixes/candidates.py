"""Turns findings into candidates for the patch, or into advice where sim cannot write the fix."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, field, replace

from sim.manifests.discover.operated import operator_of
from sim.manifests.units.finding import Unit
from sim.result import Result, Step
from sim.support.problems import spell_path
from sim.verdict import Fidelity
from sim.verify.fixes.change import Change, Edit, Finding, NoPatchError, Verb, value_at
from sim.verify.fixes.costs import with_deployment_costs
from sim.verify.fixes.placement import place_at_source
from sim.verify.fixes.rules.table import FIXES
from sim.verify.fixes.source_edits import SourceEdit, with_own
from sim.verify.fixes.tree import Tree
from sim.verify.fixes.yaml_editor import flow
from sim.verify.report.fixes import FixState

STATIC_STEPS = (Step.ACCEPTED, Step.DOCUMENTED)
_MAX_VALUE_LENGTH = 400


@dataclass(eq=False)
class Candidate:
    """The findings whose fixes edit the sources in the same way. They are kept or withdrawn together.

    ``changes`` pairs each change with its unit. ``after`` is what the proof measured in place of the findings.
    """

    title: str
    findings: list[Result]
    state: FixState = FixState.NOT_DRILLED
    why: str = ""
    changes: list[tuple[Unit, Change]] = field(default_factory=list)
    edits: tuple[SourceEdit, ...] = ()
    after: list[Result] = field(default_factory=list)
    follows: list[Candidate] = field(default_factory=list)
    """The candidates whose fixes have revealed these findings."""
    obstacle: str = ""
    """Why it stays out of the patch even if it works. It is tried all the same, so that the advice is right."""
    upgrade: list[Result] = field(default_factory=list)
    """What the upgrade drill has seen of it, the most telling result first."""
    doubt: str = ""
    """Why the proof on a cluster is UNKNOWN."""
    measured_costs: list[str] = field(default_factory=list)

    @property
    def risk(self) -> str:
        """How it could break a deployment that works today; empty if it cannot."""
        return next((change.risk for _, change in self.changes if change.risk), "")

    @property
    def costs(self) -> list[str]:
        return [*(change.cost for _, change in self.changes), *self.measured_costs]

    @property
    def subjects(self) -> set[str]:
        """The objects that it edits, and those that its findings are about."""
        edited = {str(edit.object_id) for _, change in self.changes for edit in change.edits}
        return edited | {finding.subject for finding in self.findings}

    @property
    def is_in_values(self) -> bool:
        return bool(self.edits) and all(edit.is_chart_value for edit in self.edits)

    def withdraw(self, why: str) -> None:
        self.state = FixState.WITHDRAWN
        self.why = why

    def leave_to_user(self, obstacle: str) -> None:
        """Turns the candidate into advice that describes its edits in words."""
        unit, change = self.changes[0]
        if self.is_in_values:
            instructions = list(dict.fromkeys(map(_describe_value, self.edits)))
        else:
            instructions = [_describe_edit(edit, unit) for edit in change.edits]
        self.state = FixState.ADVICE
        self.why = f"No patch: {obstacle}. {'; '.join(instructions)}."
        if len({finding.subject for finding in self.findings}) > 1 and not self.is_in_values:
            self.why += " The others need the same."


def candidates_for(findings: Sequence[Result], units: Sequence[Unit], tree: Tree) -> list[Candidate]:
    """The candidates for the findings whose rule has a fix. ``units`` are those of the tree as it is now."""
    candidates: list[Candidate] = []
    for result in (finding for finding in findings if finding.rule.name in FIXES):
        start_failure = _start_failure(result, findings)
        for unit in _units_of(result, units, tree):
            candidate = candidate_for(result, unit, tree, start_failure, is_beside_others=len(units) > 1)
            if candidate is None:
                continue
            if twin := _find_twin(candidate, candidates):
                twin.findings += [finding for finding in candidate.findings if finding not in twin.findings]
                twin.changes += candidate.changes
            else:
                candidates.append(candidate)
    return candidates


def _units_of(result: Result, units: Sequence[Unit], tree: Tree) -> Sequence[Unit]:
    """The units that a result is about. A live step is about the first."""
    if result.rule.step not in STATIC_STEPS:
        return units[:1]
    names = {tree.as_given(name) for name in result.units}
    return [unit for unit in units if not names or tree.as_given(unit.name) in names]


def _find_twin(candidate: Candidate, earlier: Sequence[Candidate]) -> Candidate | None:
    if not candidate.edits:
        return None
    return next((twin for twin in earlier if twin.edits == candidate.edits), None)


def _start_failure(result: Result, findings: Sequence[Result]) -> Result | None:
    """The error of step 3 on the result's subject, where no stand-in ran."""
    for finding in (result, *findings):
        is_real_error = finding.severity.is_error and finding.fidelity is not Fidelity.STAND_IN
        if finding.rule.step is Step.STARTS and finding.subject == result.subject and is_real_error:
            return finding
    return None


def candidate_for(
    result: Result, unit: Unit, tree: Tree, start_failure: Result | None, *, is_beside_others: bool
) -> Candidate | None:
    """For a finding whose rule has a fix. None if it is about no object of the unit, or there is nothing to change.

    ``is_beside_others``: the repository has more units than this one.
    """
    object_id = next((object_id for object_id in unit.inventory.objects if str(object_id) == result.subject), None)
    if object_id is None:
        return None
    if operator_of(object_id) and result.rule.step not in STATIC_STEPS:  # the fixes edit pod templates
        return _advice(result, result.fix)
    is_throwaway = is_beside_others and unit.is_for_development
    try:
        change = FIXES[result.rule.name](Finding(result, object_id, unit.inventory, start_failure, is_throwaway))
    except NoPatchError as advice:
        return _advice(result, str(advice) or result.fix)
    except (AttributeError, LookupError, TypeError, ValueError):  # an object of a shape that an API server rejects
        return _advice(result, result.fix)
    if change is None or not change.edits:
        return None
    return _place(result, with_deployment_costs(change, unit.inventory), unit, tree)


def _place(result: Result, change: Change, unit: Unit, tree: Tree) -> Candidate:
    """The candidate with its edits of files, or advice if there are none that make the change."""
    candidate = Candidate(change.title, [result, *change.also_fixes], changes=[(unit, change)])
    try:
        placement = place_at_source(change, unit, tree, is_error=result.severity.is_error)
    except NoPatchError as obstacle:
        candidate.leave_to_user(str(obstacle))
        return candidate
    return replace(candidate, changes=[(unit, placement.change)], edits=placement.edits, obstacle=placement.obstacle)


def _advice(result: Result, text: str) -> Candidate:
    return Candidate(result.rule.title, [result], state=FixState.ADVICE, why=text)


def _describe_value(edit: SourceEdit) -> str:
    """The edit of a values file as an instruction to the user."""
    name = spell_path(edit.path)
    if edit.verb is Verb.APPEND:
        return f"Add {flow(edit.value)[:_MAX_VALUE_LENGTH]} to the chart's value {name}"
    value = None if edit.verb is Verb.REMOVE else edit.value
    return f"Set the chart's value {name} to {flow(value)[:_MAX_VALUE_LENGTH]}"


def _describe_edit(edit: Edit, unit: Unit) -> str:
    """The edit as an instruction to the user."""
    data = unit.inventory.objects[edit.object_id]
    value = with_own(edit.value, edit.object_id.name, value_at(data, ("spec", "selector")))
    where = f"{spell_path(edit.path)} of {edit.object_id.name}"
    if isinstance(value, str) and "\n" in value:
        old_lines = str(value_at(data, edit.path)).split("\n")
        new_lines = [flow(line.strip()) for line in value.split("\n") if line not in old_lines]
        return f"Let {where} have the line {', '.join(new_lines)}"
    text = flow(value)[:_MAX_VALUE_LENGTH]
    return {
        Verb.SET: f"Set {where} to {text}",
        Verb.REMOVE: f"Remove {where}",
        Verb.APPEND: f"Add {text} to {where}",
        Verb.ADD_OBJECT: f"Add {text}",
    }[edit.verb]
