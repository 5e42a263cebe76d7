"""Collects a step's results. An error that ends it early becomes one of them."""

from __future__ import annotations

import math
import traceback
from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import replace
from functools import partial

from sim.errors import SimError
from sim.result import Origin, Result, Step, StepRun, unfinished
from sim.support.gated_output import write_gated
from sim.support.redaction import GATE
from sim.verdict import Status
from sim.verify.checks.judge import judge_step
from sim.verify.checks.survives.journeys.rules import may_be_withdrawn
from sim.verify.context import Verification
from sim.verify.events import operations as ops
from sim.verify.events.event import TrackId, track_of

StepFunction = Callable[[Verification], Iterable[Result]]


def accounting_step(context: Verification) -> Step:
    """Returns the live step that reports routes and symptoms. An upgrade's old side may not have step 5."""
    if Step.SURVIVES in context.steps and context.options.drills != (ops.UPGRADE,):
        return Step.SURVIVES
    return Step.STARTS if Step.STARTS in context.steps else context.steps[-1]


def tell_so_far(step: Step, context: Verification) -> None:
    """Passes on what a live step has found so far, since it takes minutes."""
    context.hooks.on_results(step, results_of(step, context, partial(judged_so_far, step)))


def tell_between_drills(context: Verification, until_s: Mapping[TrackId, float] | None = None) -> None:
    """Passes on only what is final: another attempt may decide what is unknown."""

    def final(_context: Verification) -> Iterable[Result]:
        results = judged_so_far(Step.SURVIVES, context, until_s)
        return (result for result in results if result.status is not Status.UNKNOWN and not may_be_withdrawn(result))

    context.hooks.on_results(Step.SURVIVES, results_of(Step.SURVIVES, context, final))


def judged_so_far(
    step: Step, context: Verification, until_s: Mapping[TrackId, float] | None = None
) -> Iterable[Result]:
    """``until_s``: the tracks that count, and up to when. A turn in progress would be judged on half of it."""
    if context.state.evidence is None:
        return ()
    evidence = context.state.evidence()
    if until_s is not None:
        settled = [seen for seen in evidence.observations if seen.t_s <= until_s.get(track_of(seen), -math.inf)]
        evidence = replace(evidence, observations=settled)
    return judge_step(step, context.steps, evidence, finished=False)


def judged(step: Step, context: Verification, *, finished: bool) -> Iterable[Result]:
    """The step's results that follow from the history."""
    if context.state.evidence is None:
        return ()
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
