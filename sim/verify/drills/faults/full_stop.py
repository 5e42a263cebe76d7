"""All pods of a StatefulSet stop before the first starts again, as when a cluster is shut down or its nodes replaced.

The first pod stops first. It then knows that the others have newer data, and under OrderedReady it starts without them.
"""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from sim.cluster.inspection.pod_status import has_ended, is_ending, is_ready
from sim.cluster.resources import PODS, SERVICES, Object, name_of, namespace_of, uid_of
from sim.errors import Refused
from sim.history import Outcome
from sim.manifests.discover.model import Workload
from sim.support.object_id import ObjectId
from sim.support.redaction import without_generated_passwords
from sim.support.waiting import poll
from sim.verify.cluster.deployed import Deployed
from sim.verify.cluster.held_pods import held
from sim.verify.cluster.not_ready import NotReadyCause
from sim.verify.cluster.view import controller_of
from sim.verify.drills.drill import Attempt, Drill, Hit, Hits, all_pods, are_gone
from sim.verify.drills.survey import Survey
from sim.verify.events.common import DEADLOCK
from sim.verify.events.drill_facts import DrillFacts
from sim.verify.events.drill_names import FULL_STOP
from sim.verify.events.drills import HeldBack

_MAX_GRACE_PERIOD_S = 60
"""A preStop hook may wait for a quorum that never returns. A node that shuts down does not wait for it, either."""
_POD_DELETION_TIMEOUT_S = _MAX_GRACE_PERIOD_S + 120.0
_LOG_READ_INTERVAL_S = 2.0


def _suits(survey: Survey, workload: Workload) -> bool:
    """Whether it is a StatefulSet of several pods that run their own program, or monitor a server.

    A stand-in waits for nobody. Monitors stop with their server.
    """
    is_monitor = any(watcher.workload.id == workload.id for cluster in survey.clusters for watcher in cluster.watchers)
    runs_itself = workload.id in survey.needs or survey.server_of(workload) is not None
    return (runs_itself or is_monitor) and controller_of(workload)[0] == "StatefulSet" and workload.replicas > 1


def _stop(attempt: Attempt) -> Hits:
    """Stops all pods of each target, and waits until it has started again or is seen not to."""
    platform, workloads = attempt.platform, attempt.workloads
    began_s = attempt.recorder.clock.now_s()
    pods = {workload.id: platform.view.pods(workload) for workload in workloads}
    stopped = _stop_first_pods_first(platform, workloads, pods)
    starts = {workload.id: _Start(platform, workload) for workload in stopped}
    causes = platform.wait_for(
        stopped, lambda workload: starts[workload.id].is_decided(), FULL_STOP, attempt.check, goal="to start again"
    )

    def hit(workload: Workload) -> Hit:
        if (start := starts.get(workload.id)) is None:
            return Hit.refused(began_s, f"not all its pods had ended after {_POD_DELETION_TIMEOUT_S:.0f} s")
        if cause := start.deadlock or causes.get(workload.id):
            attempt.recorder.record(start.held_back())
        evidence = f"all {len(pods[workload.id])} pods were stopped, {name_of(pods[workload.id][0])} first"
        return Hit(began_s, evidence, is_over=lambda: True, gave_up=cause)

    return {workload.id: hit(workload) for workload in workloads}


def _stop_first_pods_first(
    platform: Deployed, workloads: Sequence[Workload], pods: Mapping[ObjectId, Sequence[Object]]
) -> list[Workload]:
    """Deletes each workload's first pod, and then its others. Returns the workloads whose pods have all ended.

    No new pod starts meanwhile. It would find those that are still stopping, and only sometimes.
    """
    with held(platform.cluster.api, (pod for own in pods.values() for pod in own if not is_ending(pod))):
        _delete_and_wait(platform, [(workload, pods[workload.id][:1]) for workload in workloads])
        _delete_and_wait(platform, [(workload, pods[workload.id][1:]) for workload in workloads])
        stopped = [workload for workload in workloads if _have_ended(platform, workload, pods[workload.id])]
    checks = [are_gone(platform, workload, pods[workload.id]) for workload in stopped]
    poll(lambda: all(is_gone() for is_gone in checks), platform.recorder.clock, deadline_s=_POD_DELETION_TIMEOUT_S)
    return stopped


