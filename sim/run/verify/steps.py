"""The table of steps, and running them: each goes on after a finding, and none ends the others."""

from __future__ import annotations

import importlib
import time
import traceback
from collections.abc import Callable, Iterable, Iterator, Mapping
from functools import partial

from sim.checks.verify.live.judging import LIVE_STEPS, judge_step
from sim.errors import SimError
from sim.result import Origin, Result, Step, StepRun, unfinished
from sim.run.verify.accepted import accepted
from sim.run.verify.as_documented import as_documented
from sim.run.verify.context import Verification

StepFunction = Callable[[Verification], Iterable[Result]]


def _live(module: str, function: str) -> StepFunction:
    """Loaded when it runs: the servers' drivers would double the time that steps 1 and 2 take to begin.

    It only writes history. That is judged afterwards, also when the step was cut short.
    """

    def step(context: Verification) -> Iterable[Result]:
        getattr(importlib.import_module(f"sim.run.verify.live.{module}"), function)(context)
        return ()

    return step


STEPS: Mapping[Step, StepFunction] = {
    Step.ACCEPTED: accepted,
    Step.DOCUMENTED: as_documented,
    Step.STARTS: _live("starting", "starts"),
    Step.ISOLATED: _live("isolating", "isolated"),
    Step.SURVIVES: _live("surviving", "survives"),
    Step.FAST: _live("rates", "fast_enough"),
}


def run_steps(context: Verification, last: Callable[[], None] = lambda: None) -> Iterator[StepRun]:
    """Runs the selected steps in their order, calls ``last``, and then removes what they have started.

    A step that is interrupted gives the results that it has.
    """
    steps = context.steps
    if context.scope and not context.scope.needs_cluster:  # step 1 asks an API server alone
        context.steps = tuple(each for each in steps if each not in LIVE_STEPS)
        context.server = context.server is not False
    try:
        for step in context.steps:
            context.say(f"{step.number} {step.question}")
            began_s, results = time.monotonic(), list[Result]()
            try:
                results.extend(results_of(step, context, STEPS[step]))
            except KeyboardInterrupt:
                results.append(unfinished(step).unknown("", "Interrupted.", origin=Origin.SIM))
                raise
            finally:
                results[:0] = results_of(step, context, partial(_judged, step, finished=not results))
                yield StepRun(step, tuple(results), time.monotonic() - began_s)
            context.found(step, results)
        yield from (StepRun(step, ()) for step in steps[len(context.steps) :])
        last()
    finally:
        context.steps = steps
        try:
            context.resources.close()
        except SimError as error:
            context.notes.append(f"not everything was removed: {error.what} Try: sim sweep")


def tell_so_far(step: Step, context: Verification) -> None:
    """For a live step that takes minutes."""
    context.found(step, results_of(step, context, partial(judged_so_far, step)))


def judged_so_far(step: Step, context: Verification) -> Iterable[Result]:
    return _judged(step, context, finished=False)


def _judged(step: Step, context: Verification, *, finished: bool) -> Iterable[Result]:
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
