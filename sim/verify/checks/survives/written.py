"""Adds up the writes that went through the applications, over all drills of a run."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Sequence

from sim.history import Observation
from sim.verify.checks.outcome import JourneyWrites
from sim.verify.checks.survives.drill_runs import by_workload
from sim.verify.checks.survives.journeys.accounting import balances_of, hit_before
from sim.verify.events import operations as ops
from sim.verify.events.drills import JobState, TurnEnd
from sim.verify.events.journey_names import journey_name
from sim.verify.events.journeys import JourneyCounted, JourneyTried, JourneyWrite


def writes_by_entry(observations: Sequence[Observation]) -> dict[str, list[JourneyWrites]]:
    """The writes of each journey, by the first workload that takes them. Those of the upgrade are an entry apart."""
    journeys = [journey for journey in JourneyTried.all_in(observations) if journey.part != ops.FAST]
    if not journeys:
        return {}
    histories = by_workload(observations)
    ends = TurnEnd.all_in(observations)
    drills_with_jobs = {job.part for job in JobState.all_in(observations)}
    writes: dict[str, list[JourneyWrites]] = defaultdict(list)
    for journey in journeys:
        is_of_upgrade = journey.part == ops.UPGRADE
        history = [each for each in histories[journey.target] if (each.scenario in ops.OF_OLD_CLUSTER) == is_of_upgrade]
        entry = next(iter(journey.entries), journey.target)
        writes[entry].append(_added_up(journey, history, ends, drills_with_jobs))
    return dict(writes)


def _added_up(
    journey: JourneyTried, history: Sequence[Observation], ends: Sequence[TurnEnd], drills_with_jobs: Collection[str]
) -> JourneyWrites:
    sent = JourneyWrite.all_in(history)
    looked_for: set[str] = set()
    missing: set[str] = set()
    undecided: set[str] = set()
    for balance in balances_of(journey, sent, JourneyCounted.all_in(history)):
        if balance.vanished and balance.count.part in drills_with_jobs:  # a Job that sim ran may have removed them
            undecided.update(balance.lost)
        missing.update(balance.lost, balance.stuck, balance.delayed)
        if balance.count.is_ok and (missing or _has_hit(journey, balance.count, ends)):
            looked_for.update(*(tally.found for tally in balance.count.tallies))
    counted = {write.id for write in sent if write.is_ok and write.id in looked_for} - undecided
    return JourneyWrites(
        journey=journey_name(journey.target),
        entries=journey.entries,
        sent=len(sent),
        counted=len(counted),
        survived=len(counted - missing),
    )


def _has_hit(journey: JourneyTried, count: JourneyCounted, ends: Sequence[TurnEnd]) -> bool:
    """Whether the fault before that count took effect on the journey's path. Otherwise there was nothing to survive."""
    hit = hit_before(count, ends)
    return not set(hit).isdisjoint(journey.path)
