"""Tries a journey before any fault: how its writes are acknowledged, where they arrive, and that a loss would show."""

from __future__ import annotations

import math
import statistics
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from itertools import pairwise

from sim.errors import RigError, SimError
from sim.load.journeys.answers import Acknowledgement, JourneyResponse
from sim.load.journeys.counters import ReadCounter, Source, StoreCounter, WriteCounter
from sim.load.journeys.session import JourneySession
from sim.load.journeys.site import Backlogs, Counts, JourneySite
from sim.load.journeys.writes import JourneyWrites
from sim.servers.discovered.usage import OTHER_JOBS, DataPlace, LocationRole
from sim.support.wording import counted

MAX_RATE_PER_S = 4.0
_FIRST_WRITES = 4
_FIRST_WRITE_TIMEOUT_S = 20.0
"""kube-proxy follows a Ready pod with a delay, and a program may connect to its servers only then."""
_POLL_S = 0.4
_MAX_SEARCH_INTERVAL_S = 5.0
_QUIET_S, _QUIET_WITH_WORKERS_S, _QUIET_WHILE_BUSY_S = 2.0, 6.0, 20.0
"""For how long nothing must have changed before the writes count as at rest."""
_ARRIVAL_TIMEOUT_S = 60.0
_MAX_WAIT_S = 300.0
_MAX_MISSED_READS = 60
"""Writes that a read has shown and then missed this often are not on their way: it depends on who answers."""
_UTILISATION = 0.8
_MIN_RATE_PER_S = 0.05
_CHECK_ANSWER = "If that answer is a refusal, add a login to its setup or correct the write. Otherwise give it a read."
CHECK_REQUESTS = "Correct that request in sim.toml. Try it again in seconds with --drills none --keep --reuse."


class NotAcknowledgedError(RigError):
    """The first writes have failed."""


class NotArrivedError(RigError):
    """The first writes were acknowledged, and have not come to rest."""

    are_queued = False
    are_unfinished = False
    are_delayed = False
    are_stored = False
    """A search finds them, although the journey's read does not."""
    places: Sequence[DataPlace] = ()
    """Those in which some of them are stored."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Baseline:
    """What a journey's writes do when all is well.

    ``usual``: how often each source has one. ``queues``: the places that they passed. ``backlogs``: the brokers'
    queues after them. ``latency_s``: the longest time that one took to arrive.
    """

    counter: WriteCounter
    usual: Mapping[Source, int]
    stores: Sequence[DataPlace]
    queues: Sequence[DataPlace]
    backlogs: Backlogs
    has_workers: bool
    latency_s: float
    rate_per_s: float
    are_unfinished: bool = False
    """The first writes are stored, but their jobs are still in a queue."""
    other_jobs: Mapping[DataPlace, float] = field(default_factory=dict)
    """How many jobs without an id each queue usually has. Infinite for one that keeps a job for every write."""

    @property
    def has_queue(self) -> bool:
        return self.has_workers or bool(self.queues)

    @property
    def has_jobs_with_ids(self) -> bool:
        """Whether a search has shown the first writes in a queue. A broker's messages cannot be searched."""
        return any((queue.workload, queue.location.name) not in self.backlogs for queue in self.queues)

    def carries_writes(self, queue: DataPlace) -> bool:
        """Whether the first writes were seen to pass that queue, in whichever role."""
        return any(
            (known.workload, known.location.name) == (queue.workload, queue.location.name) for known in self.queues
        )

    @property
    def jobs_per_s(self) -> float:
        """What the workers get done at least."""
        return _FIRST_WRITES / max(self.latency_s, _POLL_S)

    def missing_among(self, ids: Sequence[str]) -> list[str]:
        """Returns those that some source lacks. Raises SimError."""
        found = self.counter.count(ids)
        return [entry_id for entry_id in ids if any(found[source][entry_id] < self.usual[source] for source in found)]


def search_interval_s(still_s: float) -> float:
    """Grows while nothing moves: a search runs commands in pods, and that load makes every wait longer."""
    return min(still_s / 4, _MAX_SEARCH_INTERVAL_S)


