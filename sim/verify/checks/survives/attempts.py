"""Judges drills that were repeated because contention had left a result undecided.

The last attempt decides what was undecided. What failed in an earlier one stays failed.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Sequence
from dataclasses import replace

from sim.history import Observation
from sim.result import Result
from sim.verdict import Status
from sim.verify.events import operations as ops
from sim.verify.events.drills import AttemptEnd
from sim.verify.events.event import track_of

_ORDINALS = {2: "second", 3: "third"}
_OTHER_PARTS = frozenset({ops.STARTS, ops.ISOLATED, ops.FAST, ops.SYMPTOMS, ops.CRON_JOBS, *ops.OF_OLD_CLUSTER})


def part_of(drill: str, attempt: int) -> str:
    """The part of the history to which that attempt of a drill writes."""
    return drill if attempt == 1 else f"{drill}, {_ORDINALS[attempt]} attempt"


def drills_of_parts(observations: Iterable[Observation]) -> dict[str, str]:
    """The part of each attempt → the name of its drill."""
    return {part_of(attempt.drill, attempt.number): attempt.drill for attempt in AttemptEnd.all_in(observations)}


def is_a_drill(part: str) -> bool:
    """Whether that part of the history is an attempt of any drill but the upgrade."""
    return part not in _OTHER_PARTS and part != ops.SURVIVES


def all_attempt_observations(observations: Iterable[Observation]) -> list[Observation]:
    """Step 5's own observations, and those of every attempt of each drill but the upgrade."""
    return [observation for observation in observations if observation.scenario not in _OTHER_PARTS]


def drill_observations(observations: Iterable[Observation]) -> list[Observation]:
    """Step 5's own observations, and those of each drill's last attempt."""
    return last_attempts(all_attempt_observations(observations))


def last_attempts(observations: Sequence[Observation]) -> list[Observation]:
    """The history as if each drill had been made only once: in its last attempt that was finished."""
    return _keep_attempts(observations, last_finished(observations).values())


def finished_attempts(observations: Sequence[Observation]) -> list[Observation]:
    """The history without the attempts that were broken off."""
    return without_attempts(observations, [attempt for attempt in AttemptEnd.all_in(observations) if not attempt.is_ok])


def judge_all_attempts(
    judge: Callable[[Sequence[Observation]], Iterable[Result]], observations: Sequence[Observation]
) -> list[Result]:
    """The results of the last attempts, with what each earlier attempt gave."""
    last = last_finished(observations)
    results = list(judge(_keep_attempts(observations, last.values())))
    for attempt in reversed(AttemptEnd.all_in(observations)):
        if not attempt.is_ok or attempt == last[attempt.turn_key]:
            continue
        of_other_turns = [final for final in last.values() if final.turn_key != attempt.turn_key]
        without_it = list(judge(_keep_attempts(observations, of_other_turns)))
        for result in judge(_keep_attempts(observations, [*of_other_turns, attempt])):
            is_failed_or_undecided = result.status is Status.FAIL or result.shortage
            if is_failed_or_undecided and result not in without_it:
                _add_earlier(results, result, label=f"attempt {attempt.number} ({attempt.drill})")
    return results


def is_worse_failure(result: Result, *, than: Result) -> bool:
    """Whether the result is a failure, and the other is none or a less severe one."""
    if result.status is not Status.FAIL:
        return False
    return than.status is not Status.FAIL or result.severity.rank < than.severity.rank


def _add_earlier(results: list[Result], earlier: Result, label: str) -> None:
    """Merges in an earlier attempt's result: a failure replaces a better one, and an undecided one is evidence."""
    index = next((index for index, result in enumerate(results) if result.key == earlier.key), None)
    if index is None:
        if earlier.status is Status.FAIL:
            results.append(earlier)
        return
    later = results[index]
    if earlier.status is not Status.FAIL:
        reason = "" if earlier.shortage in earlier.message else f" ({earlier.shortage})"
        results[index] = replace(later, evidence=(f"{label}: {earlier.message}{reason}", *later.evidence))
    elif is_worse_failure(earlier, than=later):
        results[index] = replace(earlier, evidence=(*earlier.evidence, f"in {label}; the last gave: {later.message}"))


def last_finished(observations: Sequence[Observation]) -> dict[tuple[int, int], AttemptEnd]:
    """The last finished attempt of each turn that was repeated."""
    in_order = sorted(AttemptEnd.all_in(observations), key=lambda attempt: attempt.number)
    return {attempt.turn_key: attempt for attempt in in_order if attempt.is_ok}


def _keep_attempts(observations: Sequence[Observation], chosen: Collection[AttemptEnd]) -> list[Observation]:
    """The history without the other attempts, and with the chosen ones under their drill's own name."""
    attempts = AttemptEnd.all_in(observations)
    drill_of_part = drills_of_parts(observations)
    kept = []
    for observation in without_attempts(observations, [attempt for attempt in attempts if attempt not in chosen]):
        drill = drill_of_part.get(observation.scenario, observation.scenario)
        kept.append(observation if drill == observation.scenario else replace(observation, scenario=drill))
    return kept


def without_attempts(observations: Iterable[Observation], attempts: Collection[AttemptEnd]) -> list[Observation]:
    return [seen for seen in observations if not any(belongs_to(seen, attempt) for attempt in attempts)]


def belongs_to(observation: Observation, attempt: AttemptEnd) -> bool:
    if not attempt.began_s <= observation.t_s <= attempt.t_s or track_of(observation) != attempt.track:
        return False
    return observation.scenario == part_of(attempt.drill, attempt.number) or observation.op == ops.DROPPED_OUT
