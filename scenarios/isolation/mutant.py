"""Runs one mutation: weaken a permission on the running stack, run the checks, and restore it."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, replace

from sim.checks import operations as ops
from sim.errors import SimError
from sim.history import History, Observation, Outcome
from sim.scenario import ScenarioContext

from .checks.mutations import AFTER, BEFORE

Probe = Callable[[ScenarioContext], None]
Probes = Mapping[str, Probe]


@dataclass(frozen=True, slots=True)
class Mutant:
    """``loosen`` weakens a permission; ``undo`` restores the state that was found, even after an incomplete change.

    ``probes`` are the parts of checks that this mutation can affect, by the check's name. Only these are run.
    ``obstacle``: why it is not applied, such as an account of that name that is not sim's to drop.
    """

    name: str
    operator: str
    target: str
    loosen: Callable[[], object]
    undo: Callable[[], object]
    probes: Probes
    obstacle: str = ""


def play(context: ScenarioContext, control: Probes, mutants: Iterable[Mutant]) -> None:
    """Run all checks unchanged, then the affected ones for each mutant, then all checks unchanged again."""
    context.record(ops.INTENT, "", Outcome.OK, tries=list(control))
    for check, whole in control.items():
        _probe(context, BEFORE, check, whole)
    for mutant in mutants:
        if mutant.obstacle:
            _record(context, mutant, Outcome.INDETERMINATE, f"not applied: {mutant.obstacle}")
            continue
        try:
            with context.undoing(f"this no longer holds: {mutant.name}", mutant.undo):
                mutant.loosen()
                for check, probe in mutant.probes.items():
                    _probe(context, mutant.name, check, probe)
        except SimError as error:
            _record(context, mutant, Outcome.INDETERMINATE, str(error))
        else:
            _record(context, mutant, Outcome.OK, "")
    for check, whole in control.items():
        _probe(context, AFTER, check, whole)


def _record(context: ScenarioContext, mutant: Mutant, outcome: Outcome, message: str) -> None:
    context.record(ops.MUTANT, mutant.target, outcome, name=mutant.name, operator=mutant.operator, message=message)


def _probe(context: ScenarioContext, mutant: str, check: str, probe: Probe) -> None:
    """Run a check or a part of it, and store its observations under the mutant's name."""
    inner = History()
    try:
        probe(replace(context, history=inner))
    finally:
        for seen in inner:
            detail = {"mutant": mutant, "check": check, "op": seen.op, "detail": dict(seen.detail)}
            context.history.append(
                Observation(seen.t_s, context.scenario, seen.actor, ops.SEEN, seen.target, seen.outcome, detail)
            )
