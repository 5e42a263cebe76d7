"""Collects a step's results. An error that ends it early becomes one of them."""

from __future__ import annotations

import traceback
from collections.abc import Callable, Iterable, Iterator

from sim.errors import SimError
from sim.result import Origin, Result, Step, StepRun, unfinished
from sim.support.gated_output import write_gated
from sim.support.redaction import GATE
from sim.verify.context import Verification

StepFunction = Callable[[Verification], Iterable[Result]]


def accounting_step(context: Verification) -> Step:
    """Returns the live step that reports routes and symptoms. An upgrade's old side may not have step 5."""
    if Step.SURVIVES in context.steps and not context.options.only_upgrades:
        return Step.SURVIVES
    return Step.STARTS if Step.STARTS in context.steps else context.steps[-1]


def judged(step: Step, context: Verification, *, finished: bool) -> Iterable[Result]:
    """The step's results that follow from the history."""
    if context.state.evidence is None:
        return ()
    from sim.verify.checks.judge import judge_step  # noqa: PLC0415 - it imports every check of the live steps

    return judge_step(step, context.steps, context.state.evidence(), finished=finished)


def unfinished_run(step: Step, why: str) -> StepRun:
    return StepRun(step, (unfinished(step).unknown("", why, origin=Origin.SIM),))


def results_of(step: Step, context: Verification, function: StepFunction) -> Iterator[Result]:
    """The results of ``function``, and an UNKNOWN one for an error that ends it."""
    try:
        yield from function(context)
    except SimError as error:
        evidence = [error.evidence] if error.evidence else []
        yield unfinished(step).unknown("", error.what, *evidence, fix=error.next_step, origin=Origin.SIM)
    except Exception as error:  # noqa: BLE001 - a defect in one step must not cost the results of the others
        file = context.folder / f"{step}-traceback.txt"
        write_gated(file, GATE.redact(traceback.format_exc()))
        message = f"internal error in sim: {type(error).__name__}: {error}"
        yield unfinished(step).unknown("", message, fix=f"report it with {file}", origin=Origin.SIM)
