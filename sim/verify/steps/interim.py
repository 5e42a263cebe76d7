"""Passes on what a live step has found while it is still running."""

from __future__ import annotations

import math
from collections.abc import Iterable, Mapping
from dataclasses import replace
from functools import partial

from sim.result import Result, Step
from sim.verdict import Status
from sim.verify.checks.judge import judge_step
from sim.verify.checks.survives.journeys.rules import may_be_withdrawn
from sim.verify.context import Verification
from sim.verify.events.event import TrackId, track_of
from sim.verify.steps.results import results_of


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