def try_journey(
    writer: JourneyWrites,
    write: Callable[[], bool],
    *,
    has_workers: bool,
    caches: Collection[str],
    expected: Baseline | None = None,
) -> Baseline:
    """Raises SimError, which says what keeps sim from counting. ``caches``: the servers that keep nothing on disk.

    ``write`` sends and records one write in the ``writer``'s session, and returns whether it was acknowledged.
    ``expected``: that of another copy. Once the writes are where they came to rest there, nothing more is awaited.
    """
    session = writer.session
    site, journey = session.browser.site, session.browser.journey
    setup_failures = session.set_up()
    backlogs_before = site.backlogs()
    jobs_before = other_jobs_in(site.search_everywhere(writer.prefix)) if has_workers else {}
    with site.watching_pushes(writer.prefix) as pushed_to:
        acknowledged_as = _send_first_writes(session, write, setup_failures)
    reader = ReadCounter(session, journey.read) if journey.read else None
    arrivals = _Arrivals(site, writer.prefix, tuple(writer.acknowledged), reader)
    if reader:
        _require_absence(reader, writer)
    arrivals.wait(_QUIET_WITH_WORKERS_S if has_workers else _QUIET_S, expected)
    stores = _without_caches(arrivals.resting_places(), caches)
    sources: Sequence[Source] = [None] if reader else stores
    if not arrivals.have_arrived():
        error = arrivals.failure(acknowledged_as, has_workers=has_workers)
        error.are_queued = arrivals.are_queued(backlogs_before)
        error.are_unfinished = arrivals.are_unfinished(backlogs_before)
        error.are_stored = bool(stores)
        error.places = _without_caches(arrivals.stored_in(), caches)
        error.are_delayed = arrivals.are_delayed()
        raise error
    if reader:
        reader.is_learning = False
    return Baseline(
        counter=reader or StoreCounter(site, writer.prefix, stores),
        usual={source: arrivals.usual(source) for source in sources},
        stores=stores,
        queues=expected.queues
        if expected
        else sorted([*arrivals.queues(pushed_to), *arrivals.queues_of_brokers(backlogs_before)]),
        backlogs=arrivals.backlogs,
        has_workers=has_workers,
        latency_s=max(arrivals.changed_s.values()) - arrivals.began_s,
        rate_per_s=expected.rate_per_s if expected else arrivals.rate_per_s(),
        are_unfinished=arrivals.are_unfinished(backlogs_before),
        other_jobs={
            queue: math.inf if count - jobs_before.get(queue, 0) >= _FIRST_WRITES else count
            for queue, count in arrivals.other_jobs.items()
        },
    )


def other_jobs_in(found: Counts) -> dict[DataPlace, int]:
    return {queue: counts[OTHER_JOBS] for queue, counts in found.items() if counts[OTHER_JOBS]}


def _send_first_writes(session: JourneySession, write: Callable[[], bool], setup_failures: Sequence[str]) -> str:
    """Learns the session's acknowledgement. Returns that in words."""
    site, journey = session.browser.site, session.browser.journey
    ends_s = site.clock.now_s() + _FIRST_WRITE_TIMEOUT_S
    answers: list[JourneyResponse] = []
    while len(answers) < _FIRST_WRITES:
        if write() and session.last_answer:
            answers.append(session.last_answer)
        elif site.clock.now_s() < ends_s and (session.has_failed_for_now or session.has_setup_failed_for_now):
            site.pause(2.0)
            setup_failures = session.set_up() if setup_failures else []
        elif setup_failures and not session.last_failure_status:  # the write may only lack what the setup gives it
            first, *others = setup_failures
            raise NotAcknowledgedError(
                first, evidence="\n".join([*others, session.last_failure]), next_step=CHECK_REQUESTS
            )
        else:
            raise NotAcknowledgedError(
                session.last_failure, evidence="\n".join(setup_failures), next_step=CHECK_REQUESTS
            )
    session.acknowledgement = Acknowledgement.shared_by(answers)
    descriptions = list(dict.fromkeys(session.browser.describe(journey.write, answer) for answer in answers))
    if session.acknowledgement is None:
        raise RigError("its writes are not answered alike", evidence="\n".join(descriptions), next_step=CHECK_REQUESTS)
    return "\n".join([*setup_failures, descriptions[0]])


def _require_absence(reader: ReadCounter, writer: JourneyWrites) -> None:
    try:
        occurrences = reader.count_never_written(writer.acknowledged[0], writer.never_written_id)
    except SimError as error:
        what = f"for an id that was never written, {error.what}"
        raise RigError(what, next_step="Use a read that answers 404 or an empty result for it, or none.") from error
    if occurrences:
        raise RigError(
            "its read also finds an id that was never written, so sim would not notice a loss",
            evidence=reader.last_answer,
            next_step="Set contains to a text that only an answer with the write has, or leave read out.",
        )


