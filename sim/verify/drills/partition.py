"""A cluster's primary, or its first member, loses its peers and its monitors for a while. Clients still reach it."""

from __future__ import annotations

import threading
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass

from sim.backends.kubernetes.resources import PODS, Object, name_of, namespace_of, uid_of
from sim.errors import RigError, SimError
from sim.manifests.discover.clusters import Cluster, clusters_of
from sim.manifests.discover.model import Workload
from sim.support.waiting import poll
from sim.verify.cluster.deployed import Deployed
from sim.verify.cluster.recorder import Recorder
from sim.verify.cluster.server_access import backends_of
from sim.verify.drills.drill import Attempt, Drill, Hit, Hits
from sim.verify.drills.network_partition import cut_off
from sim.verify.drills.survey import Survey
from sim.verify.events import operations as ops
from sim.verify.events.drill_facts import DrillFacts
from sim.verify.events.drill_names import PARTITION
from sim.verify.observers.cluster_membership import Rejoining, memberships, until_set
from sim.verify.observers.failover import Takeover
from sim.verify.observers.ledgers import why_not_written

_WHOLE_S = 75.0
_NOTICED_S = 120.0
"""Without resets, a member takes a keep-alive to notice: over a minute for Erlang."""
_BOTH_SIDES_S = 5.0
"""For how long both sides go on once they know of the split."""


def _suits(survey: Survey, workload: Workload) -> bool:
    """Replicas that nobody promotes only fall behind."""
    acting = (each for each in survey.clusters if each.watchers or each.manages_itself)
    return survey.server_of(workload) is not None and any(each.server.workload.id == workload.id for each in acting)


def _partition(attempt: Attempt) -> Hits:
    platform, stopping = attempt.platform, threading.Event()
    clusters = {each.server.workload.id: each for each in clusters_of(platform.inventory)}

    def hit(workload: Workload) -> Hit:
        began_s = attempt.recorder.clock.now_s()
        try:
            return _Partition(platform, attempt.recorder, clusters[workload.id], until_set(stopping)).run()
        except SimError as error:
            return Hit(began_s, "", lambda: True, f"{error.what} {error.evidence}")

    with ThreadPoolExecutor(len(attempt.workloads)) as pool:
        try:
            return dict(zip((each.id for each in attempt.workloads), pool.map(hit, attempt.workloads), strict=True))
        finally:
            stopping.set()


@dataclass(frozen=True, slots=True)
class _Partition:
    platform: Deployed
    recorder: Recorder
    cluster: Cluster
    check: Callable[[], None]

    def run(self) -> Hit:
        platform, server, clock = self.platform, self.cluster.server, self.recorder.clock
        if why := self._why_not():
            return Hit(clock.now_s(), "", lambda: True, why, left_out=True)
        first = next((each.pod for each in backends_of(platform, server)), "")
        takeover, are_equals = Takeover(platform, self.cluster, first, self.check), server.store.clustering.membership
        takeover.wait_for_monitors()
        watchers, roles = takeover.watchers, platform.replication.roles(server)
        members = self._pods([each.workload for each in platform.replication.members(server)])
        pod = next((each for each in members if name_of(each) == first), None)
        if pod is None or roles.get(first):
            raise RigError("Its primary has changed before the partition.")
        others = [each for each in self._pods([each.workload for each in watchers]) if each not in members]
        others += (each for each in members if each is not pod)
        began_s = clock.now_s()
        with cut_off(platform.cluster, pod, others, resets=bool(are_equals)) as stopped:
            if not poll(stopped, clock, deadline_s=_NOTICED_S, poll_s=0.5):
                raise RigError("Its pods sent each other nothing that the partition could have stopped.")
            if are_equals:
                self._wait_until_noticed(first, len(members))
            if are_equals or takeover.wait(self.recorder, watchers, [name for name in roles if roles[name]]):
                clock.sleep_s(_BOTH_SIDES_S)
            cut = f"{first} was cut off from {', '.join(sorted(map(name_of, others)))}"
            evidence = f"{cut} for {clock.now_s() - began_s:.0f} s; {stopped()} packets were stopped"
        if Rejoining(platform, server, self.check).record(self.recorder) is None:
            return Hit(began_s, evidence, lambda: True)
        # As its operators would. It shows what the losing side had acknowledged, and later drills get one cluster.
        platform.cluster.api.delete(PODS, namespace_of(pod), first)
        workloads = [each.workload for each in platform.replication.members(server)]
        return Hit(began_s, evidence, lambda: uid_of(pod) not in map(uid_of, self._pods(workloads)))

    def _why_not(self) -> str:
        platform, server = self.platform, self.cluster.server
        provided = platform.provided[server.workload.id][server.container.name]
        if provided and provided.version and (why := server.store.clustering.splits_otherwise(server.container)):
            return why
        if why := why_not_written(platform, server):
            return why
        if server.workload.replicas == 1 and len(platform.replication.members(server)) == 1:
            return "no other workload was seen to replicate it"
        rejoining = Rejoining(platform, server, self.check)
        # A monitor may have failed over after an earlier drill had ended, and left two primaries.
        split = (
            rejoining.wait(_WHOLE_S)
            if not self.cluster.watchers
            else rejoining.record(platform.recorder.of(ops.SURVIVES))
        )
        return f"its pods did not form one cluster before: {split.how}" if split else ""

    def _pods(self, workloads: Sequence[Workload]) -> list[Object]:
        pods = {uid_of(pod): pod for each in workloads for pod in self.platform.view.pods(each)}
        return [pod for pod in pods.values() if pod["status"].get("podIP")]

    def _wait_until_noticed(self, cut: str, members: int) -> None:
        def has_noticed() -> bool:
            self.check()
            found = memberships(self.platform, self.cluster.server)
            sees = {pod: each.sees for pod, each in found.items() if each is not None}
            return sees.pop(cut, 0) <= 1 and len(sees) == members - 1 and max(sees.values()) < members

        if not poll(has_noticed, self.recorder.clock, deadline_s=_NOTICED_S, poll_s=1.0):
            raise RigError(f"Its members had not noticed the partition after {_NOTICED_S:.0f} s.")


DRILL = Drill(
    name=PARTITION,
    option="partition",
    # The ledger's client stays with the pod that is cut off: that it waits there is the fault, and no finding.
    facts=DrillFacts("a partition had healed", replaces_pod=False, stops_all_pods=True, judges_writes=False),
    does="Cuts one member off from the others",
    suits=_suits,
    inject=_partition,
    needs_own_nodes=True,
)
