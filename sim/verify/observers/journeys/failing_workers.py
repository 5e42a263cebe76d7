"""Finds the worker that shows why a journey's jobs are not done. A job may also be slow, or leave no trace."""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Iterator, Sequence
from dataclasses import dataclass

from sim.history import Outcome
from sim.manifests.discover.model import Workload
from sim.support.log_excerpts import error_lines, has_lost_a_connection
from sim.verify.cluster.deployed import Deployed
from sim.verify.events.isolation import HostName
from sim.verify.observers.servers.server_data import recent_log
from sim.verify.observers.sessions import uncalled_programs

_MIN_ERRORS = 4
"""One for each of the first writes."""
_WITHOUT_DIGITS = str.maketrans("", "", "0123456789")


@dataclass(frozen=True, slots=True)
class FailingWorker:
    subject: str
    sign: str


@dataclass(frozen=True, slots=True)
class WorkerSearch:
    """``within_s``: the time since the first write."""

    platform: Deployed
    within_s: float

    def among(self, workers: Collection[str], *, are_unfinished: bool) -> Iterator[FailingWorker]:
        """Yields those that keep logging one error, and, if the jobs are still in a queue, those that cannot work."""
        for worker in (program for program in self.platform.programs() if str(program.id) in workers):
            subject = str(worker.id)
            if (count := self._repeats_of_an_error(worker)) >= _MIN_ERRORS:
                yield FailingWorker(subject, f"{worker.name} has logged one error {count} times since the first write")
            elif are_unfinished and not self.platform.view.ready_pods(worker):
                yield FailingWorker(subject, f"{worker.name} has no Ready pod")

    def cut_off(self, workers: Collection[str]) -> Iterator[FailingWorker]:
        """Yields those with a host that step 4 could not reach."""
        for lookup in HostName.all_in(tuple(self.platform.recorder.history)):
            is_certain = not (lookup.udp or lookup.by_operator or lookup.target_is_stand_in)
            if lookup.target in workers and lookup.outcome is Outcome.FAILED and is_certain:
                yield FailingWorker(lookup.target, f"it cannot reach its {lookup.variable}")

    def astray(self, namespaces: Collection[str]) -> Iterator[FailingWorker]:
        """Yields the programs that nobody calls and that fail to connect: a worker's address may name no broker.

        None if the jobs may be meant for a workload that sim does not start.
        """
        neighbours = [workload for workload in self.platform.inventory.workloads if workload.namespace in namespaces]
        if any(workload.id.kind == "CronJob" or not workload.replicas for workload in neighbours):
            return
        uncalled = uncalled_programs(self.platform)
        for program in neighbours:
            if program.id in uncalled and any(map(has_lost_a_connection, self._errors(program))):
                yield FailingWorker(str(program.id), f"nothing consumes that queue, and {program.name} cannot connect")

    def _repeats_of_an_error(self, worker: Workload) -> int:
        return max(Counter(line.translate(_WITHOUT_DIGITS) for line in self._errors(worker)).values(), default=0)

    def _errors(self, worker: Workload) -> Sequence[str]:
        lines = []
        for pod in self.platform.view.pods(worker):
            for name in (container.name for container in worker.containers if not container.init):
                lines += [line.text for line in recent_log(self.platform, pod, name, self.within_s)]
        return error_lines("\n".join(lines))
