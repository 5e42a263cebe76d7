"""Counts a journey's writes after a fault, and waits for those that are still on their way."""

from __future__ import annotations

import math
from collections import defaultdict
from collections.abc import Callable, Collection, Iterator, Sequence
from dataclasses import dataclass, field
from enum import Enum, auto

from sim.errors import RigError, SimError
from sim.history import Outcome
from sim.load.journeys.counters import Source
from sim.load.journeys.site import JourneySite
from sim.load.journeys.trial import Baseline, other_jobs_in, search_interval_s
from sim.servers.discovered.usage import Backlog, DataPlace, LocationRole
from sim.support.wording import counted, listed
from sim.verify.cluster.recorder import Recorder
from sim.verify.events import operations as ops
from sim.verify.events.journey_names import journey_target
from sim.verify.events.journeys import JourneyRecounted, Tally, Unfinished
from sim.verify.observers.journeys.writer import Writer

_POLL_S = 0.3
_QUEUE_POLL_S = 2.0
_POLLS_PER_SEARCH = 4
_PROGRESS_INTERVAL_S = 3.0
_UNREADABLE_TIMEOUT_S = 30.0
_QUIET_S = 3.0
"""Without progress for this long, sim sends further writes to see whether any get through."""
LOSS_TIMEOUT_S = 30.0
"""A program may keep a write in its memory, and retry it after a back-off."""
_STUCK_TIMEOUT_S = 60.0
"""Longer than a worker's usual back-off, and than the common checks for stalled jobs take."""
_REDELIVERY_TIMEOUT_S = 100.0
"""For a job that is reserved or delayed. Laravel hands one out again after 90 s."""
_KNOWN_TIMEOUT_S = 6.0
"""Once such a wait has been in vain, the journey has that finding anyway."""
_REBALANCE_TIMEOUT_S = 310.0
"""A consumer group waits for a dead member until its session times out, and by default for 300 s at most."""
_MAX_WAIT_S = 600.0
_PROBES = 3
_POLLED_READS = 40
_SAMPLED_READS = 20
_MAX_READS = 500
_ONLY_A_PART = "sim would count what a list leaves out as lost; use {id} or a field of the write's answer in read"
_NO_BACKLOG = Backlog("", waiting=0, in_flight=0, consumers=0, position=0)


class LossWait(Enum):
    """When sim waits for missing writes that no queue has: in the count, or later in ``Settler.settle``."""

    AT_ONCE = auto()
    UNTIL_ONE_IS_LOST = auto()
    LATER = auto()
    """The only programs that could have held them are dead."""


@dataclass(frozen=True, slots=True)
class Settled:
    """The fields of ``JourneyCounted`` that a count gives."""

    tallies: Sequence[Tally]
    unfinished: Sequence[Unfinished]
    is_flowing: bool
    waited_s: float
    due_s: float = 0.0


