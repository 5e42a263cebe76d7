"""A journey's counts with the faults before them, and each loss at the turn that could have caused it."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace

from sim.history import Observation
from sim.verify.checks.subjects import Subjects
from sim.verify.checks.survives.attempts import drills_of_parts
from sim.verify.checks.survives.drill_runs import by_workload, drills_in
from sim.verify.checks.survives.journeys.accounting import TurnBalance, balances_of, hit_before
from sim.verify.checks.survives.journeys.blame import Suspects
from sim.verify.events.drills import TurnEnd
from sim.verify.events.journeys import (
    Idleness,
    JourneyCounted,
    JourneyRecounted,
    JourneyTried,
    JourneyWrite,
    WriteAimedAt,
)


@dataclass(frozen=True, slots=True)
class CountedTurn:
    """A count, with the workloads on which the fault took effect."""

    balance: TurnBalance
    suspects: Suspects
    aimed_at: Sequence[WriteAimedAt] = ()
    """The writes in the middle of which it has killed their sender."""

    @property
    def drill(self) -> str:
        return self.balance.count.part

    @property
    def counted_s(self) -> float:
        return self.balance.count.t_s

    def idleness_of(self, workload: str) -> Idleness | None:
        workers = self.suspects.journey.workers
        if workload not in workers or workload not in self.suspects.hit or self.aimed_at:
            return None
        # The backlog is the journey's: a fast worker may be idle while a slow one has it.
        return Idleness.SEVERAL_WORKERS if len(workers) > 1 else self.balance.count.idleness


def turns_of(
    journey: JourneyTried, judged: Sequence[Observation], all_attempts: Sequence[Observation], subjects: Subjects
) -> list[CountedTurn]:
    """The turns of the attempts that are ``judged``, and those of the others in which writes went wrong.

    The books are kept over ``all_attempts``: what one has lost stays missing, and is not lost again by the next turn.
    """
    counts = {
        (count.track, count.t_s): count for count in JourneyCounted.all_in(judged) if count.target == journey.target
    }
    drill_of_part = drills_of_parts(all_attempts)
    turns = []
    for turn in all_turns(journey, all_attempts, subjects):
        own = turn.balance.count
        count = counts.get((own.track, own.t_s))
        if count is None and own.part in drill_of_part and turn.balance.went_wrong:
            count = replace(own, part=drill_of_part[own.part])
        if count and turn.suspects.hit:
            turns.append(replace(turn, balance=replace(turn.balance, count=count)))
    return turns


def all_turns(journey: JourneyTried, observations: Sequence[Observation], subjects: Subjects) -> list[CountedTurn]:
    """One for each count, also where the fault had no effect."""
    return _with_late_losses_moved(list(_turns_as_counted(journey, observations, subjects)))


def _turns_as_counted(
    journey: JourneyTried, observations: Sequence[Observation], subjects: Subjects
) -> Iterator[CountedTurn]:
    histories, ends = by_workload(observations), TurnEnd.all_in(observations)
    history = histories[journey.target]
    balances = balances_of(
        journey, JourneyWrite.all_in(history), JourneyCounted.all_in(history), JourneyRecounted.all_in(history)
    )
    has_losses = any(balance.lost for balance in balances)
    aimed_at = [aimed for aimed in WriteAimedAt.all_in(history) if aimed.is_ok]
    for balance in balances:
        hit = hit_before(balance.count, ends)
        lossy = _servers_that_lost_writes(hit, balance.count.part, histories, subjects) if has_losses else []
        ids = {write.id for write in balance.writes}
        own = [aimed for aimed in aimed_at if aimed.id in ids]
        yield CountedTurn(balance, Suspects(journey, hit, lossy, subjects), own)


def _servers_that_lost_writes(
    hit: Sequence[str], drill: str, histories: Mapping[str, Sequence[Observation]], subjects: Subjects
) -> list[str]:
    lossy = []
    for server in subjects.servers.keys() & hit:
        for run in drills_in(histories.get(server, ())):
            findings = run.durability(subjects.servers[server].kind) if run.name == drill and run.was_read else None
            if findings and findings.numbers.get("lost"):
                lossy.append(server)
    return lossy


def _with_late_losses_moved(turns: list[CountedTurn]) -> list[CountedTurn]:
    for number, turn in enumerate(turns):
        if turn.balance.vanished and (culprit := _culprit_of(turn, turns)) is not turn:
            turns[turns.index(culprit)] = replace(culprit, balance=culprit.balance.with_vanished_of(turn.balance))
            turns[number] = replace(turn, balance=turn.balance.without_vanished())
    return turns


def _culprit_of(turn: CountedTurn, turns: Sequence[CountedTurn]) -> CountedTurn:
    """The latest fault of their store since the vanished writes were seen, or else of a workload on their way.

    A read may have seen them in a cache. So a store that has lost sim's own writes counts since they were sent.
    """
    balance = turn.balance
    on_its_copy = (other for other in turns if other.balance.count.copy == balance.count.copy)
    since_sent = [other for other in on_its_copy if balance.last_sent_s < other.counted_s <= turn.counted_s]
    since_sent.sort(key=lambda other: -other.counted_s)
    for other in since_sent:
        stores = other.suspects.stores_hit(balance)
        may_have_been_hidden = not balance.lost_from and not set(stores).isdisjoint(other.suspects.lossy)
        if stores and (other.counted_s > balance.last_seen_s or may_have_been_hidden):
            return other
    since_seen = (other for other in since_sent if other.counted_s > balance.last_seen_s)
    return next((other for other in since_seen if other.suspects.may_have_removed(balance)), turn)
