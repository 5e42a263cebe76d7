"""A finding that was predicted and then measured is one finding."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace

from sim.result import Result, Step, StepRun
from sim.verdict import Status


def settled(runs: Sequence[StepRun]) -> list[StepRun]:
    """The runs without the predictions that a drill has confirmed or withdrawn. One that it could not decide stays."""
    results = [result for run in runs for result in run.results]
    predictions = {result.key: result for result in results if _is_prediction(result)}
    decided = {result.key for result in results if _is_verdict_of_a_drill(result)}

    def kept(run: StepRun) -> Iterator[Result]:
        for result in run.results:
            if result.key not in decided:
                yield result
            elif run.step is not Step.ACCEPTED:
                yield _with_prediction(result, predictions.get(result.key))

    return [replace(run, results=tuple(kept(run))) for run in runs]


def _is_prediction(result: Result) -> bool:
    return result.rule.step is Step.ACCEPTED and result.status is Status.FAIL


def _is_verdict_of_a_drill(result: Result) -> bool:
    return result.rule.step is Step.SURVIVES and result.status is not Status.UNKNOWN


def _with_prediction(measured: Result, predicted: Result | None) -> Result:
    """The measured result, with a line of evidence that says what became of the prediction."""
    if predicted is None or measured.status is Status.UNKNOWN:
        return measured
    verb = "confirms" if measured.status is Status.FAIL else "withdraws"
    evidence = (line for line in measured.evidence if line != predicted.message)
    return replace(measured, evidence=(*evidence, f"this {verb} what step 1 predicted: {predicted.message}"))
