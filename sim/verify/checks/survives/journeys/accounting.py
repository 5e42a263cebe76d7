"""Balances a journey's acknowledged writes against each count, and finds the drill at which each first went wrong."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace

from sim.checks.ledger import Ledger, balance
from sim.history import Outcome
from sim.servers.discovered.usage import DataPlace, LocationRole
from sim.verify.events import operations as ops
from sim.verify.events.copies import FIRST_COPY
from sim.verify.events.drills import TurnEnd
from sim.verify.events.journeys import JourneyCounted, JourneyRecounted, JourneyTried, JourneyWrite, Tally


@dataclass(frozen=True, slots=True, kw_only=True)
class TurnBalance:
    """What one count shows that no earlier one did.

    ``writes`` were sent in that turn. ``vanished``: those of the ``lost`` that had been seen to arrive. ``lost_from``:
    the stores that lack them. ``delayed`` wait while later ones arrive, and ``stuck`` wait for a worker in vain.
    """

    count: JourneyCounted
    writes: Sequence[JourneyWrite]
    examined_ids: frozenset[str] = frozenset()
    lost: tuple[str, ...] = ()
    vanished: tuple[str, ...] = ()
    lost_from: tuple[DataPlace, ...] = ()
    is_partial: bool = False
    """Each of the ``lost`` has never been whole, but is in another of the journey's stores."""
    repeated: tuple[str, ...] = ()
    stuck: tuple[str, ...] = ()
    delayed: tuple[str, ...] = ()
    last_sent_s: float = 0.0
    last_seen_s: float = 0.0
    """Both are the latest among those that have vanished."""
    is_unsettled: bool = False
    """Some of the ``lost`` still had time to arrive when sim last looked."""
    noticed_in: str = ""
    """The later drill whose count has first missed them."""

    @property
    def examined(self) -> int:
        return len(self.examined_ids)

    @property
    def went_wrong(self) -> bool:
        return bool(self.lost or self.stuck or self.delayed or self.repeated)

    @property
    def acknowledged(self) -> int:
        return sum(write.is_ok for write in self.writes)

    def with_vanished_of(self, later: TurnBalance) -> TurnBalance:
        return replace(
            self,
            examined_ids=self.examined_ids.union(later.vanished),
            lost=(*self.lost, *later.vanished),
            vanished=(*self.vanished, *later.vanished),
            lost_from=tuple(dict.fromkeys((*self.lost_from, *later.lost_from))),
            is_partial=False,
            noticed_in=later.count.part,
        )

    def without_vanished(self) -> TurnBalance:
        return replace(self, lost=tuple(sorted(set(self.lost) - set(self.vanished))), vanished=())


def balances_of(
    journey: JourneyTried,
    writes: Sequence[JourneyWrite],
    counts: Sequence[JourneyCounted],
    recounts: Sequence[JourneyRecounted] = (),
) -> list[TurnBalance]:
    """One for each of a journey's counts, in their order. Each copy has its own data, and its own first writes."""
    balances: list[TurnBalance] = []
    for copy in {count.copy for count in counts}:
        own_writes = sorted((write for write in writes if write.copy == copy), key=lambda write: write.t_s)
        own_counts = sorted((count for count in counts if count.copy == copy), key=lambda count: count.t_s)
        tried_s = journey.t_s if copy == FIRST_COPY else 0.0
        own_recounts = [recount for recount in recounts if recount.copy == copy]
        settled = [_with_recount(count, own_recounts) for count in own_counts]
        balances += _balances_on_one_copy(own_writes, settled, tried_s, has_queue=journey.has_queue)
    order = [(count.copy, count.t_s) for count in counts]
    return sorted(balances, key=lambda balance: order.index((balance.count.copy, balance.count.t_s)))


def _with_recount(count: JourneyCounted, recounts: Sequence[JourneyRecounted]) -> JourneyCounted:
    """The count as if it had waited for its missing writes. No fault before the recount could have removed one."""
    recount = next((each for each in recounts if each.t_s >= count.t_s), None)
    if recount is None or not count.due_s:
        return count
    later = {tally.store: tally.found for tally in recount.tallies}
    if all(later.get(tally.store, {}).keys().isdisjoint(tally.found) for tally in count.tallies):
        return count
    tallies = []
    for tally in count.tallies:
        found = {entry: max(times, later.get(tally.store, {}).get(entry, 0)) for entry, times in tally.found.items()}
        tallies.append(replace(tally, found=found))
    return replace(count, tallies=tuple(tallies), unfinished=recount.unfinished, due_s=0.0)


def balance_of_one_count(
    count: JourneyCounted, acknowledged: Sequence[str], arrived: Sequence[str], *, has_queue: bool
) -> TurnBalance:
    books = _Books(dict.fromkeys(acknowledged, Outcome.OK), dict.fromkeys(arrived, 0.0), has_queue)
    return books.balance(count, writes=(), later=())


