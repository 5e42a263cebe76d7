"""The table of steps, and running them: each goes on after a finding, and none ends the others."""

from __future__ import annotations

import time
import traceback
from collections.abc import Callable, Iterable, Iterator, Mapping

from sim.checks.verify.result import Origin, Result, Step, StepRun, unfinished
from sim.errors import SimError
from sim.run.verify.accepted import accepted
from sim.run.verify.as_documented import as_documented
from sim.run.verify.context import Verification
from sim.run.verify.live.isolating import isolated
from sim.run.verify.live.rates import fast_enough
from sim.run.verify.live.starting import starts
from sim.run.verify.live.surviving import survives

STEPS: Mapping[Step, Callable[[Verification], Iterable[Result]]] = {
    Step.ACCEPTED: accepted,
    Step.DOCUMENTED: as_documented,
    Step.STARTS: starts,
    Step.ISOLATED: isolated,
    Step.SURVIVES: survives,
    Step.FAST: fast_enough,
}


def run_steps(context: Verification) -> Iterator[StepRun]:
    """Runs the selected steps in their order, and then removes what they have started."""
    try:
        for step in context.steps:
            context.say(f"{step.number} {step.question}")
            began_s = time.monotonic()
            results = tuple(_results(step, context))
            yield StepRun(step, results, time.monotonic() - began_s)
    finally:
        try:
            context.resources.close()
        except SimError as error:
            context.notes.append(f"not everything was removed: {error.what} Try: sim sweep")


def _results(step: Step, context: Verification) -> Iterator[Result]:
    if step not in STEPS:
        yield unfinished(step).unknown("", "This version of sim does not have this step.", origin=Origin.SIM)
        return
    try:
        yield from STEPS[step](context)
    except SimError as error:
        evidence = filter(None, [error.evidence])
        yield unfinished(step).unknown("", error.what, *evidence, mend=error.next_step, origin=Origin.SIM)
    except Exception as error:  # noqa: BLE001 - a defect in one step must not cost the results of the others
        saved = context.folder / f"{step}-traceback.txt"
        saved.write_text(traceback.format_exc(), encoding="utf-8", errors="replace")
        message = f"internal error in sim: {type(error).__name__}: {error}"
        yield unfinished(step).unknown("", message, mend=f"report it with {saved}", origin=Origin.SIM)
