"""The table of steps, and running them: each goes on after a finding, and none ends the others."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterable, Iterator, Mapping

from sim.checks.verify.result import Origin, Result, Step, StepRun, unfinished
from sim.errors import SimError
from sim.run.verify.as_documented import as_documented
from sim.run.verify.context import Verification

STEPS: Mapping[Step, Callable[[Verification], Iterable[Result]]] = {
    # Step.ACCEPTED
    Step.DOCUMENTED: as_documented,
    #
    # Step.STARTS
    # Step.ISOLATED
    # Step.SURVIVES
    # Step.FAST
}


def run_steps(context: Verification) -> Iterator[StepRun]:
    """Runs the selected steps in their order, and then removes what they have started."""
    with context.resources:
        for step in context.steps:
            context.say(f"{step.number} {step.question}")
            began_s = time.monotonic()
            results = tuple(_results(step, context))
            yield StepRun(step, results, time.monotonic() - began_s)


def _results(step: Step, context: Verification) -> Iterator[Result]:
    if step not in STEPS:
        yield unfinished(step).unknown("", "This version of sim does not have this step.", origin=Origin.SIM)
        return
    try:
        yield from STEPS[step](context)
    except SimError as error:
        evidence = filter(None, [error.evidence])
        yield unfinished(step).unknown("", error.what, *evidence, mend=error.next_step, origin=Origin.SIM)
