"""A cluster's primary, or its first member, loses its peers and its monitors for a while. Clients still reach it."""

from __future__ import annotations

import threading
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass

from sim.cluster.resources import PODS, SERVICES, Object, name_of, namespace_of, uid_of
from sim.errors import RigError, SimError
from sim.manifests.discover.clusters import ServerCluster, Watcher, clusters_of
from sim.manifests.discover.model import Workload
from sim.support.waiting import poll
from sim.verify.cluster.deployed import Deployed
from sim.verify.cluster.recorder import Recorder
from sim.verify.cluster.server_access import backends_of
from sim.verify.drills.drill import Attempt, Drill, Hit, Hits
from sim.verify.drills.faults.network_partition import cut_off
from sim.verify.drills.survey import Survey
from sim.verify.events import operations as ops
from sim.verify.events.drill_facts import DrillFacts
from sim.verify.events.drill_names import PARTITION
from sim.verify.observers.servers.cluster_membership import Rejoining, memberships, stop_check
from sim.verify.observers.servers.failover import Takeover
from sim.verify.observers.servers.ledgers import why_not_written

_REJOIN_TIMEOUT_S = 75.0
_DETECTION_TIMEOUT_S = 120.0
"""How long a member may take to notice. Without resets that needs a keep-alive: over a minute for Erlang."""
_SPLIT_DURATION_S = 5.0
"""How long both sides go on once they know of the split."""


def _suits(survey: Survey, workload: Workload) -> bool:
    """Whether it is a server that fails over, by itself or by monitors. Replicas that nobody promotes only lag."""
    failing_over = (cluster for cluster in survey.clusters if cluster.watchers or cluster.manages_itself)
    return survey.server_of(workload) is not None and any(
        cluster.server.workload.id == workload.id for cluster in failing_over
    )


def _partition(attempt: Attempt) -> Hits:
    platform = attempt.platform
    stopping = threading.Event()
    clusters = {cluster.server.workload.id: cluster for cluster in clusters_of(platform.inventory)}

    def hit(workload: Workload) -> Hit:
        began_s = attempt.recorder.clock.now_s()
        try:
            return _Partition(platform, attempt.recorder, clusters[workload.id], stop_check(stopping)).run()
        except SimError as error:
            return Hit.refused(began_s, f"{error.what} {error.evidence}")

    with ThreadPoolExecutor(len(attempt.workloads)) as pool:
        try:
            return dict(
                zip((workload.id for workload in attempt.workloads), pool.map(hit, attempt.workloads), strict=True)
            )
        finally:
            stopping.set()


