"""The user's workloads on a cluster, as the live steps share them."""

from __future__ import annotations

import math
import os
import time
from collections.abc import Callable, Collection, Mapping
from dataclasses import dataclass, field
from typing import Any

from sim.actions.machine_load import SAMPLE_S, OutsideShare, measure_load_outside
from sim.backends.kubernetes.drilled import DrilledCluster, Provided
from sim.backends.kubernetes.probing.relay import Relay
from sim.backends.kubernetes.readiness import has_condition
from sim.backends.kubernetes.resources import PODS, uid_of
from sim.errors import Refused
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Server, Workload
from sim.manifests.read.objects import ObjectId
from sim.run.verify.live.causes import Cause, cause_of
from sim.run.verify.live.recording import Recorder
from sim.run.verify.live.replication import Replication
from sim.run.verify.live.view import View
from sim.verdict import Fidelity, furthest

_POLL_S = 0.25
_QUIET_S = 120.0
"""A wait ends when no workload has arrived for this long, beyond what their probes allow."""
_CONFIRMED_S = 15.0
"""For how long a cause must stay: operators make Secrets late, and the scheduler tries again only after 10 s."""
_MOST_PATIENCE = 3.0
_LOG_LINES = 8


@dataclass(slots=True)
class Deployed:
    """``inventory`` has the Secrets of the cluster too. ``provided``: see :class:`.adapting.Adapted`."""

    cluster: DrilledCluster
    relay: Relay
    view: View
    recorder: Recorder
    inventory: Inventory
    provided: Mapping[ObjectId, Mapping[str, Provided | None]]
    say: Callable[[str], None]
    absent: tuple[ObjectId, ...] = ()
    replication: Replication = field(init=False)

    def __post_init__(self) -> None:
        self.replication = Replication(self.view, self.relay.endpoint, self.recorder.clock)

    @property
    def workloads(self) -> list[Workload]:
        """Those that were applied and want a pod."""
        return [each for each in self.inventory.workloads if each.id in self.provided and each.replicas]

    def running(self) -> list[Workload]:
        return [each for each in self.workloads if not each.runs_to_completion and self.view.is_complete(each)]

    def real_servers(self) -> list[Server]:
        """The recognised servers whose program runs, not the stand-in."""
        runs = (each for each in self.inventory.servers if each.workload.replicas)
        return [each for each in runs if self.provided.get(each.workload.id, {}).get(each.container.name)]

    def has_stand_in(self, workload: Workload) -> bool:
        return any(self.provided[workload.id][each.name] is None for each in workload.containers if not each.init)

    def fidelity(self, workload: Workload) -> Fidelity:
        return furthest(each.fidelity if each else Fidelity.STAND_IN for each in self.provided[workload.id].values())

    def cause(self, workload: Workload) -> Cause:
        view = self.view
        return cause_of(view.controller(workload), view.pods(workload), view.warnings(workload.namespace))

    def described(self, workload: Workload, cause: Cause) -> dict[str, Any]:
        """A cause as the details of an observation, with the end of its container's log."""
        return {
            "reason": cause.reason,
            "message": cause.message,
            "container": cause.container,
            "definite": cause.seen_at_s > 0,
            "log": self.log(workload.namespace, cause.pod, cause.container, previous=cause.previous),
            "outside_share": self._outside_load_now(workload) if cause.may_be_a_time_out else None,
        }

    def measure_outside_load(self, workloads: Collection[Workload]) -> OutsideShare:
        """Start measuring what neither these nor sim use. All pods share this machine, which yours would not."""

        def inside_s() -> dict[str, float]:
            pods = (pod for workload in workloads for pod in self.view.pods(workload))
            own_s = sum(os.times()[:4])  # with its children that have ended, such as Locust
            return {"sim": own_s} | {uid_of(pod): self.cluster.cpu_s(pod) for pod in pods}

        return measure_load_outside(self.recorder.clock, self.cluster.host, inside_s)

    def _outside_load_now(self, workload: Workload) -> float | None:
        outside_share = self.measure_outside_load([workload])
        self.recorder.clock.sleep_s(SAMPLE_S)
        return outside_share()

    def log(self, namespace: str, pod: str, container: str, *, previous: bool = False) -> str:
        """The last lines of that run of the container, or else of the other."""
        for which in (previous, not previous) if container else ():
            asked = {"container": container, "tailLines": str(_LOG_LINES), "previous": str(which).lower()}
            try:
                answer = self.cluster.api.request("GET", PODS.path(namespace, pod, "log"), parameters=asked)
            except Refused:
                continue
            return answer.text.strip()
        return ""

    def wait_for(
        self,
        workloads: Collection[Workload],
        has_arrived: Callable[[Workload], bool],
        doing: str,
        check: Callable[[], None] = lambda: None,
    ) -> dict[ObjectId, Cause]:
        """Waits until each has arrived, or waiting is of no use. Returns the causes of the others.

        A workload may fail only because it needs another, so a cause counts if it was seen after the last arrival.
        """
        clock, waiting = self.recorder.clock, list(workloads)
        waited_s = arrived_s = hopeful_s = 0.0
        arrived_at_s, said = time.time(), 0
        while True:
            self.cluster.require_leave()
            check()
            before, waiting = len(waiting), [each for each in waiting if not has_arrived(each)]
            if not waiting:
                return {}
            if len(waiting) < before:
                arrived_s, hopeful_s, arrived_at_s = waited_s, waited_s, time.time()
            if len(waiting) != said:
                said, more = len(waiting), f" and {len(waiting) - 1} more" if len(waiting) > 1 else ""
                self.say(f"{doing}: waiting for {waiting[0].name}{more}")
            if any(self.cause(each).seen_at_s < arrived_at_s for each in waiting):
                hopeful_s = waited_s
            elif all(has_condition(self.view.controller(each), "Failed") for each in waiting):
                hopeful_s = -math.inf  # Jobs that have given up
            allowed_s = _QUIET_S + max(map(_probes_allow_s, waiting))
            if waited_s - hopeful_s > _CONFIRMED_S or waited_s - arrived_s > allowed_s:
                return {each.id: self.cause(each) for each in waiting}
            clock.sleep_s(_POLL_S)
            waited_s += _POLL_S / self._patience()

    def _patience(self) -> float:
        """Time counts for less while more than two processes want each core."""
        host = self.cluster.host()
        return min(max(1.0, host.running / host.cpus / 2), _MOST_PATIENCE) if host else 1.0


def _probes_allow_s(workload: Workload) -> float:
    """The time for which its pods wait on purpose, one after the other."""
    probes = (each.spec.get(kind) for each in workload.containers for kind in ("startupProbe", "readinessProbe"))
    delays = (probe.get("initialDelaySeconds") for probe in probes if isinstance(probe, dict))
    return sum(delay for delay in delays if isinstance(delay, int)) * workload.replicas