def _delete_and_wait(platform: Deployed, ending: Sequence[tuple[Workload, Sequence[Object]]]) -> None:
    for pod in (pod for _, pods in ending for pod in pods):
        grace_s = min(pod["spec"].get("terminationGracePeriodSeconds", _MAX_GRACE_PERIOD_S), _MAX_GRACE_PERIOD_S)
        platform.cluster.api.delete(PODS, namespace_of(pod), name_of(pod), {"gracePeriodSeconds": grace_s})
    poll(
        lambda: all(_have_ended(platform, workload, pods) for workload, pods in ending),
        platform.recorder.clock,
        deadline_s=_POD_DELETION_TIMEOUT_S,
    )


def _have_ended(platform: Deployed, workload: Workload, pods: Sequence[Object]) -> bool:
    uids = set(map(uid_of, pods))
    return all(has_ended(pod) for pod in platform.view.pods(workload) if uid_of(pod) in uids)


@dataclass(slots=True)
class _Start:
    """Watches a StatefulSet start again.

    A slow start is never a deadlock: a server has to say that it waited in vain for peers that cannot come.
    """

    platform: Deployed
    workload: Workload
    deadlock: NotReadyCause | None = None
    _read_s: float = float("-inf")

    def is_decided(self) -> bool:
        if self.platform.view.is_complete(self.workload):
            return True
        if (now_s := self.platform.recorder.clock.now_s()) - self._read_s >= _LOG_READ_INTERVAL_S:
            self._read_s = now_s
            self.deadlock = self._deadlock()
        return self.deadlock is not None

    def held_back(self) -> HeldBack:
        """What its start waits for."""
        view = self.platform.view
        spec = view.controller(self.workload).get("spec", {})
        pods = view.pods(self.workload)
        unready = [name_of(pod) for pod in pods if not is_ready(pod)]
        name = spec.get("serviceName", "")
        service = self.platform.cluster.api.get(SERVICES, self.workload.namespace, name) if name else None
        hides_all = service and not service["spec"].get("publishNotReadyAddresses") and len(unready) == len(pods)
        return HeldBack(
            target=str(self.workload.id),
            outcome=Outcome.OK,
            unready=tuple(unready),
            uncreated=view.uncreated(self.workload),
            unpublished=name if hides_all else "",
        )

    def _deadlock(self) -> NotReadyCause | None:
        """The cause, if every unready pod has logged that it waited in vain, and its peers cannot come."""
        platform, workload = self.platform, self.workload
        server = next(iter(platform.servers_in(workload)), None)
        unready = [name_of(pod) for pod in platform.view.pods(workload) if not is_ready(pod)]
        if server is None or not (in_vain := server.store.clustering.waited_in_vain) or not unready:
            return None
        log_lines = [re.findall(rf"(?:{in_vain}).{{0,80}}", self._log(pod, server.container.name)) for pod in unready]
        if not all(log_lines):
            return None
        held_back = self.held_back()
        if not held_back.uncreated and not held_back.unpublished:
            return None
        message = f"{unready[0]} has waited for its peers until it timed out: {log_lines[0][0].strip()}"
        return NotReadyCause(
            reason=DEADLOCK, message=message, seen_at_s=float("inf"), pod=unready[0], container=server.container.name
        )

    def _log(self, pod: str, container: str) -> str:
        """The end of the log of the container's present run."""
        path = PODS.path(self.workload.namespace, pod, "log")
        parameters = {"container": container, "tailLines": "100"}
        try:
            return without_generated_passwords(
                self.platform.cluster.api.request("GET", path, parameters=parameters).text
            )
        except Refused:  # it has not started yet
            return ""


DRILL = Drill(
    name=FULL_STOP,
    option="full-stop",
    usual_turn_s=40,
    facts=DrillFacts(
        "all its pods were stopped",
        not_back="It does not come back after all its pods have stopped",
        stops_all_pods=True,
        judges_recovery=False,
    ),
    does="Stops all pods before the first starts again",
    suits=_suits,
    select_targets=all_pods,
    inject=_stop,
    needs_own_nodes=True,
)
