"""Balances a journey's acknowledged writes against each count, and finds the drill at which each first went wrong."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field

from sim.checks.ledger import Ledger, balance
from sim.history import Outcome
from sim.servers.discovered.usage import Role
from sim.verify.events import operations as ops
from sim.verify.events.drills import TurnEnd
from sim.verify.events.event import FIRST_COPY
from sim.verify.events.journeys import DataPlace, JourneyCounted, JourneyWrite, Tally


@dataclass(frozen=True, slots=True, kw_only=True)
class TurnBalance:
    """What one count shows that no earlier one did.

    ``writes`` were sent in that turn. ``vanished``: those of the ``lost`` that had been seen to arrive. ``lost_from``:
    the stores that lack them. ``delayed`` will be redelivered by their broker, and ``stuck`` will not.
    """

    count: JourneyCounted
    writes: Sequence[JourneyWrite]
    examined: int = 0
    lost: tuple[str, ...] = ()
    vanished: tuple[str, ...] = ()
    lost_from: tuple[DataPlace, ...] = ()
    repeated: tuple[str, ...] = ()
    stuck: tuple[str, ...] = ()
    delayed: tuple[str, ...] = ()

    @property
    def acknowledged(self) -> int:
        return sum(write.is_ok for write in self.writes)


def balances_of(
    writes: Sequence[JourneyWrite], counts: Sequence[JourneyCounted], *, tried_s: float
) -> list[TurnBalance]:
    """One for each of a journey's counts, in their order. The writes up to ``tried_s`` have arrived before any fault.

    Each copy has its own data, and its own first writes.
    """
    balances: list[TurnBalance] = []
    for copy in {count.copy for count in counts}:
        own_writes = sorted((write for write in writes if write.copy == copy), key=lambda write: write.t_s)
        own_counts = sorted((count for count in counts if count.copy == copy), key=lambda count: count.t_s)
        first_writes_s = max((write.t_s for write in own_writes if write.part == ops.SURVIVES), default=0.0)
        balances += _balances_on_one_copy(own_writes, own_counts, tried_s if copy == FIRST_COPY else first_writes_s)
    return sorted(balances, key=lambda balance: counts.index(balance.count))


def balance_of_one_count(count: JourneyCounted, acknowledged: Sequence[str], arrived: Sequence[str]) -> TurnBalance:
    return _Books(dict.fromkeys(acknowledged, Outcome.OK), set(arrived)).balance(count, writes=(), later=())


def _balances_on_one_copy(
    writes: Sequence[JourneyWrite], counts: Sequence[JourneyCounted], tried_s: float
) -> Iterator[TurnBalance]:
    outcomes = {write.id: write.outcome for write in writes}
    books = _Books(outcomes, arrived={write.id for write in writes if write.is_ok and write.t_s <= tried_s})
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
    arrived: set[str]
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
        vanished = missing & self.arrived
        stuck, delayed = _held_in_queues(count, sorted(missing - vanished), len(all_missing & self.held))
        lost = missing - stuck - delayed
        if lost:  # one that turns up in the end was only later than sim waited
            lost -= self._whole_in(later)
        repeated = {entry for ledger in ledgers.values() for entry in ledger.duplicated} - self.repeated
        self.arrived |= examined - all_missing
        self.lost |= lost
        self.repeated |= repeated
        self.held = (self.held | stuck | delayed | (missing - lost)) - (examined - all_missing)
        return TurnBalance(
            count=count,
            writes=writes,
            examined=len(examined - self.lost | lost),
            lost=tuple(sorted(lost)),
            vanished=tuple(sorted(lost & vanished)),
            lost_from=tuple(store for store, ledger in ledgers.items() if store and lost.intersection(ledger.lost)),
            repeated=tuple(sorted(repeated)),
            stuck=tuple(sorted(stuck)),
            delayed=tuple(sorted(delayed)),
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
    in_flight_first = sorted(count.unfinished, key=lambda queue: queue.queue.location.role is not Role.IN_FLIGHT)
    for unfinished in in_flight_first:
        unexplained = [entry for entry in missing if entry not in stuck | delayed]
        if unfinished.ids:
            held = set(unexplained).intersection(unfinished.ids)
        else:
            held = set(unexplained[::-1][: max(0, unfinished.count - held_before)])
            held_before = max(0, held_before - unfinished.count)
        role = unfinished.queue.location.role
        # If new jobs are postponed as well, the worker fails at each.
        is_on_its_way = role is Role.IN_FLIGHT or (role is Role.DELAYED and count.is_flowing)
        (delayed if is_on_its_way else stuck).update(held)
    if not count.is_flowing and not count.unfinished:  # they may be in a queue that sim does not know
        stuck.update(missing)
    return stuck, delayed


def hit_before(count: JourneyCounted, ends: Sequence[TurnEnd]) -> tuple[str, ...]:
    """Returns the workloads on which the fault before that count took effect."""
    own = (end for end in ends if (end.part, end.lane) == (count.part, count.lane))
    return next((end.hit for end in own if end.t_s >= count.t_s), count.hit)
