"""What is looked at around every drill of a server: its Services, its queues, and whether a failover has split it."""

from __future__ import annotations

import threading
from dataclasses import dataclass, field

from sim.history import Outcome, only
from sim.manifests.discover.clusters import Written
from sim.manifests.discover.model import Server
from sim.verify.cluster.deployed import Deployed
from sim.verify.cluster.recorder import Recorder
from sim.verify.events import operations as ops
from sim.verify.observers.servers.cluster_membership import Rejoining, stop_check
from sim.verify.observers.servers.queues import read_queues
from sim.verify.observers.servers.service_writes import follow_failover, try_services, try_services_of_rejected_writes


@dataclass(slots=True)
class FailoverObserver:
    """Follows one server's primaries, Services and queues from drill to drill."""

    platform: Deployed
    server: Server
    stopping: threading.Event
    _primaries: set[str] = field(default_factory=set)
    _primaries_so_far: set[str] = field(default_factory=set)
    _services: list[Written] = field(default_factory=list)
    _was_drilled: bool = False

    @property
    def last_primary(self) -> str:
        return min(self._primaries, default="")

    def record_baseline(self, recorder: Recorder) -> None:
        self._primaries = self._primaries_now()
        if self._primaries:
            self._services = try_services(self.platform, recorder, self.server)
            self._look_for_rejected_writes(recorder)

    def await_failover(self, recorder: Recorder) -> None:
        """Waits for the pods and the Services to follow a failover, if there was one.

        Call it before the ledger is read: a primary that is about to be demoted still has what it will lose.
        """
        if not self._was_drilled:  # an application may declare a queue at its first request
            self._was_drilled = True
            read_queues(self.platform, recorder, self.server)
        self._look_for_rejected_writes(recorder)
        if not self._primaries or self._primaries_now() in (self._primaries, set()):
            return
        if self.platform.cluster.capabilities.may_change_workloads and not self._is_rejoin_recorded(recorder):
            Rejoining(self.platform, self.server, stop_check(self.stopping)).record(recorder)
        self._primaries = self._primaries_now() or self._primaries
        self._services = follow_failover(self.platform, recorder, self.server, self._services)

    def _look_for_rejected_writes(self, recorder: Recorder) -> None:
        if self.server.has_write_service:
            self._primaries_so_far |= self._primaries | self._primaries_now()
            before_the_drills = recorder.of(ops.SURVIVES)  # no drill is to blame
            try_services_of_rejected_writes(self.platform, before_the_drills, self.server, self._primaries_so_far)

    def _primaries_now(self) -> set[str]:
        return {pod for pod, is_replica in self.platform.replication.roles(self.server).items() if is_replica is False}

    def _is_rejoin_recorded(self, recorder: Recorder) -> bool:
        """Whether this drill has already waited for the pods to rejoin, or they have stayed split before."""
        subject = str(self.server.workload.id)
        waits = (wait for wait in only(recorder.history, ops.REJOINED) if wait.target == subject)
        return any(wait.scenario == recorder.part or wait.outcome is not Outcome.OK for wait in waits)
