"""What became of each write that went through the applications. The totals and the pictures both come from here."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterator, Sequence
from dataclasses import dataclass

from sim.history import Observation
from sim.manifests.discover.inventory import Inventory
from sim.verify.checks.outcome import DrillWrites, JourneyWrites
from sim.verify.checks.subjects import Subjects
from sim.verify.checks.survives.attempts import all_attempt_observations, drills_of_parts, finished_attempts
from sim.verify.checks.survives.journeys.turns import CountedTurn, all_turns
from sim.verify.events import operations as ops
from sim.verify.events.drills import JobState
from sim.verify.events.journey_names import journey_name
from sim.verify.events.journeys import JourneyTried, JourneyWrite


@dataclass(frozen=True, slots=True, kw_only=True)
class TurnWrites:
    """``counted`` were acknowledged in this turn. Those that it has harmed may be older, and are in no other turn."""

    turn: CountedTurn
    drill: str
    """Its name, also for a further attempt."""
    counted: Sequence[JourneyWrite]
    lost: Sequence[JourneyWrite]
    stuck: Sequence[JourneyWrite]
    repeated: Sequence[JourneyWrite]


@dataclass(frozen=True, slots=True, kw_only=True)
class JourneyAccount:
    """``counted``: how many acknowledged writes sim has looked for after a fault on their way."""

    journey: JourneyTried
    sent: int
    counted: int
    turns: Sequence[TurnWrites]


def accounts_in(observations: Sequence[Observation], inventory: Inventory) -> Iterator[JourneyAccount]:
    """One for each journey of the drills, and another for it on the cluster of the upgrade."""
    journeys = [journey for journey in JourneyTried.all_in(observations) if journey.part != ops.FAST]
    if not journeys:
        return
    of_drills = finished_attempts(all_attempt_observations(observations))
    of_upgrade = [observation for observation in observations if observation.scenario in ops.OF_OLD_CLUSTER]
    subjects = Subjects(inventory)
    for journey in journeys:
        yield _account(journey, of_upgrade if journey.part == ops.UPGRADE else of_drills, subjects)


def _account(journey: JourneyTried, observations: Sequence[Observation], subjects: Subjects) -> JourneyAccount:
    sent = JourneyWrite.all_in(observation for observation in observations if observation.target == journey.target)
    turns = all_turns(journey, observations, subjects)
    drills_with_jobs = {job.part for job in JobState.all_in(observations)}
    ids = _looked_for(journey, turns) - _undecided(turns, drills_with_jobs)
    counted = {write.id: write for write in sent if write.is_ok and write.id in ids}
    ever_lost = {entry for turn in turns for entry in turn.balance.lost}
    drill_of_part = drills_of_parts(observations)

    def among_counted(entries: Collection[str]) -> list[JourneyWrite]:
        return [counted[entry] for entry in entries if entry in counted]

    accounted = []
    for turn in turns:
        balance = turn.balance
        accounted.append(
            TurnWrites(
                turn=turn,
                drill=drill_of_part.get(turn.drill, turn.drill),
                counted=among_counted([write.id for write in balance.writes]),
                lost=among_counted(balance.lost),
                stuck=among_counted(sorted({*balance.stuck, *balance.delayed} - ever_lost)),
                repeated=among_counted(balance.repeated),
            )
        )
    return JourneyAccount(journey=journey, sent=len(sent), counted=len(counted), turns=accounted)


def _looked_for(journey: JourneyTried, turns: Sequence[CountedTurn]) -> set[str]:
    """Until a fault has taken effect on the journey's path, there was nothing to survive."""
    looked_for: set[str] = set()
    went_wrong = False
    for turn in turns:
        went_wrong = went_wrong or turn.balance.went_wrong
        count = turn.balance.count
        if count.is_ok and (went_wrong or not set(turn.suspects.hit).isdisjoint(journey.path)):
            looked_for.update(*(tally.found for tally in count.tallies))
    return looked_for


def _undecided(turns: Sequence[CountedTurn], drills_with_jobs: Collection[str]) -> set[str]:
    """The missing writes that still had time to arrive, or that a Job which sim ran may have removed."""
    undecided: set[str] = set()
    for turn in turns:
        if turn.balance.is_unsettled or (turn.balance.vanished and turn.drill in drills_with_jobs):
            undecided.update(turn.balance.lost)
    return undecided


def writes_by_entry(observations: Sequence[Observation], inventory: Inventory) -> dict[str, list[JourneyWrites]]:
    """The writes of each journey, by the first workload that takes them. Those of the upgrade are an entry apart."""
    writes: dict[str, list[JourneyWrites]] = defaultdict(list)
    for account in accounts_in(observations, inventory):
        journey = account.journey
        by_drill = _by_drill(account)
        writes[next(iter(journey.entries), journey.target)].append(
            JourneyWrites(
                journey=journey_name(journey.target),
                entries=journey.entries,
                sent=account.sent,
                counted=account.counted,
                survived=account.counted - sum(row.lost + row.stuck for row in by_drill),
                by_drill=by_drill,
            )
        )
    return dict(writes)


def _by_drill(account: JourneyAccount) -> tuple[DrillWrites, ...]:
    turns_of_drill: dict[str, list[TurnWrites]] = defaultdict(list)
    for turn in account.turns:
        turns_of_drill[turn.drill].append(turn)
    rows = [DrillWrites("", account.counted - sum(len(turn.counted) for turn in account.turns))]
    for drill, turns in turns_of_drill.items():
        rows.append(
            DrillWrites(
                drill,
                counted=sum(len(turn.counted) for turn in turns),
                lost=sum(len(turn.lost) for turn in turns),
                stuck=sum(len(turn.stuck) for turn in turns),
                repeated=sum(len(turn.repeated) for turn in turns),
            )
        )
    return tuple(row for row in rows if row != DrillWrites(row.drill, 0))