@dataclass(frozen=True, slots=True)
class _Partition:
    platform: Deployed
    recorder: Recorder
    cluster: ServerCluster
    check: Callable[[], None]

    def run(self) -> Hit:
        """Cuts the first member off until the others have reacted, and records whether it rejoins. Raises SimError."""
        platform, server = self.platform, self.cluster.server
        clock = self.recorder.clock
        if why := self._why_left_out():
            return Hit.refused(clock.now_s(), why, left_out=True)
        first = next((backend.pod for backend in backends_of(platform, server)), "")
        takeover = Takeover(platform, self.cluster, first, self.check)
        are_equals = bool(server.store.clustering.membership)
        takeover.wait_for_monitors()
        watchers = takeover.watchers
        roles = platform.replication.roles(server)
        members = self._pods(self._member_workloads())
        pod = next((member for member in members if name_of(member) == first), None)
        if pod is None or roles.get(first):
            raise RigError("Its primary has changed before the partition.")
        others = self._other_side(pod, members, watchers)
        replicas = [name for name, is_replica in roles.items() if is_replica]
        began_s = clock.now_s()
        control = self._control_addresses()
        with cut_off(platform.cluster, pod, others, resets=are_equals, also_from=control) as stopped_packets:
            self._wait_for_traffic(stopped_packets)
            if are_equals:
                self._wait_until_noticed(first, len(members))
                clock.sleep_s(_SPLIT_DURATION_S)
            elif takeover.wait(self.recorder, watchers, replicas):
                clock.sleep_s(_SPLIT_DURATION_S)
            cut = f"{first} was cut off from {', '.join(sorted(map(name_of, others)))}"
            if control:
                cut += ", its operator and the API server"
            evidence = f"{cut} for {clock.now_s() - began_s:.0f} s; {stopped_packets()} packets were stopped"
        return Hit(began_s, evidence, is_over=self._rejoin_or_delete(pod))

    def _member_workloads(self) -> list[Workload]:
        return [member.workload for member in self.platform.replication.members(self.cluster.server)]

    def _other_side(self, pod: Object, members: Sequence[Object], watchers: Sequence[Watcher]) -> list[Object]:
        """The pods that ``pod`` is cut off from: the monitors, and then the other members."""
        monitors = self._pods([watcher.workload for watcher in watchers])
        separate_monitors = [monitor for monitor in monitors if monitor not in members]
        return separate_monitors + [member for member in members if member is not pod]

    def _control_addresses(self) -> list[str]:
        """Returns the addresses of its operator and of the API server, if it has an operator: that is its monitor."""
        platform = self.platform
        operators = self._pods(platform.operators.get(self.cluster.server.workload.id, ()))
        api_server = platform.cluster.api.get(SERVICES, "default", "kubernetes") if operators else None
        return [api_server["spec"]["clusterIP"], *(pod["status"]["podIP"] for pod in operators)] if api_server else []

    def _wait_for_traffic(self, stopped_packets: Callable[[], int]) -> None:
        if not poll(stopped_packets, self.recorder.clock, deadline_s=_DETECTION_TIMEOUT_S, poll_s=0.5):
            raise RigError("Its pods sent each other nothing that the partition could have stopped.")

    def _rejoin_or_delete(self, pod: Object) -> Callable[[], bool]:
        """Records whether the pod rejoins, and deletes it if not. Returns a check of whether that is over.

        Its operators would delete it too. That shows what the losing side had acknowledged, and later drills get one
        cluster.
        """
        if Rejoining(self.platform, self.cluster.server, self.check).record(self.recorder) is None:
            return lambda: True
        self.platform.cluster.api.delete(PODS, namespace_of(pod), name_of(pod))
        workloads = self._member_workloads()
        return lambda: uid_of(pod) not in map(uid_of, self._pods(workloads))

    def _why_left_out(self) -> str:
        """Why a partition of this cluster would show nothing; empty if it would."""
        platform, server = self.platform, self.cluster.server
        provided = platform.provided[server.workload.id][server.container.name]
        if provided and provided.version and (why := server.store.clustering.splits_otherwise(server.container)):
            return why
        if why := why_not_written(platform, server):
            return why
        if server.workload.replicas == 1 and len(platform.replication.members(server)) == 1:
            return "no other workload was seen to replicate it"
        rejoining = Rejoining(platform, server, self.check)
        if self.cluster.watchers:
            # A monitor may have failed over after an earlier drill had ended, and left two primaries.
            split = rejoining.record(platform.recorder.of(ops.SURVIVES))
        else:
            split = rejoining.wait(_REJOIN_TIMEOUT_S)
        return f"its pods did not form one cluster before: {split.how}" if split else ""

    def _pods(self, workloads: Sequence[Workload]) -> list[Object]:
        """The distinct pods of these workloads that have an address."""
        pods = {uid_of(pod): pod for workload in workloads for pod in self.platform.view.pods(workload)}
        return [pod for pod in pods.values() if pod["status"].get("podIP")]

    def _wait_until_noticed(self, cut: str, members: int) -> None:
        """Waits until the pod ``cut`` sees only itself, and no other member sees all."""

        def has_noticed() -> bool:
            self.check()
            by_pod = memberships(self.platform, self.cluster.server)
            sees = {pod: membership.sees for pod, membership in by_pod.items() if membership is not None}
            return sees.pop(cut, 0) <= 1 and len(sees) == members - 1 and max(sees.values()) < members

        if not poll(has_noticed, self.recorder.clock, deadline_s=_DETECTION_TIMEOUT_S, poll_s=1.0):
            raise RigError(f"Its members had not noticed the partition after {_DETECTION_TIMEOUT_S:.0f} s.")


DRILL = Drill(
    name=PARTITION,
    option="partition",
    usual_turn_s=60,
    # The ledger's client stays with the pod that is cut off: that it waits there is the fault, and no finding.
    facts=DrillFacts("a partition had healed", replaces_pod=False, stops_all_pods=True, judges_writes=False),
    does="Cuts one member off from the others",
    suits=_suits,
    inject=_partition,
    restarts_targets=False,
    needs_own_nodes=True,
)
