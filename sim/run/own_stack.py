"""Runs the scenarios that want a stack of their own before a run's other scenarios, and removes that stack.

A replicated database takes CPU time even when it is idle, and loses members when a load test starves it.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import AbstractContextManager, contextmanager
from dataclasses import replace
from datetime import UTC, datetime

from sim.backends.stack_under_test import StackUnderTest
from sim.errors import SimError
from sim.record import RECORD_FILE
from sim.report.write import PAGE_FILE
from sim.run.execution import EarlierPart, Run
from sim.scenario import Scenario

OpenStack = AbstractContextManager[tuple[StackUnderTest, Mapping[str, float]]]
"""Starts a stack; gives it with the seconds that each step of the start took."""


def set_apart(scenarios: Sequence[Scenario]) -> tuple[Scenario, ...]:
    """Those that want their own stack, unless all do."""
    apart = tuple(scenario for scenario in scenarios if scenario.own_stack)
    return apart if len(apart) < len(scenarios) else ()


@contextmanager
def after_own_stack(
    run: Run, apart: Sequence[Scenario], opened: OpenStack, say: Callable[[str], None]
) -> Iterator[Run]:
    """Run ``apart`` on the stack, and give the rest of the run. If that ends without a report, write one."""
    part = EarlierPart(frozenset(scenario.name for scenario in apart), datetime.now(UTC))
    interrupt = None
    say(f"first, on a separate stack: {len(apart)} of {len(run.scenarios)} scenarios")
    try:
        with opened as (stack, durations):
            result, spent, interrupt = replace(run, resets=True).observe(stack, apart)
            part = replace(part, results=(result,), durations={**durations, **spent})
    except KeyboardInterrupt as error:
        interrupt = error
    except SimError as error:
        if part.results:
            raise  # the stack could not be removed
        say(f"That stack did not start, so its scenarios are UNKNOWN: {error.what}")
        run.record_rig_fault(apart, str(error), 0.0)
    rest = replace(run, earlier=part)
    try:
        if interrupt is not None:
            raise interrupt
        yield rest
    except (KeyboardInterrupt, SimError) as error:
        if part.results and not (run.directory / RECORD_FILE).exists():
            if isinstance(error, SimError):
                rest.record_rig_fault(rest.remaining, str(error), rest.earlier_s)
                say(f"Report of the scenarios that ran before: {run.directory / PAGE_FILE}")
            rest.report((), part.started_at, {}, interrupted=isinstance(error, KeyboardInterrupt))
        raise
