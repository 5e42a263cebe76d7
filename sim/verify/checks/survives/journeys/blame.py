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
    " Kafka: no enable.auto.commit, and commit the offset afterwards."
)
_ANSWER_LATE = "Have it answer only once the write is committed or its message is confirmed, and keep none in memory."
_SPARE_DATA = "Check what it does to stored data when it starts or stops, such as creating its tables anew."
_LOOK_ELSEWHERE = (
    "Look for what deletes or expires them, and for a program that answers with success while a server that it only"
    " consults is away."
)
_SURVIVE_OUTAGE = (
    "Have {clients} pass on each failure of {server}: answer with an error unless the write is committed, or confirmed"
    " as a persistent message in a durable queue, and requeue a job that has failed."
)
_PUBLISH_AGAIN = "Have it connect to its queue again after a failure, and answer with an error while it cannot publish."
_EITHER_SIDE = (
    "Either {worker} takes jobs and finishes none, or {entries} answers with success and publishes none: their logs"
    " tell which. Have that one connect again after a connection error."
)


@dataclass(frozen=True, slots=True)
class Blame:
    workload: str
    """The journey itself, if no fault could have caused the loss."""
    fix: str
    problem: Problem | None = None


@dataclass(frozen=True, slots=True)
class Suspects:
    """The workloads that a turn ``hit``. ``lossy``: the servers among them that lost sim's own test writes, too."""

    journey: JourneyTried
    hit: Sequence[str]
    lossy: Collection[str]
    subjects: Subjects

    def stores_hit(self, balance: TurnBalance) -> list[str]:
        """Those from which the writes are missing. A read does not tell, so then it is all that may have them."""
        stores = {store.workload for store in balance.lost_from or self.journey.stores} or self._servers()
        return [workload for workload in self.hit if workload in stores]

    def may_have_removed(self, balance: TurnBalance) -> bool:
        """Whether the fault could make writes vanish. A read may get its answer from any workload on the path."""
        is_on_path = not set(self.hit).isdisjoint(self.journey.path)
        return bool(self.stores_hit(balance) or self._programs()) if balance.lost_from else is_on_path

    def blame_for_loss(self, balance: TurnBalance) -> Blame:
        """What had arrived can vanish only where it was stored. What had not was in a queue, or in a program."""
        if not (self.may_have_removed(balance) if balance.vanished else self._servers() or self._programs()):
            return Blame(self.journey.target, _LOOK_ELSEWHERE)
        lossy = [server for server in self._servers() if server in self.lossy]
        if balance.vanished:
            return self._blame_for_vanishing(balance, lossy)
        if lossy:
            return Blame(lossy[0], _KEEP_DATA, Problem.STORED_DATA_LOST)
        workload = self.busiest_program()
        if workload in self.journey.workers:
            return Blame(workload, _ACKNOWLEDGE_LATE)
        if workload not in self.subjects.servers and workload != self.journey.sole_store:
            return Blame(workload, _ANSWER_LATE)
        clients = self.subjects.names([*self.journey.entries, *self.journey.workers])
        return Blame(workload, _SURVIVE_OUTAGE.format(clients=clients, server=self.subjects.name(workload)))

    def _blame_for_vanishing(self, balance: TurnBalance, lossy: Sequence[str]) -> Blame:
        stores = self.stores_hit(balance)
        if balance.lost_from and not stores:
            return Blame(self._programs()[0], _SPARE_DATA)
        workload = self._first_of(set(stores) & set(lossy), stores, lossy, self._servers(), self.journey.entries)
        return Blame(workload, _WRITE_DURABLY if is_supplied(workload) else _KEEP_DATA, Problem.STORED_DATA_LOST)

    def blame_for_repeat(self) -> str:
        """A server's fault only brings a retry about. The program that does the work has to be idempotent."""
        workload = self.busiest_program()
        job_processors = self.journey.workers or self.journey.entries
        return job_processors[0] if workload in self.subjects.servers and len(job_processors) == 1 else workload

    def blame_for_standstill(self, balance: TurnBalance) -> Blame:
        """Writes in a queue are waiting for a worker. Those in no queue may never have been published.

        The ``fix`` is empty where the rule's own applies.
        """
        workers = self.journey.workers
        worker = workers[0] if len(workers) == 1 else self.busiest_program()
        if balance.count.unfinished or not set(workers).isdisjoint(self.hit):
            return Blame(worker, "")
        if self._programs() and not self._servers():
            return Blame(self.busiest_program(), _PUBLISH_AGAIN)
        consumers = self.subjects.names(workers) or "a worker"
        publishers = self.subjects.names(self.journey.entries)
        return Blame(worker, _EITHER_SIDE.format(worker=consumers, entries=publishers))

    def busiest_program(self) -> str:
        """The one most likely to have held the writes; a server if no program was hit.

        Also a server if it was hit with the web server and without the workers: any of its clients may be at fault.
        """
        servers = self._servers()
        beside_workers = servers if self.journey.workers else []
        return self._first_of(self.journey.workers, beside_workers, self.journey.entries, self._programs(), servers)

    def _may_hold_writes(self, server: str) -> bool:
        """A cache beside the writes' way loses its keys in the same drain, and is not to blame."""
        journey = self.journey
        if server in {journey.sole_store, *(place.workload for place in (*journey.queues, *journey.stores))}:
            return True
        may_be_their_queue = bool(journey.workers) and not journey.queues
        may_be_their_store = not journey.stores and not self.subjects.servers[server].durability.is_cache
        return may_be_their_queue or may_be_their_store

    def _servers(self) -> list[str]:
        """Those that were hit, and are on the writes' way."""
        servers = {*self.subjects.servers, self.journey.sole_store}.intersection(self.journey.path)
        return [workload for workload in self.hit if workload in servers and self._may_hold_writes(workload)]

    def _programs(self) -> list[str]:
        programs = set(self.journey.path) - {*self.subjects.servers, self.journey.sole_store}
        return [workload for workload in self.hit if workload in programs]

    def _first_of(self, *groups: Collection[str]) -> str:
        """The first workload that was hit, from the first group that has one."""
        for group in (*groups, self.journey.path):
            for workload in self.hit:
                if workload in group:
                    return workload
        return self.hit[0]
