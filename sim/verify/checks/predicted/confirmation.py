"""A finding that was predicted and then measured is one finding."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from sim.result import Result, Step, StepRun
from sim.verdict import Status


def settled(runs: Sequence[StepRun]) -> list[StepRun]:
    """Without the predictions that a drill has confirmed or withdrawn. One that it could not decide stays."""
    results = [each for run in runs for each in run.results]
    predicted = {each.key: each for each in results if each.rule.step is Step.ACCEPTED and each.status is Status.FAIL}
    decided = {each.key for each in results if each.rule.step is Step.SURVIVES and each.status is not Status.UNKNOWN}

    def kept(run: StepRun) -> tuple[Result, ...]:
        if run.step is Step.ACCEPTED:
            return tuple(each for each in run.results if each.key not in decided)
        return tuple(_answering(each, predicted.get(each.key)) if each.key in decided else each for each in run.results)

    return [replace(run, results=kept(run)) for run in runs]


def _answering(measured: Result, predicted: Result | None) -> Result:
    if predicted is None or measured.status is Status.UNKNOWN:
        return measured
    verb = "confirms" if measured.status is Status.FAIL else "withdraws"
    own = (each for each in measured.evidence if each != predicted.message)
    return replace(measured, evidence=(*own, f"this {verb} what step 1 predicted: {predicted.message}"))
