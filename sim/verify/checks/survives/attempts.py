"""Judges drills that were repeated because contention had left a result undecided.

The last attempt decides what was undecided. What failed in an earlier one stays failed.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from dataclasses import replace

from sim.history import ATTEMPT_MARK, Observation, Outcome, only
from sim.result import Result
from sim.verdict import Status

_ORDINALS = {2: "second", 3: "third"}


def part_of(drill: str, attempt: int) -> str:
    """The part of the history to which that attempt of a drill writes."""
    return drill if attempt == 1 else f"{drill}, {_ORDINALS[attempt]} attempt"


def last_attempts(observations: Sequence[Observation]) -> list[Observation]:
    """The history as if each drill had been made only once: in its last attempt that was finished."""
    return _with_only(observations, _last_finished(observations).values())


def over_attempts(
    judge: Callable[[Sequence[Observation]], Iterable[Result]], observations: Sequence[Observation]
) -> list[Result]:
    """The results of the last attempts, with what each earlier attempt gave."""
    last = _last_finished(observations)
    results = list(judge(_with_only(observations, last.values())))
    for attempt in reversed(only(observations, ATTEMPT_MARK)):
        turn = attempt.detail["turn"]
        if attempt.outcome is not Outcome.OK or attempt is last[turn]:
            continue
        of_other_turns = [other for number, other in last.items() if number != turn]
        without_it = list(judge(_with_only(observations, of_other_turns)))
        label = f"attempt {attempt.detail['number']} ({attempt.detail['drill']})"
        for result in judge(_with_only(observations, [*of_other_turns, attempt])):
            if (result.status is Status.FAIL or result.shortage) and result not in without_it:
                _add_earlier(results, result, label)
    return results


def _add_earlier(results: list[Result], earlier: Result, label: str) -> None:
    """A failure takes the place of a better result; what was undecided becomes evidence of the last attempt's."""
    place = next((number for number, result in enumerate(results) if result.key == earlier.key), None)
    if place is None:
        if earlier.status is Status.FAIL:
            results.append(earlier)
        return
    later = results[place]
    if earlier.status is not Status.FAIL:
        reason = "" if earlier.shortage in earlier.message else f" ({earlier.shortage})"
        results[place] = replace(later, evidence=(f"{label}: {earlier.message}{reason}", *later.evidence))
    elif _is_less_bad(later, earlier):
        results[place] = replace(earlier, evidence=(*earlier.evidence, f"in {label}; the last gave: {later.message}"))


def _is_less_bad(result: Result, failure: Result) -> bool:
    return result.status is not Status.FAIL or failure.severity.rank < result.severity.rank


def _last_finished(observations: Sequence[Observation]) -> dict[int, Observation]:
    """By the number of its turn."""
    return {
        attempt.detail["turn"]: attempt for attempt in only(observations, ATTEMPT_MARK) if attempt.outcome is Outcome.OK
    }


def _with_only(observations: Sequence[Observation], kept: Iterable[Observation]) -> list[Observation]:
    """Without the other attempts, and with these under their drill's own name."""
    attempts, chosen = only(observations, ATTEMPT_MARK), list(kept)
    drill_of = {part_of(o.detail["drill"], o.detail["number"]): o.detail["drill"] for o in attempts}
    others = [attempt for attempt in attempts if attempt not in chosen]
    found = []
    for observation in observations:
        drill = drill_of.get(observation.scenario)
        if drill is None:
            found.append(observation)
        elif not any(_is_of(observation, attempt) for attempt in others):
            found.append(replace(observation, scenario=drill))
    return found


def _is_of(observation: Observation, attempt: Observation) -> bool:
    part = part_of(attempt.detail["drill"], attempt.detail["number"])
    return observation.scenario == part and attempt.detail["began_s"] <= observation.t_s <= attempt.t_s
