"""At which of the workloads that one turn hit a journey's writes went wrong, and what to change there."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from dataclasses import dataclass

from sim.facts import Problem
from sim.manifests.discover.supplied import is_supplied
from sim.verify.checks.subjects import Subjects
from sim.verify.checks.survives.journeys.accounting import TurnBalance
from sim.verify.events.journeys import JourneyTried

_KEEP_DATA = "Keep what it stores on a PVC, and have it sync each write before it is acknowledged."
_WRITE_DURABLY = "Have it commit each write, or publish it as a persistent message to a durable queue."
_ACKNOWLEDGE_LATE = (
    "Have it acknowledge a job, or remove it from the queue, only once its result is stored. Celery: task_acks_late"
    " and task_reject_on_worker_lost. AMQP: no auto_ack. Redis: LMOVE to a processing list, or a stream's XACK."
)
_ANSWER_LATE = "Have it answer only once the write is committed or its message is confirmed, and keep none in memory."
_SURVIVE_OUTAGE = (
    "Have {clients} pass on each failure of {server}: answer with an error unless the write is committed, or confirmed"
    " as a persistent message in a durable queue, and requeue a job that has failed."
)


@dataclass(frozen=True, slots=True)
class Blame:
    workload: str
    fix: str
    problem: Problem | None = None


@dataclass(frozen=True, slots=True)
class Suspects:
    """The workloads that a turn ``hit``. ``lossy``: the servers among them that lost sim's own test writes, too."""

    journey: JourneyTried
    hit: Sequence[str]
    lossy: Collection[str]
    subjects: Subjects

    def blame_for_loss(self, balance: TurnBalance) -> Blame:
        """What had arrived can vanish only where it was stored. What had not was in a queue, or in a program."""
        stores = [store.workload for store in balance.lost_from or self.journey.stores]
        lossy = [server for server in self._servers() if server in self.lossy and self._may_hold_writes(server)]
        if balance.vanished:
            workload = self._first_of(stores, lossy, self._servers(), self.journey.entries)
            return Blame(workload, _WRITE_DURABLY if is_supplied(workload) else _KEEP_DATA, Problem.STORED_DATA_LOST)
        if lossy:
            return Blame(lossy[0], _KEEP_DATA, Problem.STORED_DATA_LOST)
        workload = self.busiest_program()
        if workload in self.journey.workers:
            return Blame(workload, _ACKNOWLEDGE_LATE)
        if workload not in self.subjects.servers:
            return Blame(workload, _ANSWER_LATE)
        clients = self.subjects.names([*self.journey.entries, *self.journey.workers])
        return Blame(workload, _SURVIVE_OUTAGE.format(clients=clients, server=self.subjects.name(workload)))

    def blame_for_repeat(self) -> str:
        """A server's fault only brings a retry about. The program that does the work has to be idempotent."""
        workload = self.busiest_program()
        job_processors = self.journey.workers or self.journey.entries
        return job_processors[0] if workload in self.subjects.servers and len(job_processors) == 1 else workload

    def busiest_program(self) -> str:
        """The one most likely to have held the writes; a server if no program was hit.

        Also a server if it was hit with the web server and without the workers: any of its clients may be at fault.
        """
        programs = [workload for workload in self.journey.path if workload not in self.subjects.servers]
        servers = self._servers() if self.journey.workers else []
        return self._first_of(self.journey.workers, servers, self.journey.entries, programs)

    def _may_hold_writes(self, server: str) -> bool:
        """A cache beside the writes' way loses its keys in the same drain, and is not to blame."""
        journey = self.journey
        if any(place.workload == server for place in (*journey.queues, *journey.stores)):
            return True
        may_be_their_queue = bool(journey.workers) and not journey.queues
        may_be_their_store = not journey.stores and not self.subjects.servers[server].durability.is_cache
        return may_be_their_queue or may_be_their_store

    def _servers(self) -> list[str]:
        return [
            workload for workload in self.hit if workload in self.journey.path and workload in self.subjects.servers
        ]

    def _first_of(self, *groups: Collection[str]) -> str:
        """The first workload that was hit, from the first group that has one."""
        for group in (*groups, self.journey.path):
            for workload in self.hit:
                if workload in group:
                    return workload
        return self.hit[0]