def _balances_on_one_copy(
    writes: Sequence[JourneyWrite], counts: Sequence[JourneyCounted], tried_s: float, *, has_queue: bool
) -> Iterator[TurnBalance]:
    """The writes of the trial, and those that follow a restoration, have been seen to arrive."""
    first = (write for write in writes if write.is_ok and (write.t_s <= tried_s or write.part == ops.SURVIVES))
    books = _Books(
        outcomes={write.id: write.outcome for write in writes},
        seen_s={write.id: write.t_s for write in first},
        has_queue=has_queue,
        sent_s={write.id: write.t_s for write in writes},
    )
    since_s = tried_s
    for number, count in enumerate(counts):
        in_turn = [write for write in writes if since_s < write.t_s <= count.t_s and write.part != ops.SURVIVES]
        since_s = count.t_s
        if count.is_ok:
            yield books.balance(count, in_turn, later=counts[number + 1 :])
        else:
            yield TurnBalance(count=count, writes=in_turn)


@dataclass(slots=True)
class _Books:
    """The ids that earlier counts have seen to arrive, or have reported."""

    outcomes: Mapping[str, Outcome]
    seen_s: dict[str, float]
    """When each of those that have arrived was last seen."""
    has_queue: bool
    sent_s: Mapping[str, float] = field(default_factory=dict)
    lost: set[str] = field(default_factory=set)
    repeated: set[str] = field(default_factory=set)
    held: set[str] = field(default_factory=set)

    def balance(
        self, count: JourneyCounted, writes: Sequence[JourneyWrite], later: Sequence[JourneyCounted]
    ) -> TurnBalance:
        ledgers = {tally.store: self._ledger(tally) for tally in count.tallies}
        examined = {entry for ledger in ledgers.values() for entry in ledger.acknowledged}
        all_missing = {entry for ledger in ledgers.values() for entry in ledger.lost}
        missing = all_missing - self.lost - self.held
        vanished = missing & self.seen_s.keys()
        stuck, delayed = _held_in_queues(count, sorted(missing - vanished), len(all_missing & self.held))
        if self.has_queue and not count.is_flowing and not vanished:  # a worker that has stopped may still hold them
            stuck = missing - delayed
        lost = missing - stuck - delayed
        if lost:  # one that turns up in the end was only later than sim waited
            lost -= self._whole_in(later)
        repeated = {entry for ledger in ledgers.values() for entry in ledger.duplicated} - self.repeated
        vanished &= lost
        stored = {entry for store, ledger in ledgers.items() if store for entry in ledger.consumed}
        self.seen_s |= dict.fromkeys(examined - all_missing, count.t_s)
        self.lost |= lost
        self.repeated |= repeated
        self.held = (self.held | stuck | delayed | (missing - lost)) - (examined - all_missing)
        return TurnBalance(
            count=count,
            writes=writes,
            examined_ids=frozenset(examined - self.lost | lost),
            lost=tuple(sorted(lost)),
            vanished=tuple(sorted(vanished)),
            lost_from=tuple(store for store, ledger in ledgers.items() if store and lost.intersection(ledger.lost)),
            is_partial=bool(lost) and not vanished and lost <= stored,
            is_unsettled=bool(count.due_s and lost - vanished),
            repeated=tuple(sorted(repeated)),
            stuck=tuple(sorted(stuck)),
            delayed=tuple(sorted(delayed)),
            last_sent_s=max((self.sent_s.get(entry, 0.0) for entry in vanished), default=0.0),
            last_seen_s=max((self.seen_s[entry] for entry in vanished), default=0.0),
        )

    def _ledger(self, tally: Tally) -> Ledger:
        """The balance of the ids that were looked for. To be there as often as usual is to be there once."""
        asked = {entry: self.outcomes[entry] for entry in tally.found if entry in self.outcomes}
        whole = [entry for entry in asked if tally.found[entry] >= tally.usual]
        again = [entry for entry in asked if tally.found[entry] > tally.usual]
        return balance(asked, [*whole, *again])

    def _whole_in(self, counts: Sequence[JourneyCounted]) -> set[str]:
        whole: set[str] = set()
        for count in counts:
            ledgers = [self._ledger(tally) for tally in count.tallies]
            missing = {entry for ledger in ledgers for entry in ledger.lost}
            whole |= {entry for ledger in ledgers for entry in ledger.consumed} - missing
        return whole


def _held_in_queues(count: JourneyCounted, missing: Sequence[str], held_before: int) -> tuple[set[str], set[str]]:
    """Those of the missing writes that are stuck, and those that are delayed.

    A broker tells only how many messages it has. They are taken for the latest writes, after those held before.
    """
    stuck: set[str] = set()
    delayed: set[str] = set()
    in_flight_first = sorted(
        count.unfinished, key=lambda queue: queue.queue.location.role is not LocationRole.IN_FLIGHT
    )
    for unfinished in in_flight_first:
        unexplained = [entry for entry in missing if entry not in stuck | delayed]
        if unfinished.ids:
            held = set(unexplained).intersection(unfinished.ids)
        else:
            held = set(unexplained[::-1][: max(0, unfinished.count - held_before)])
            held_before = max(0, held_before - unfinished.count)
        role = unfinished.queue.location.role
        # If new jobs are postponed as well, the worker fails at each.
        is_on_its_way = role is LocationRole.IN_FLIGHT or (role is not LocationRole.QUEUED and count.is_flowing)
        (delayed if is_on_its_way else stuck).update(held)
    return stuck, delayed


def hit_before(count: JourneyCounted, ends: Sequence[TurnEnd]) -> tuple[str, ...]:
    """Returns the workloads on which the fault before that count took effect."""
    own = (end for end in ends if (end.part, end.track) == (count.part, count.track))
    return next((end.hit for end in own if end.t_s >= count.t_s), count.hit)