@dataclass(slots=True)
class Settler:
    """Counts one journey's writes after each turn.

    ``arrived`` were there at their last count, and ``given_up`` were not. ``limited``: the sources that turned out to
    keep only the latest writes. ``in_vain``: the time-outs that have expired before. ``waiting_places``: where jobs
    were found that no queue had.
    """

    writer: Writer
    baseline: Baseline
    arrived: list[str] = field(default_factory=list)
    given_up: list[str] = field(default_factory=list)
    limited: set[Source] = field(default_factory=set)
    in_vain: set[float] = field(default_factory=set)
    waiting_places: set[DataPlace] = field(default_factory=set)
    _counted: int = 0
    _pending: list[str] = field(default_factory=list)
    """The missing writes that a count has not waited for. They may arrive until ``_due_s``."""
    _due_s: float = 0.0

    @property
    def is_pending(self) -> bool:
        return bool(self._pending)

    def accept_first_writes(self) -> None:
        self.arrived = self._take_new_ids()

    def forget(self) -> None:
        """Drops all writes so far: after a turn without a count, a loss would be blamed on the wrong drill."""
        self._take_new_ids()
        self.arrived, self.given_up = [], []

    def begin_anew(self, recorder: Recorder) -> None:
        """Takes a new baseline, after all data has been removed. Raises SimError unless its writes arrive."""
        self.forget()
        self._pending = []
        self.writer.session.log_in_again()
        count = _Count(self.writer, self.baseline, self.limited, lambda _remaining: None)
        is_acknowledged = all(self.writer.write_until_acknowledged(recorder, _STUCK_TIMEOUT_S) for _ in range(_PROBES))
        count.read(first_ids := self._take_new_ids())
        count.wait(_STUCK_TIMEOUT_S + self.baseline.latency_s)
        if count.missing() or not is_acknowledged:
            raise RigError(f"Journey {self.writer.session.browser.journey.name} did not work again.")
        self.arrived = first_ids

    def count(
        self,
        recorder: Recorder,
        on_wait: Callable[[int], None] = lambda _remaining: None,
        *,
        loss_wait: LossWait = LossWait.AT_ONCE,
    ) -> Settled:
        """Raises SimError if the writes cannot be counted. ``on_wait`` is told now and then how many are missing."""
        clock = recorder.clock
        began_s = clock.now_s()
        count = _Count(self.writer, self.baseline, self.limited, on_wait)
        new_ids = self._take_new_ids()
        count.read([*new_ids, *self._at_most(_SAMPLED_READS, self.arrived)])
        if count.is_unusual(self.arrived):
            count.read(self._at_most(_MAX_READS, self.arrived))
        has_waited = bool(count.missing())
        count.wait(_QUIET_S + self.baseline.latency_s)
        is_flowing = self._decide_on_missing(count, recorder, loss_wait) if count.missing() else True
        if has_waited:  # a redelivery may have repeated one that had already been read
            count.read(list(dict.fromkeys([*new_ids, *count.missing()])))
        unfinished = self._unfinished(count) if count.missing() else []
        if is_flowing:
            self._require_evidence_of_loss(count, unfinished)
        count.read(self._at_most(_POLLED_READS, self.given_up))
        self._remember(count)
        due_s = (
            round(self._due_s - recorder.origin_s, 3)
            if count.missing(set(self._pending).intersection(new_ids))
            else 0.0
        )
        return Settled(count.tallies(), unfinished, is_flowing, round(clock.now_s() - began_s, 1), due_s)

    def settle(self, recorder: Recorder) -> None:
        """Waits for the rest of the pending writes' time, and records where they are then. Raises SimError."""
        pending, self._pending = self._pending, []
        if not pending:
            return
        count = _Count(self.writer, self.baseline, self.limited, lambda _remaining: None)
        count.read(pending)
        while count.missing() and (left_s := self._due_s - recorder.clock.now_s()) > 0:
            self.writer.session.browser.site.pause(min(left_s, _QUEUE_POLL_S))
            count.read(count.missing())
        unfinished = []
        if count.missing():
            self.in_vain.add(LOSS_TIMEOUT_S)
            # A queue that shows no ids may have grown by the writes of a later drill.
            are_all_that_lack = set(self.given_up).issubset(pending)
            unfinished = [found for found in count.unfinished() if found.ids or are_all_that_lack]
        recount = JourneyRecounted(
            target=journey_target(self.writer.session.browser.journey.name),
            outcome=Outcome.OK,
            tallies=tuple(count.tallies()),
            unfinished=tuple(unfinished),
        )
        recorder.of(ops.SURVIVES).record(recount)

    def settle_if_due(self, recorder: Recorder) -> None:
        if recorder.clock.now_s() >= self._due_s:
            self.settle(recorder)

    def _postpone(self, count: _Count) -> None:
        site = self.writer.session.browser.site
        self._pending = sorted({*self._pending, *count.missing()})
        self._due_s = max(self._due_s, site.clock.now_s() + self._timeout_s(LOSS_TIMEOUT_S) * site.pause(0.0))

    def _may_postpone(self, recorder: Recorder, loss_wait: LossWait) -> bool:
        """A later drill could destroy a write that a program has in its memory, and this one would get the blame.

        That does not matter once the journey is known to lose writes, which earlier ones may show sooner.
        Beside a server that sim cannot search, only their arrival tells that the writes are not lost.
        """
        if self.writer.session.browser.site.unsearched:
            return False
        if loss_wait is LossWait.UNTIL_ONE_IS_LOST:
            self.settle(recorder)
            return LOSS_TIMEOUT_S in self.in_vain
        return loss_wait is LossWait.LATER

    def _decide_on_missing(self, count: _Count, recorder: Recorder, loss_wait: LossWait) -> bool:
        """Sends further writes, and waits for all. Returns whether those have arrived.

        If they have, the missing ones are not merely behind in a queue. Raises SimError if no source can be trusted.
        """
        self.writer.session.log_in_again()
        count.read(count.ids())
        whole_before = count.whole_by_source()
        for _ in range(_PROBES):
            self.writer.write(recorder)
        probes = self._take_new_ids()
        count.read(probes)
        count.wait(self._timeout_s(_STUCK_TIMEOUT_S), only=probes)
        count.read(count.ids())
        # No fault has come between the two counts, so what has gone was pushed out by the new writes.
        self.limited |= {source for source, ids in count.whole_by_source().items() if whole_before[source] - ids}
        roles = {unfinished.queue.location.role for unfinished in self._unfinished(count)}
        is_queued = bool(roles)
        # Where some arrive and no queue has the others, the way is open: those were dropped on it.
        is_flowing = len(count.missing(probes)) < len(probes) and not (is_queued and count.missing(probes))
        may_be_cut_off = self.baseline.counter.may_show_a_part and probes and not is_flowing and not is_queued
        if may_be_cut_off or self.limited.issuperset(self.baseline.usual):
            raise RigError("only a part of them can be seen", next_step=_ONLY_A_PART)
        timeout_s = _STUCK_TIMEOUT_S if is_queued or not is_flowing else LOSS_TIMEOUT_S
        if is_flowing and roles - {LocationRole.QUEUED}:
            timeout_s = _REDELIVERY_TIMEOUT_S
        if is_flowing and not self._has_vanished(count):
            if timeout_s == LOSS_TIMEOUT_S and count.missing() and self._may_postpone(recorder, loss_wait):
                self._postpone(count)
                return True
            count.wait(self._timeout_s(timeout_s))
        if count.missing():
            self.in_vain.add(timeout_s)
        return is_flowing

    def _has_vanished(self, count: _Count) -> bool:
        """What was there once is not on its way, and then the others have most likely gone with it."""
        return bool(count.missing(self.arrived))

    def _unfinished(self, count: _Count) -> list[Unfinished]:
        unfinished = count.unfinished()
        if self._has_vanished(count):
            return unfinished
        queues = {found.queue for found in unfinished if not self._is_a_guess(found)}
        elsewhere = [found for found in count.set_aside(self.waiting_places) if found.queue not in queues]
        self.waiting_places.update(found.queue for found in elsewhere)
        seen_in = {found.queue for found in elsewhere}
        return [*(found for found in unfinished if found.queue not in seen_in), *elsewhere]

    def _is_a_guess(self, found: Unfinished) -> bool:
        """Whether that queue has only grown, and no write was ever seen to pass it."""
        return not found.ids and not self.baseline.carries_writes(found.queue)

    def _require_evidence_of_loss(self, count: _Count, unfinished: Sequence[Unfinished]) -> None:
        """Raises RigError if the missing writes may be waiting where sim cannot see them.

        A job that is reserved or delayed makes a loss a mere warning, so it must be known to be one of the writes.
        """
        baseline, unsearched = self.baseline, set(self.writer.session.browser.site.unsearched)
        unexplained = len(count.missing()) - _total(unfinished)
        guesses = [found for found in unfinished if self._is_a_guess(found)]
        on_their_way = [found for found in guesses if found.queue.location.role is not LocationRole.QUEUED]
        lacks_evidence = len(count.missing()) > _total(unfinished) - _total(on_their_way)
        if on_their_way and unexplained <= 0 and lacks_evidence and not self._has_vanished(count):
            places = listed(str(found.queue) for found in on_their_way)
            what = f"{counted(len(count.missing()), 'write')} did not arrive, and may be lost or waiting in {places}"
            raise RigError(f"{what}, where sim has never seen one", next_step="look at the jobs there, with --keep")
        if baseline.queues:
            unsearched &= {queue.workload for queue in baseline.queues}
        if unexplained > 0 and unsearched and baseline.has_queue and not self._has_vanished(count):
            what = f"{counted(unexplained, 'write')} did not arrive, and may be waiting in {listed(sorted(unsearched))}"
            raise RigError(f"{what}, which sim could not search", next_step="look there for their jobs, with --keep")

    def _timeout_s(self, first_time_s: float) -> float:
        return (_KNOWN_TIMEOUT_S if first_time_s in self.in_vain else first_time_s) + self.baseline.latency_s

    def _at_most(self, limit: int, ids: Sequence[str]) -> Sequence[str]:
        return _from_both_ends(ids, limit) if self.baseline.counter.reads_one_by_one else ids

    def _take_new_ids(self) -> list[str]:
        new_ids = self.writer.acknowledged[self._counted :]
        self._counted += len(new_ids)
        return new_ids

    def _remember(self, count: _Count) -> None:
        missing = set(count.missing())
        self.arrived = sorted({*self.arrived, *count.ids()} - missing)
        self.given_up = sorted({*self.given_up} - {*count.ids()} | missing)