def _without_caches(places: Sequence[DataPlace], caches: Collection[str]) -> Sequence[DataPlace]:
    """A copy in a cache may go. But if there is no other, the cache is where the application keeps its writes."""
    return [place for place in places if place.workload not in caches] or places


@dataclass(slots=True)
class _Arrivals:
    """Follows the first writes. ``changed_s``: when each id last appeared somewhere that it may stay."""

    site: JourneySite
    prefix: str
    ids: Sequence[str]
    reader: ReadCounter | None
    counts: dict[Source, tuple[int, ...]] = field(default_factory=dict)
    backlogs: Backlogs = field(default_factory=dict)
    other_jobs: Mapping[DataPlace, int] = field(default_factory=dict)
    changed_s: dict[str, float] = field(default_factory=dict)
    began_s: float = 0.0
    _left: set[DataPlace] = field(default_factory=set)
    _read_error: str = ""
    _reads_missed: int = 0

    def wait(self, quiet_s: float, expected: Baseline | None) -> None:
        """Returns once the writes are at rest, or nothing has moved for too long."""
        clock = self.site.clock
        self.began_s = moved_s = clock.now_s()
        patience = 1.0
        while clock.now_s() - self.began_s < _MAX_WAIT_S:
            before = self.counts, self._work_in_brokers()
            self._look()
            if expected and self._are_as_in(expected):
                return
            if self._reads_missed >= _MAX_MISSED_READS and not self.have_arrived():
                return
            if (self.counts, self._work_in_brokers()) != before:
                moved_s = clock.now_s()
            if self.have_arrived():
                allowed_s = _QUIET_WHILE_BUSY_S if self._is_busy() else quiet_s
            else:
                allowed_s = _ARRIVAL_TIMEOUT_S
            still_s = clock.now_s() - moved_s
            if still_s > allowed_s * patience:
                return
            patience = self.site.pause(max(_POLL_S, search_interval_s(still_s)))

    def _are_as_in(self, baseline: Baseline) -> bool:
        is_whole = all(self.usual(source) == times for source, times in baseline.usual.items())
        return is_whole and all(map(self.usual, baseline.stores)) and not self._is_busy()

    def _look(self) -> None:
        found: dict[Source, Mapping[str, int]] = {}
        if self.reader:
            try:
                found |= self.reader.count(self.ids)
            except SimError as error:
                self._read_error = error.what
        now_s = self.site.clock.now_s()
        everywhere = self.site.search_everywhere(self.prefix)
        self.other_jobs = other_jobs_in(everywhere)
        for place, counts in everywhere.items():
            if place.location.role is not LocationRole.TRANSIENT:
                found[place] = counts
        self.backlogs = self.site.backlogs()
        current = {source: tuple(found[source].get(entry_id, 0) for entry_id in self.ids) for source in found}
        for source in {*current, *self.counts}:
            self._compare(source, current.get(source), now_s)
        self.counts = {source: counts for source, counts in current.items() if any(counts)}

    def _compare(self, source: Source, current: Sequence[int] | None, now_s: float) -> None:
        nothing = [0] * len(self.ids)
        for entry_id, was, is_now in zip(self.ids, self.counts.get(source, nothing), current or nothing, strict=True):
            if is_now > was and (source is None or source.location.role is LocationRole.STORED):
                self.changed_s[entry_id] = now_s
            elif is_now < was and source:
                self._left.add(source)
            elif is_now < was:
                self._reads_missed += 1

    def usual(self, source: Source) -> int:
        """How often the source has each of the writes; 0 unless it has all equally often."""
        counts = set(self.counts.get(source, ()))
        return counts.pop() if len(counts) == 1 else 0

    def stored_in(self) -> list[DataPlace]:
        return sorted(place for place in self._places() if place.location.role is LocationRole.STORED)

    def resting_places(self) -> list[DataPlace]:
        return list(filter(self.usual, self.stored_in()))

    def have_arrived(self) -> bool:
        return bool(self.usual(None) if self.reader else self.resting_places())

    def _places(self) -> list[DataPlace]:
        return [source for source in self.counts if source]

    def _work_in_brokers(self) -> list[int]:
        return [backlog.waiting + backlog.in_flight for backlog in self.backlogs.values() if backlog.consumers]

    def _is_busy(self) -> bool:
        """Whether some of the writes are still on their way to a further place."""
        return any(self._work_in_brokers()) or len(self._places()) > len(self.resting_places())

    def queues(self, pushed_to: Collection[DataPlace]) -> set[DataPlace]:
        """The places that the writes were seen to pass."""
        passed = (self._left | {*self._places()}) - {*self.resting_places()}
        seen = {place for place in passed if place in self._left or place.location.role is not LocationRole.STORED}
        found = {(place.workload, place.location.name) for place in (*self._left, *self._places())}
        emptied = (place for place in pushed_to if (place.workload, place.location.name) not in found)
        seen.update(place for place in emptied if place.location.role is not LocationRole.TRANSIENT)
        return seen

    def queues_of_brokers(self, before: Backlogs) -> Iterator[DataPlace]:
        """Those with consumers that may have got a message for each write. A broker's messages cannot be searched."""
        for (broker, name), backlog in self.backlogs.items():
            earlier = before[broker, name].position if (broker, name) in before else None
            has_moved = backlog.position is None or earlier is None or backlog.position - earlier >= len(self.ids)
            if backlog.consumers and has_moved:
                yield DataPlace(broker, backlog.location())

    def rate_per_s(self) -> float:
        """The rate that the application keeps up with. Writes that arrive in a batch are no sign of a slow worker."""
        gap_s = statistics.median(later - earlier for earlier, later in pairwise(sorted(self.changed_s.values())))
        return max(_MIN_RATE_PER_S, min(MAX_RATE_PER_S, _UTILISATION / gap_s)) if gap_s else MAX_RATE_PER_S

    def are_queued(self, before: Backlogs) -> bool:
        """Whether all the writes still wait for a worker. An audit queue may keep copies of what one has taken."""
        grown = set()
        for key, backlog in self.backlogs.items():
            if backlog.waiting - (before[key].waiting if key in before else 0) >= len(self.ids):
                grown.add(key)
        if grown:
            return all((queue.workload, queue.location.name) in grown for queue in self.queues_of_brokers(before))
        return any(place.location.role is LocationRole.QUEUED and self.usual(place) for place in self._places())

    def are_delayed(self) -> bool:
        """Whether the writes may all be jobs that are not due yet."""
        queues = [*self._places(), *(queue for queue, count in self.other_jobs.items() if count >= len(self.ids))]
        return any(queue.location.role is LocationRole.DELAYED for queue in queues)

    def are_unfinished(self, before: Backlogs) -> bool:
        """Whether all the writes still wait for a worker, or one has taken them and has acknowledged none."""
        for key, backlog in self.backlogs.items():
            earlier = before[key].waiting + before[key].in_flight if key in before else 0
            if backlog.consumers and backlog.waiting + backlog.in_flight - earlier >= len(self.ids):
                return True
        return self.are_queued(before)

    def failure(self, acknowledged_as: str, *, has_workers: bool) -> NotArrivedError:
        """Says that the writes did not arrive, and where they were seen."""
        evidence = [acknowledged_as]
        if self.reader:
            evidence.append(self._read_error or self.reader.last_answer)
        evidence += (f"{sum(map(bool, self.counts[place]))} of them are in {place}" for place in self._places())
        evidence += (
            f"{queue} has {counted(count, 'job')} ({queue.location.role})" for queue, count in self.other_jobs.items()
        )
        for (broker, name), backlog in self.backlogs.items():
            if backlog.waiting:
                evidence.append(f"queue {name} of {broker} has {backlog.waiting}, for {backlog.consumers} consumers")
        evidence += (f"not searched: {name}: {why}" for name, why in self.site.search_failures.items())
        first_writes = f"its first {counted(len(self.ids), 'write')}"
        if self.reader is None:
            what = f"sim found no table, key, object or file in which {first_writes} came to rest"
            next_step = "Check its worker, or give it a read." if has_workers else _CHECK_ANSWER
            return NotArrivedError(what, evidence="\n".join(evidence), next_step=next_step)
        what = f"its read shows {first_writes} {_times(self.counts.get(None, ()))}"
        return NotArrivedError(what, evidence="\n".join(evidence), next_step=CHECK_REQUESTS)


def _times(counts: Sequence[int]) -> str:
    return f"{', '.join(map(str, counts))} times, and not equally often" if any(counts) else "not at all"
