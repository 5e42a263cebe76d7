"""From findings to candidates for the patch, or to advice."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field

from sim.manifests.units.finding import Unit
from sim.result import Result
from sim.topology.problems import spell_path
from sim.verify.fixes.change import Change, Edit, Finding, NoPatchError, Verb, value_at
from sim.verify.fixes.rules.table import FIXES
from sim.verify.fixes.source_edits import Placer, SourceEdit, with_own
from sim.verify.fixes.tree import Tree
from sim.verify.fixes.yaml_editor import flow
from sim.verify.report.fixes import FixState

_LONGEST_VALUE = 400


@dataclass(eq=False)
class Candidate:
    """What is kept or withdrawn as one: the findings whose fixes edit the sources in the same way.

    ``changes`` has each with its unit. ``after``: what the proof measured in place of the findings.
    """

    title: str
    findings: list[Result]
    state: FixState = FixState.NOT_DRILLED
    why: str = ""
    changes: list[tuple[Unit, Change]] = field(default_factory=list)
    edits: tuple[SourceEdit, ...] = ()
    after: list[Result] = field(default_factory=list)
    follows: list[Candidate] = field(default_factory=list)
    """Those that have brought its findings to light."""

    @property
    def subjects(self) -> set[str]:
        edited = {str(edit.known) for _, change in self.changes for edit in change.edits}
        return edited | {each.subject for each in self.findings}

    def withdraw(self, why: str) -> None:
        self.state, self.why = FixState.WITHDRAWN, why

    def leave_to_user(self, obstacle: str) -> None:
        """With the edits in words."""
        unit, change = self.changes[0]
        edits = "; ".join(_in_words(each, unit) for each in change.edits)
        others = " The others need the same." * (len({each.subject for each in self.findings}) > 1)
        self.state, self.why = FixState.ADVICE, f"No patch: {obstacle}. {edits}.{others}"


def candidates_for(findings: Sequence[Result], units: Sequence[Unit], tree: Tree) -> list[Candidate]:
    """``units`` are those of the tree as it is now."""
    found: list[Candidate] = []
    for result in (each for each in findings if each.rule.name in FIXES):
        for candidate in _candidate(result, units, tree):
            if same := next((each for each in found if each.edits and each.edits == candidate.edits), None):
                same.findings += candidate.findings
                same.changes += candidate.changes
            else:
                found.append(candidate)
    return found


def _candidate(result: Result, units: Sequence[Unit], tree: Tree) -> Iterator[Candidate]:
    own = (each for each in units if not result.units or tree.as_given(each.name) in map(tree.as_given, result.units))
    named = ((unit, known) for unit in own for known in unit.inventory.objects if str(known) == result.subject)
    if (about := next(named, None)) is None:
        return
    unit, known = about
    try:
        change = FIXES[result.rule.name](Finding(result, known, unit.inventory))
    except NoPatchError as advice:
        yield Candidate(result.rule.title, [result], FixState.ADVICE, str(advice) or result.mend)
        return
    except (AttributeError, LookupError, TypeError, ValueError):  # an object of a shape that an API server refuses
        yield Candidate(result.rule.title, [result], FixState.ADVICE, result.mend)
        return
    if change is None or not change.edits:
        return
    candidate = Candidate(change.title, [result], changes=[(unit, change)])
    try:
        candidate.edits = tuple(map(Placer(unit, tree.read, tree.sources.release).place, change.edits))
    except NoPatchError as obstacle:
        candidate.leave_to_user(str(obstacle))
    yield candidate


def _in_words(edit: Edit, unit: Unit) -> str:
    data = unit.inventory.objects[edit.known]
    value = with_own(edit.value, edit.known.name, value_at(data, ("spec", "selector")))
    if isinstance(value, str) and "\n" in value:
        old = str(value_at(data, edit.path)).split("\n")
        text = f"have the line {', '.join(flow(each.strip()) for each in value.split(chr(10)) if each not in old)}"
        return f"Let {spell_path(edit.path)} of {edit.known.name} {text}"
    text, where = flow(value)[:_LONGEST_VALUE], f"{spell_path(edit.path)} of {edit.known.name}"
    return {
        Verb.SET: f"Set {where} to {text}",
        Verb.REMOVE: f"Remove {where}",
        Verb.APPEND: f"Add {text} to {where}",
        Verb.ADD_OBJECT: f"Add {text}",
    }[edit.verb]