def _from_both_ends(ids: Sequence[str], limit: int) -> Sequence[str]:
    """The oldest and the latest. A store loses all that it has, or its latest writes."""
    return ids if len(ids) <= limit else [*ids[: limit // 2], *ids[-limit // 2 :]]


@dataclass(slots=True)
class _Count:
    """One count. ``_found`` has the latest reading of each id that it has asked for."""

    writer: Writer
    baseline: Baseline
    limited: Collection[Source]
    on_wait: Callable[[int], None]
    _progress_shown_s: float = -math.inf
    _rebalance_began_s: float = math.inf
    _found: dict[Source, dict[str, int]] = field(default_factory=dict)

    @property
    def _site(self) -> JourneySite:
        return self.writer.session.browser.site

    def read(self, ids: Sequence[str]) -> None:
        """Counts these ids. Raises SimError if that has not worked for a while, with new logins."""
        ends_s = self._site.clock.now_s() + _UNREADABLE_TIMEOUT_S
        while ids:
            try:
                found = self.baseline.counter.count(ids)
            except SimError:
                self._site.pause(1.0)
                if self._site.clock.now_s() > ends_s:
                    raise
                self.writer.session.log_in_again()
            else:
                for source, counts in found.items():
                    self._found.setdefault(source, {}).update(counts)
                return

    def ids(self) -> list[str]:
        return sorted({entry_id for counts in self._found.values() for entry_id in counts})

    def tallies(self) -> list[Tally]:
        return [
            Tally(store=source, usual=self.baseline.usual[source], found=counts)
            for source, counts in self._found.items()
            if source not in self.limited
        ]

    def missing(self, among: Collection[str] | None = None) -> list[str]:
        missing = {key for tally in self.tallies() for key, times in tally.found.items() if times < tally.usual}
        return sorted(missing if among is None else missing.intersection(among))

    def is_unusual(self, ids: Collection[str]) -> bool:
        return any(tally.found.get(key, tally.usual) != tally.usual for tally in self.tallies() for key in ids)

    def whole_by_source(self) -> dict[Source, set[str]]:
        return {
            tally.store: {entry_id for entry_id, times in tally.found.items() if times >= tally.usual}
            for tally in self.tallies()
        }

    def wait(self, quiet_s: float, only: Collection[str] | None = None) -> None:
        """Waits for the missing writes, or ``only`` for those, while any arrive or their queues move."""
        clock = self._site.clock
        began_s = moved_s = asked_queues_s = clock.now_s()
        unfinished: Sequence[Unfinished] | None = None
        while self.missing(only) and clock.now_s() - began_s < _MAX_WAIT_S:
            poll_s = max(_POLL_S, search_interval_s(clock.now_s() - moved_s) / _POLLS_PER_SEARCH)
            if clock.now_s() - moved_s > quiet_s * self._site.pause(poll_s):
                return
            missing = self.missing()
            if clock.now_s() - self._progress_shown_s > _PROGRESS_INTERVAL_S:
                self._progress_shown_s = clock.now_s()
                self.on_wait(len(missing))
            self.read(_from_both_ends(missing, _POLLED_READS) if self.baseline.counter.reads_one_by_one else missing)
            if self.missing() != missing:
                moved_s = clock.now_s()
            elif clock.now_s() - asked_queues_s > max(_QUEUE_POLL_S, search_interval_s(clock.now_s() - moved_s)):
                earlier, unfinished, asked_queues_s = unfinished, self.unfinished(), clock.now_s()
                if (earlier is not None and _total(unfinished) < _total(earlier)) or self._awaits_rebalance():
                    moved_s = clock.now_s()

    def _awaits_rebalance(self) -> bool:
        """Whether one of the journey's queues does, and has not for too long. A crashing consumer never ends that."""
        backlogs = self._site.backlogs().items() if self.baseline.backlogs else ()
        queues = {DataPlace(broker, backlog.location()) for (broker, _), backlog in backlogs if backlog.is_rebalancing}
        if queues.isdisjoint(self.baseline.queues):
            return False
        self._rebalance_began_s = min(self._rebalance_began_s, self._site.clock.now_s())
        return self._site.clock.now_s() - self._rebalance_began_s < _REBALANCE_TIMEOUT_S

    def unfinished(self) -> list[Unfinished]:
        """The queues that have some of the missing writes, or that may have them and have grown since the trial."""
        missing = set(self.missing())
        unfinished = []
        everywhere = self._site.search_everywhere(self.writer.prefix)
        for place, counts in sorted(everywhere.items()):
            is_queue = place.location.role.is_of_a_job or place in self.baseline.queues
            if is_queue and (ids := sorted(missing.intersection(+counts))):
                unfinished.append(Unfinished(queue=place, count=len(ids), ids=tuple(ids)))
        with_ids = {found.queue.workload for found in unfinished}  # there, the others may only be their index
        for queue, count in sorted(other_jobs_in(everywhere).items()):
            growth = count - self.baseline.other_jobs.get(queue, 0)
            # Jobs that showed their ids before would still show them.
            if growth > 0 and queue.workload not in with_ids and not self.baseline.has_jobs_with_ids:
                unfinished.append(Unfinished(queue=queue, count=int(growth)))
        return [*unfinished, *self._grown_backlogs()]

    def set_aside(self, known: Collection[DataPlace]) -> Iterator[Unfinished]:
        """The places of any kind that have little else than missing writes, or the keys under which they are stored.

        An index or a cache also has the latest writes that have arrived.
        """
        missing = set(self.missing())
        controls = sorted(set(self.ids()) - missing)[-_PROBES:]
        keys = {key: {entry_id} for entry_id in controls for key in self._site.keys.get(entry_id, ())}
        keys_of_missing = defaultdict(set)
        for entry_id in missing - set(self.writer.acknowledged[-1:]):  # a counter would have the latest key
            for key in self._site.keys.get(entry_id, ()):
                keys_of_missing[key].add(entry_id)
        for place, counts in sorted(self._site.search_everywhere(self.writer.prefix, keys | keys_of_missing).items()):
            has_every_write = place in self.baseline.stores or (controls and all(map(counts.get, controls)))
            ids = sorted(missing.intersection(+counts))
            if ids and not has_every_write and place.location.role is not LocationRole.TRANSIENT:
                others = counts.total() - sum(counts[entry_id] for entry_id in ids)
                if others <= len(ids) or place in known:
                    yield Unfinished(queue=place, count=len(ids), ids=tuple(ids))

    def _grown_backlogs(self) -> Iterator[Unfinished]:
        """Leaves out a queue that nobody consumed from the start: it grows whether or not writes arrive."""
        for (broker, name), backlog in sorted(self._site.backlogs().items()):
            before = self.baseline.backlogs.get((broker, name), _NO_BACKLOG)
            if not self._may_have_writes(DataPlace(broker, backlog.location()), before):
                continue
            growth = {
                LocationRole.QUEUED: backlog.waiting - before.waiting,
                LocationRole.IN_FLIGHT: backlog.in_flight - before.in_flight,
            }
            for role, count in growth.items():
                if count > 0 and (before.consumers or not before.waiting):
                    yield Unfinished(queue=DataPlace(broker, backlog.location(role)), count=count)

    def _may_have_writes(self, queue: DataPlace, before: Backlog) -> bool:
        """Once the writes' queues are known, only those may, and the dead-letter queues of their brokers."""
        baseline = self.baseline
        if not baseline.queues or baseline.carries_writes(queue):
            return True
        return not before.consumers and any(known.workload == queue.workload for known in baseline.queues)


def _total(unfinished: Sequence[Unfinished]) -> int:
    return sum(queue.count for queue in unfinished)
