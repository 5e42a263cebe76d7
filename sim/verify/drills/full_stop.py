"""All pods of a StatefulSet stop before the first starts again, as when a cluster is shut down or its nodes replaced.

The first pod stops first. It then knows that the others have newer data, and under OrderedReady it starts without them.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Iterator, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from typing import Any

from sim.backends.kubernetes.drilled import DrilledCluster, apply_undo, cordon_of
from sim.backends.kubernetes.resources import NODES, PODS, SERVICES, Object, name_of, namespace_of
from sim.errors import Refused
from sim.history import Outcome
from sim.manifests.discover.model import Workload
from sim.support.waiting import poll
from sim.topology.object_id import ObjectId
from sim.verify.cluster.deployed import Deployed
from sim.verify.cluster.not_ready import Cause, why_unschedulable
from sim.verify.cluster.view import controller_of, is_ready
from sim.verify.drills.drill import Attempt, Drill, Hit, Hits, Target, are_gone
from sim.verify.drills.survey import Survey
from sim.verify.events import operations as ops
from sim.verify.events.common import DEADLOCK
from sim.verify.events.drill_facts import DrillFacts
from sim.verify.events.drill_names import FULL_STOP

_MOST_GRACE_S = 60
"""A preStop hook may wait for a quorum that never returns. A node that shuts down does not wait for it, either."""
_ENDS_S = _MOST_GRACE_S + 120.0
_SCHEDULED_S = 60.0
_READ_LOGS_EVERY_S = 2.0


def _suits(survey: Survey, workload: Workload) -> bool:
    """A stand-in waits for nobody. Monitors stop with their server."""
    is_monitor = any(each.workload.id == workload.id for cluster in survey.clusters for each in cluster.watchers)
    runs_itself = workload.id in survey.needs or survey.server_of(workload) is not None
    return (runs_itself or is_monitor) and controller_of(workload)[0] == "StatefulSet" and workload.replicas > 1


def _all_pods(survey: Survey, workloads: Sequence[Workload], _replaced: Collection[ObjectId]) -> list[Target]:
    return [Target(each, tuple(map(name_of, survey.view.ready_pods(each)))) for each in workloads]


def _stop(attempt: Attempt) -> Hits:
    platform, workloads, clock = attempt.platform, attempt.workloads, attempt.recorder.clock
    began_s, pods = clock.now_s(), {each.id: platform.view.pods(each) for each in workloads}
    with _no_pod_starts(platform.cluster):
        for part in (slice(1), slice(1, None)):
            _end(platform, [(each, pods[each.id][part]) for each in workloads])
        stopped = [each for each in workloads if are_gone(platform, each, pods[each.id])()]

    def are_scheduled() -> bool:
        return not any(why_unschedulable(pod) for each in stopped for pod in platform.view.pods(each))

    poll(are_scheduled, clock, deadline_s=_SCHEDULED_S)
    starts = {each.id: _Start(platform, each) for each in stopped}
    causes = platform.wait_for(
        stopped, lambda each: starts[each.id].is_decided(), FULL_STOP, attempt.check, goal="to start again"
    )

    def hit(workload: Workload) -> Hit:
        if (start := starts.get(workload.id)) is None:
            return Hit(began_s, "", lambda: True, f"not all its pods had ended after {_ENDS_S:.0f} s")
        if cause := start.deadlock or causes.get(workload.id):
            attempt.recorder.record(ops.HELD_BACK, str(workload.id), Outcome.OK, **start.held_back())
        evidence = f"all {len(pods[workload.id])} pods were stopped, {name_of(pods[workload.id][0])} first"
        return Hit(began_s, evidence, lambda: True, gave_up=cause)

    return {each.id: hit(each) for each in workloads}


@contextmanager
def _no_pod_starts(cluster: DrilledCluster) -> Iterator[None]:
    """A successor would otherwise find the pods that are still stopping, and only sometimes."""
    with ExitStack() as undoing:
        for node in (each for each in cluster.api.items(NODES) if not each["spec"].get("unschedulable")):
            cordon, undo = cordon_of(node)
            undoing.callback(apply_undo, cluster.api, undo)
            cluster.api.patch(NODES, "", name_of(node), cordon)
        yield


def _end(platform: Deployed, ending: Sequence[tuple[Workload, Sequence[Object]]]) -> None:
    for pod in (pod for _, pods in ending for pod in pods):
        grace_s = min(pod["spec"].get("terminationGracePeriodSeconds", _MOST_GRACE_S), _MOST_GRACE_S)
        platform.cluster.api.delete(PODS, namespace_of(pod), name_of(pod), {"gracePeriodSeconds": grace_s})
    gone = [are_gone(platform, workload, pods) for workload, pods in ending]
    poll(lambda: all(each() for each in gone), platform.recorder.clock, deadline_s=_ENDS_S)


@dataclass(slots=True)
class _Start:
    """A slow start is never a deadlock: a server has to say that it waited in vain for peers that cannot come."""

    platform: Deployed
    workload: Workload
    deadlock: Cause | None = None
    _read_s: float = float("-inf")

    def is_decided(self) -> bool:
        if self.platform.view.is_complete(self.workload):
            return True
        if (now_s := self.platform.recorder.clock.now_s()) - self._read_s >= _READ_LOGS_EVERY_S:
            self._read_s, self.deadlock = now_s, self._deadlock()
        return self.deadlock is not None

    def held_back(self) -> dict[str, Any]:
        """``uncreated``: how many pods wait for an unready one. ``unpublished``: a Service that hides its pods."""
        view = self.platform.view
        spec, pods = view.controller(self.workload).get("spec", {}), view.pods(self.workload)
        unready = [name_of(pod) for pod in pods if not is_ready(pod)]
        name = spec.get("serviceName", "")
        service = self.platform.cluster.api.get(SERVICES, self.workload.namespace, name) if name else None
        hides_all = service and not service["spec"].get("publishNotReadyAddresses") and len(unready) == len(pods)
        return {
            "unready": unready,
            "uncreated": view.uncreated(self.workload),
            "unpublished": name if hides_all else "",
        }

    def _deadlock(self) -> Cause | None:
        platform, workload = self.platform, self.workload
        server = next((each for each in platform.real_servers() if each.workload.id == workload.id), None)
        unready = [name_of(pod) for pod in platform.view.pods(workload) if not is_ready(pod)]
        if server is None or not (in_vain := server.store.clustering.waited_in_vain) or not unready:
            return None
        said = [re.findall(rf"(?:{in_vain}).{{0,80}}", self._log(pod, server.container.name)) for pod in unready]
        if not all(said):
            return None
        held = self.held_back()
        if not held["uncreated"] and not held["unpublished"]:
            return None
        message = f"{unready[0]} has waited for its peers until it timed out: {said[0][0].strip()}"
        return Cause(DEADLOCK, message, float("inf"), unready[0], server.container.name)

    def _log(self, pod: str, container: str) -> str:
        """Of its present run."""
        path, asked = PODS.path(self.workload.namespace, pod, "log"), {"container": container, "tailLines": "100"}
        try:
            return self.platform.cluster.api.request("GET", path, parameters=asked).text
        except Refused:  # it has not started yet
            return ""


DRILL = Drill(
    name=FULL_STOP,
    option="full-stop",
    facts=DrillFacts(
        "all its pods were stopped",
        not_back="It does not come back after all its pods have stopped",
        stops_all_pods=True,
        judges_recovery=False,
    ),
    does="Stops all pods before the first starts again",
    suits=_suits,
    aim=_all_pods,
    inject=_stop,
    needs_own_nodes=True,
)
