"""The table of steps, and the loop that runs them. Neither a finding nor an error in one step stops the others."""

from __future__ import annotations

import time
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import partial

from sim.errors import SimError
from sim.result import LIVE_STEPS, Origin, Result, Step, StepRun, all_results, unfinished
from sim.support.wording import Milestone
from sim.verify.context import Verification
from sim.verify.report.time_spent import RunPhase
from sim.verify.steps.accepted import accepted
from sim.verify.steps.results import StepFunction, accounting_step, judged, results_of

# Every step after the first is imported when it runs, so that a run loads the topology's model and the servers'
# drivers only if it needs them. The live steps return no results: they write history, which is judged afterwards.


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


def run_steps(context: Verification, *, accounts_for_symptoms: bool = True) -> Iterator[StepRun]:
    """Runs the selected steps in their order, and then removes what they have started.

    A step that is interrupted gives the results that it has. With ``--since``, the live steps may have nothing to do.
    """
    running = _without_idle_steps(context)
    try:
        yield from _run_and_account(running, accounts=accounts_for_symptoms)
        for step in context.steps:
            if step not in running.steps:
                yield StepRun(step, ())
        context.hooks.after_last_step()
    finally:
        context.state.stopwatch.begin(RunPhase.CLEANUP, "the cluster")
        try:
            context.state.resources.close()
        except SimError as error:
            context.note(f"not everything was removed: {error.what} Try: sim sweep")
        context.state.stopwatch.stop()


def _run_and_account(context: Verification, *, accounts: bool) -> Iterator[StepRun]:
    """Runs the steps, and yields their runs only at the end, also after Ctrl-C.

    One of them cannot be final before then: it gets the symptoms of the whole run, and the CronJobs' results.
    """
    runs: list[StepRun] = []
    try:
        for step in context.steps:
            runs.extend(_run_step(step, context))
        if accounts and context.state.is_deployed:
            _add_account(context, runs)
    finally:
        yield from runs


def _add_account(context: Verification, runs: list[StepRun]) -> None:
    """Accounts for the symptoms, runs the CronJobs, and replaces the run of the step that reports both."""
    from sim.verify.steps.account import close_account  # noqa: PLC0415
    from sim.verify.steps.cron_jobs import run_cron_jobs  # noqa: PLC0415

    def close(_context: Verification) -> Iterable[Result]:
        results = all_results(runs)
        close_account(context, results)
        run_cron_jobs(context, results)
        return ()

    step = accounting_step(context)
    index = context.steps.index(step)
    context.state.stopwatch.begin(RunPhase.CHECKING, "symptoms")
    earlier = runs[index]
    earlier_errors = [result for result in earlier.results if result.rule == unfinished(step)]
    for run in _timed_run(step, context, close, earlier_errors):
        runs[index] = replace(run, duration_s=earlier.duration_s + run.duration_s)


def _without_idle_steps(context: Verification) -> Verification:
    """Drops the live steps if ``--since`` has left them nothing to run."""
    if context.scope is None or context.scope.needs_cluster:
        return context
    return replace(context, steps=tuple(step for step in context.steps if step not in LIVE_STEPS))


def _run_step(step: Step, context: Verification) -> Iterator[StepRun]:
    context.say(Milestone(f"{step.number} {step.question}"))
    context.state.stopwatch.begin(RunPhase.CHECKING, f"step {step.number}")
    return _timed_run(step, context, STEPS[step])


def _timed_run(
    step: Step, context: Verification, work: StepFunction, earlier_errors: Sequence[Result] = ()
) -> Iterator[StepRun]:
    """Does the work, judges the step's history, and yields exactly one run.

    It is a generator so that after Ctrl-C it can hand over the run, and then pass the interrupt on.
    ``earlier_errors`` say why earlier work of this step did not finish. Later errors follow from them, and are dropped.
    """
    began_s = time.monotonic()
    results: list[Result] = []
    try:
        results.extend(results_of(step, context, work))
    except KeyboardInterrupt:
        results.append(unfinished(step).unknown("", "Interrupted.", origin=Origin.SIM))
        raise
    finally:
        if earlier_errors:
            results = list(earlier_errors)
        # The work of a live step only writes history, so any result of it says that it ended early.
        is_finished = not results
        from_history = results_of(step, context, partial(judged, step, finished=is_finished))
        results = [*from_history, *results]
        yield StepRun(step, tuple(results), time.monotonic() - began_s)
    context.hooks.on_results(step, results)
