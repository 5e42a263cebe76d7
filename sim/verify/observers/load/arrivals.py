"""Follows a journey's writes under load to their end, and counts them afterwards."""

from __future__ import annotations

import math
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import replace

from sim.errors import SimError
from sim.history import History, Outcome
from sim.load.journeys.counters import StoreCounter
from sim.load.journeys.trial import Baseline
from sim.not_checked import NotChecked
from sim.servers.discovered.usage import LocationRole
from sim.verify.checks.survives.journeys.accounting import TurnBalance, balance_of_one_count
from sim.verify.cluster.recorder import Recorder
from sim.verify.events.application_load import WriteCount
from sim.verify.events.journeys import JourneyCounted
from sim.verify.observers.journeys.observer import WorkingJourney
from sim.verify.observers.journeys.settling import Settled, Settler

_POLL_S = 0.05
_QUIET_S = 3.0
_MAX_WAIT_S = 120.0
_WATCHED_READS = 6
_COUNTED_READS = 300


class Arrivals:
    """``usual_s``: how long a single write takes to arrive."""

    def __init__(self, working: WorkingJourney) -> None:
        self.acknowledged: list[str] = []
        self.usual_s = 0.0
        self.stores = working.settler.baseline.stores
        self._working = working
        self._baseline = _for_many_writes(working)
        self._first_ids: list[str] = []
        self._awaited = 0
        self._idle_jobs: int | None = None

    def calibrate(self, write: Callable[[], object]) -> bool:
        """Times two single writes, and returns whether they arrive. Raises SimError.

        The second comes just after the worker has looked, so it waits for the whole of a polling interval.
        """
        self.wait()
        for _ in range(2):
            write()
            self.usual_s = max(self.usual_s, self.wait())
        self._first_ids = self.acknowledged[-2:]
        if self._working.path.workers and not self.usual_s:  # the id may be stored at once, and its job come later
            self._idle_jobs = self._waiting_jobs()
            write()
            self.usual_s = self.wait()
            if self._waiting_jobs() > self._idle_jobs:  # nobody takes them
                self._idle_jobs, self.usual_s = None, 0.0
        return not self._missing(self._first_ids)

    def wait(self) -> float:
        """Waits for the writes since the last call, while any arrive. Returns for how long some were on their way."""
        site = self._working.site
        missing = self._sample(self.acknowledged[self._awaited :], _WATCHED_READS)
        self._awaited = len(self.acknowledged)
        quiet_s = _QUIET_S + 2 * self._working.settler.baseline.latency_s
        began_s = moved_s = site.clock.now_s()
        pending_s, fewest = 0.0, math.inf
        while (now_s := site.clock.now_s()) - began_s < _MAX_WAIT_S:
            with suppress(SimError):  # its server may be what has given out
                missing = self._missing(missing)
                pending = len(missing) + self._new_jobs()
                if not pending:
                    break
                pending_s = max(_POLL_S, now_s - began_s)
                if pending < fewest:
                    moved_s, fewest = now_s, pending
            if now_s - moved_s > quiet_s * site.pause(max(_POLL_S, site.clock.now_s() - now_s)):
                break
        return pending_s

    def count(self, recorder: Recorder) -> WriteCount:
        """Counts as after a drill. The history gets only the sums, since there are thousands."""
        if self._baseline is None:
            return WriteCount(message="its read is a list, which may leave some out", not_checked=NotChecked.NO_ACCESS)
        writer = self._working.writer
        settler = Settler(writer, self._baseline)
        settler.forget()
        settler.arrived = list(self._first_ids)
        later = self.acknowledged[self.acknowledged.index(self._first_ids[-1]) + 1 :]
        writer.acknowledged += self._sample(later, _COUNTED_READS)
        try:
            settled = settler.count(replace(recorder, history=History()))
        except SimError as error:
            return WriteCount(message=error.what)
        balance = self._balance(settled)
        evidence = [f"missing from {store}" for store in balance.lost_from]
        evidence += [f"{queue.queue} still has {queue.count}" for queue in settled.unfinished]
        return WriteCount(
            examined=balance.examined - len(balance.delayed),
            lost=len(balance.lost),
            stuck=len(balance.stuck),
            vanished=len(balance.vanished),
            evidence="\n".join(evidence),
        )

    def _balance(self, settled: Settled) -> TurnBalance:
        count = JourneyCounted(
            target="",
            outcome=Outcome.OK,
            hit=(),
            when="",
            tallies=tuple(settled.tallies),
            unfinished=tuple(settled.unfinished),
            is_flowing=settled.is_flowing,
        )
        acknowledged = [*self._first_ids, *self._working.writer.acknowledged]
        has_queue = self._working.settler.baseline.has_queue
        return balance_of_one_count(count, acknowledged, self._first_ids, has_queue=has_queue)

    def _sample(self, ids: Sequence[str], limit: int) -> list[str]:
        """Where each id costs a request, it takes the last and some evenly before that."""
        is_costly = self._baseline and self._baseline.counter.reads_one_by_one
        return list(ids[:: -math.ceil(len(ids) / limit)] if is_costly and ids else ids)

    def _missing(self, ids: Sequence[str]) -> list[str]:
        return self._baseline.missing_among(ids) if self._baseline and ids else []

    def _new_jobs(self) -> int:
        return 0 if self._idle_jobs is None else max(0, self._waiting_jobs() - self._idle_jobs)

    def _waiting_jobs(self) -> int:
        site = self._working.site
        found = site.search_everywhere(self._working.writer.prefix)
        searched = sum(counts.total() for place, counts in found.items() if place.location.role is LocationRole.QUEUED)
        return searched + sum(queue.waiting + queue.in_flight for queue in site.backlogs().values() if queue.consumers)


def _for_many_writes(working: WorkingJourney) -> Baseline | None:
    """A list would be cut off, so the stores are searched instead. None if none is known."""
    baseline = working.settler.baseline
    if not baseline.counter.may_show_a_part:
        return baseline
    counter = StoreCounter(working.site, working.writer.prefix, baseline.stores)
    return replace(baseline, counter=counter, usual=dict.fromkeys(baseline.stores, 1)) if baseline.stores else None
