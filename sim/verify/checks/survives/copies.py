"""Joins the histories of a deployment's copies, so that the checks read them as if one copy had had all drills."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Sequence

from sim.history import ATTEMPT_MARK, Observation
from sim.support.contention import MOST_ATTEMPTS
from sim.verify.checks.survives.attempts import belongs_to, is_a_drill, part_of
from sim.verify.events import operations as ops
from sim.verify.events.copies import FIRST_COPY
from sim.verify.events.drills import AttemptEnd, DrillsPlanned
from sim.verify.events.event import copy_of

_AROUND_DRILLS = frozenset(
    {ATTEMPT_MARK, ops.DROPPED_OUT, ops.POD, ops.TURN_LEFT_OUT}
    | {ops.JOURNEY_WRITE, ops.JOURNEY_RECOUNT, ops.UNANSWERED_WRITE}
)
"""What a further copy adds to step 5's own part. The rest of that part repeats what the first copy has shown."""


def join_copies(history: Sequence[Observation]) -> tuple[Sequence[Observation], Sequence[Observation]]:
    """Returns the first copy's history with the drills of all, and what is left of the further copies.

    The drills are in the plan's order, so that no result depends on which copy was the quicker.
    """
    if all(copy_of(observation) == FIRST_COPY for observation in history):
        return history, ()
    broken_off = [attempt for attempt in AttemptEnd.all_in(history) if not attempt.is_ok]
    joined = []
    aside = []
    for observation in history:
        counts = is_a_drill(observation.scenario) or observation.op in _AROUND_DRILLS
        if copy_of(observation) == FIRST_COPY or (
            counts and not any(belongs_to(observation, end) for end in broken_off)
        ):
            joined.append(observation)
        else:
            aside.append(observation)
    positions = _positions_of_parts(joined)
    return sorted(joined, key=lambda observation: positions.get(observation.scenario, 0)), aside


def _positions_of_parts(observations: Sequence[Observation]) -> dict[str, int]:
    plan = DrillsPlanned.first_in(observations)
    positions = {}
    for position, drill in enumerate((*(plan.drills if plan else ()), ops.UPGRADE, ops.ROLLBACK), 1):
        for attempt in range(1, MOST_ATTEMPTS + 1):
            positions[part_of(drill, attempt)] = position
    return positions


def by_copy(history: Iterable[Observation]) -> list[list[Observation]]:
    """Returns each copy's own history in the order of time, the first copy's first."""
    histories: dict[int, list[Observation]] = defaultdict(list, {FIRST_COPY: []})
    for observation in sorted(history, key=lambda observation: observation.t_s):
        histories[copy_of(observation)].append(observation)
    return [histories[copy] for copy in sorted(histories)]
