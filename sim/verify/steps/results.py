"""Collects a step's results. An error that ends it early becomes one of them."""

from __future__ import annotations

import traceback
from collections.abc import Callable, Iterable, Iterator
from functools import partial

from sim.errors import SimError
from sim.result import Origin, Result, Step, unfinished
from sim.verify.checks.judge import judge_step
from sim.verify.context import Verification

StepFunction = Callable[[Verification], Iterable[Result]]


def tell_so_far(step: Step, context: Verification) -> None:
    """For a live step that takes minutes."""
    context.found(step, results_of(step, context, partial(judged_so_far, step)))


def judged_so_far(step: Step, context: Verification) -> Iterable[Result]:
    return judged(step, context, finished=False)


def judged(step: Step, context: Verification, *, finished: bool) -> Iterable[Result]:
    return judge_step(step, context.steps, context.evidence(), finished=finished) if context.evidence else ()


def results_of(step: Step, context: Verification, function: StepFunction) -> Iterator[Result]:
    try:
        yield from function(context)
    except SimError as error:
        evidence = filter(None, [error.evidence])
        yield unfinished(step).unknown("", error.what, *evidence, mend=error.next_step, origin=Origin.SIM)
    except Exception as error:  # noqa: BLE001 - a defect in one step must not cost the results of the others
        saved = context.folder / f"{step}-traceback.txt"
        saved.write_text(traceback.format_exc(), encoding="utf-8", errors="replace")
        message = f"internal error in sim: {type(error).__name__}: {error}"
        yield unfinished(step).unknown("", message, mend=f"report it with {saved}", origin=Origin.SIM)
