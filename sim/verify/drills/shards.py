"""Divides the drills among the machines of ``--shard``. Pure.

Each machine computes the split by itself, so it must not follow from where the pods happen to run.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Sequence
from dataclasses import replace

from sim.support.object_id import ObjectId
from sim.support.shard_choice import ShardChoice
from sim.verify.drills.drill import Drill
from sim.verify.drills.faults import cut, delete, drain, outage, pairs
from sim.verify.drills.plan import Planned, turns_of

_OTHER_STEPS_S = 20
"""The first shard also has steps 4 and 6."""


def plan_of_shard(planned: Sequence[Planned], apart: Collection[ObjectId], shard: ShardChoice) -> list[Planned]:
    """Returns the plan without the targets of other shards' drills. ``apart``: as for :func:`.plan.turns_of`."""
    durations_s: Counter[str] = Counter()
    for drill, _ in turns_of(planned, apart):
        durations_s[_bundle_of(drill)] += drill.usual_turn_s
    if drain.DRILL.option in durations_s:
        durations_s[drain.DRILL.option] = drain.DRILL.usual_turn_s + delete.DRILL.usual_turn_s
    loads_s = [0] * shard.count
    # Only the first shard looks for its targets, which another machine might not find alike.
    del durations_s[cut.DRILL.option]
    own = {cut.DRILL.option} if shard.number == 1 else set()
    for bundle, duration_s in durations_s.most_common():
        index = loads_s.index(min(loads_s))
        loads_s[index] += duration_s if any(loads_s) else duration_s + _OTHER_STEPS_S
        if index + 1 == shard.number:
            own.add(bundle)
    return [entry if _bundle_of(entry.drill) in own else replace(entry, targets=()) for entry in planned]


def _bundle_of(drill: Drill) -> str:
    """The deletion hits whatever the drain has not replaced, so both need the same placement.

    The drills on lasting connections have the same targets, and the pair needs what the outage shows.
    """
    if drill.facts.cuts_connections:
        return cut.DRILL.option
    if drill is pairs.DRILL:
        return outage.DRILL.option
    return drain.DRILL.option if drill is delete.DRILL else drill.option
