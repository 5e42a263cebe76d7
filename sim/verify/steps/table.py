"""The table of steps, and running them: each goes on after a finding, and none ends the others."""

from __future__ import annotations

import time
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import partial

from sim.errors import SimError
from sim.result import LIVE_STEPS, Origin, Result, Step, StepRun, unfinished
from sim.verify.context import Verification
from sim.verify.report.time_spent import RunPhase
from sim.verify.steps.accepted import accepted
from sim.verify.steps.results import StepFunction, accounting_step, judged, results_of

# The live steps only write history. They are imported when they run: the servers' drivers would double the time that
# steps 1 and 2 take to begin.


def _documented(context: Verification) -> Iterable[Result]:
    from sim.verify.steps.documented import as_documented  # noqa: PLC0415

    return as_documented(context)


def _starts(context: Verification) -> Iterable[Result]:
    from sim.verify.steps.starts import starts  # noqa: PLC0415

    starts(context)
    return ()


def _isolated(context: Verification) -> Iterable[Result]:
    from sim.verify.steps.isolated import isolated  # noqa: PLC0415

    isolated(context)
    return ()


def _survives(context: Verification) -> Iterable[Result]:
    from sim.verify.steps.survives import survives  # noqa: PLC0415

    survives(context)
    return ()


def _fast(context: Verification) -> Iterable[Result]:
    from sim.verify.steps.fast import fast_enough  # noqa: PLC0415

    fast_enough(context)
    return ()


STEPS: Mapping[Step, StepFunction] = {
    Step.ACCEPTED: accepted,
    Step.DOCUMENTED: _documented,
    Step.STARTS: _starts,
    Step.ISOLATED: _isolated,
    Step.SURVIVES: _survives,
    Step.FAST: _fast,
}


def run_steps(context: Verification) -> Iterator[StepRun]:
    """Runs the selected steps in their order, and then removes what they have started.

    A step that is interrupted gives the results that it has. With ``--since``, the live steps may have nothing to do.
    """
    running = _without_idle_steps(context)
    try:
        yield from _run_and_account(running)
        yield from (StepRun(step, ()) for step in context.steps if step not in running.steps)
        context.hooks.after_last_step()
    finally:
        context.state.stopwatch.begin(RunPhase.CLEANUP, "the cluster")
        try:
            context.state.resources.close()
        except SimError as error:
            context.note(f"not everything was removed: {error.what} Try: sim sweep")
        context.state.stopwatch.stop()


def _run_and_account(context: Verification) -> Iterator[StepRun]:
    """Holds the runs back until the end, when one of them gets the symptoms of all, and the CronJobs' results."""
    runs: list[StepRun] = []
    try:
        for step in context.steps:
            runs.extend(_run_step(step, context))
        if context.state.is_deployed:
            _add_account(context, runs)
    finally:
        yield from runs


def _add_account(context: Verification, runs: list[StepRun]) -> None:
    from sim.verify.steps.account import close_account  # noqa: PLC0415
    from sim.verify.steps.cron_jobs import run_cron_jobs  # noqa: PLC0415

    def close(_context: Verification) -> Iterable[Result]:
        results = [result for run in runs for result in run.results]
        close_account(context, results)
        run_cron_jobs(context, results)
        return ()

    step = accounting_step(context)
    index = context.steps.index(step)
    context.state.stopwatch.begin(RunPhase.CHECKING, "symptoms")
    earlier = runs[index]
    for run in _timed_run(
        step, context, close, [result for result in earlier.results if result.rule == unfinished(step)]
    ):
        runs[index] = replace(run, duration_s=earlier.duration_s + run.duration_s)


def _without_idle_steps(context: Verification) -> Verification:
    if context.scope is None or context.scope.needs_cluster:
        return context
    return replace(context, steps=tuple(step for step in context.steps if step not in LIVE_STEPS))


def _run_step(step: Step, context: Verification) -> Iterator[StepRun]:
    context.say(f"{step.number} {step.question}")
    context.state.stopwatch.begin(RunPhase.CHECKING, f"step {step.number}")
    return _timed_run(step, context, STEPS[step])


def _timed_run(
    step: Step, context: Verification, work: StepFunction, errors: Sequence[Result] = ()
) -> Iterator[StepRun]:
    """Yields the step's one run. As a generator it can hand that over after Ctrl-C, and then pass the interrupt on.

    ``errors``: why earlier work of this step did not finish. What follows from that is not told again.
    """
    began_s = time.monotonic()
    results: list[Result] = []
    try:
        results.extend(results_of(step, context, work))
    except KeyboardInterrupt:
        results.append(unfinished(step).unknown("", "Interrupted.", origin=Origin.SIM))
        raise
    finally:
        results = list(errors) or results
        from_history = results_of(step, context, partial(judged, step, finished=not results))
        results = [*from_history, *results]
        yield StepRun(step, tuple(results), time.monotonic() - began_s)
    context.hooks.on_results(step, results)
