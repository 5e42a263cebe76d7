"""The user's workloads on a cluster, as the live steps share them."""

from __future__ import annotations

import math
import re
import time
from collections.abc import Callable, Collection, Mapping
from dataclasses import dataclass, field, replace
from datetime import datetime
from typing import Any

from sim.backends.kubernetes.drilled import DrilledCluster, Provided
from sim.backends.kubernetes.ephemeral import egress
from sim.backends.kubernetes.probing.relay import Relay
from sim.backends.kubernetes.readiness import has_condition
from sim.backends.kubernetes.resources import PODS, Object, name_of
from sim.errors import Refused
from sim.manifests.discover.dependencies import is_program
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Server, Workload
from sim.support.contention import Contention, Meter, NoMeter
from sim.support.waiting_text import waiting_text
from sim.topology.object_id import ObjectId
from sim.verdict import Fidelity, furthest
from sim.verify.checks.starts import NETWORK_ERROR
from sim.verify.cluster.existing_workloads import has_unread_secrets
from sim.verify.cluster.mesh import mesh_of
from sim.verify.cluster.not_ready import UNSCHEDULABLE, Cause, cause_of
from sim.verify.cluster.recorder import Recorder
from sim.verify.cluster.replication import Replication
from sim.verify.cluster.shortened_delay import Delay
from sim.verify.cluster.view import View

_POLL_S = 0.25
_QUIET_S = 120.0
"""A wait ends when no workload has arrived for this long, beyond what their probes and grace periods allow."""
_CONFIRMED_S = 15.0
"""For how long a cause must stay: operators make Secrets late, and the scheduler tries again only after 10 s."""
_MOST_PATIENCE = 3.0
_NEW_NODE_S = 600.0
_LONGEST_S = 1800.0
"""No wait is longer, whatever the probes allow. What has not arrived by then is UNKNOWN."""
_ADDING_A_NODE = "the cluster was still adding a node for it"
_NOT_PULLED = frozenset({"ErrImagePull", "ImagePullBackOff", "ErrImageNeverPull"})
_LEFT_THE_ENGINE = "sim's nodes pull from the local engine, where that image may have been removed during the run"
_LOG_LINES, _SEARCHED_LINES = 8, 200
WITHHELD = "(not quoted: sim has not read this pod's Secrets, and could not redact them)"


@dataclass(slots=True)
class Deployed:
    """``inventory`` has the Secrets of the cluster too. ``provided``: see :class:`.adaptations.Adapted`.

    ``note`` adds to the report. ``read_secrets``: namespace and name of those whose values are redacted.
    """

    cluster: DrilledCluster
    relay: Relay
    view: View
    recorder: Recorder
    inventory: Inventory
    provided: Mapping[ObjectId, Mapping[str, Provided | None]]
    say: Callable[[str], None]
    note: Callable[[str], None]
    read_secrets: Collection[tuple[str, str]] = ()
    applied: Mapping[ObjectId, Object] = field(default_factory=dict)
    """What sim has applied to a cluster of its own."""
    delays: dict[ObjectId, Delay] = field(default_factory=dict)
    """Those that its pods have in a shortened form."""
    meter: Meter = field(default_factory=NoMeter)
    """Its times are those of the clock."""
    replication: Replication = field(init=False)
    _waiting_since_s: float = 0.0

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

    def programs(self) -> list[Workload]:
        """Those that run a program of the user's which is no recognised server."""
        return [each for each in self.workloads if is_program(each, self.inventory) and self._runs_first(each)]

    def _runs_first(self, workload: Workload) -> bool:
        return any(self.provided[workload.id][each.name] for each in workload.containers[:1])

    def has_stand_in(self, workload: Workload) -> bool:
        return any(self.provided[workload.id][each.name] is None for each in workload.containers if not each.init)

    def fidelity(self, workload: Workload) -> Fidelity:
        return furthest(each.fidelity if each else Fidelity.STAND_IN for each in self.provided[workload.id].values())

    def runs_own_program(self, workload: Workload) -> bool:
        """A stand-in for a sidecar does not count against it."""
        is_server = any(each.workload.id == workload.id for each in self.real_servers())
        return is_server or self._runs_first(workload)

    def end_of_delay_s(self, workload: Workload) -> float | None:
        """When its readiness probe would have begun in its server's present run, had sim not shortened the delay."""
        delay, pods = self.delays.get(workload.id), self.view.ready_pods(workload)
        states = [each["state"] for pod in pods for each in pod["status"].get("containerStatuses", ())]
        if delay is None or not states or "running" not in states[0]:
            return None
        age_s = time.time() - datetime.fromisoformat(states[0]["running"]["startedAt"]).timestamp()
        return self.recorder.clock.now_s() - age_s + delay.real_s

    def mesh(self, workload: Workload) -> str:
        """The service mesh that its pods are in. sim's own cluster has none."""
        return next(filter(None, map(mesh_of, self.view.pods(workload))), "") if self.cluster.shared else ""

    def cause(self, workload: Workload) -> Cause:
        """In the user's cluster a pod that fits on no node is what makes an autoscaler add one."""
        view, pods = self.view, self.view.pods(workload)
        cause = cause_of(view.controller(workload), pods, view.warnings(workload.namespace))
        if not self.cluster.own_nodes and not self.cluster.shared and (doubt := _may_be_the_cluster(cause)):
            cause = replace(cause, doubt=doubt)
        if self.cluster.own_nodes and cause.reason in _NOT_PULLED:
            return replace(cause, doubt=_LEFT_THE_ENGINE)
        if cause.reason != UNSCHEDULABLE or self.cluster.own_nodes:
            return cause
        is_coming = any(view.is_getting_a_node(pod) for pod in pods if name_of(pod) == cause.pod)
        return replace(cause, seen_at_s=0.0, doubt=_ADDING_A_NODE if is_coming else cause.doubt)

    def message_of(self, workload: Workload, cause: Cause) -> str:
        """Without what its programs wrote, unless that can be redacted."""
        message = cause.message
        for text in () if self._may_quote(workload) else filter(None, cause.quoted):
            message = message.replace(text, WITHHELD)
        return message

    def described(self, workload: Workload, cause: Cause) -> dict[str, Any]:
        """A cause as the details of an observation. ``evidence``: the last network error in its container's log."""
        lines = self._log_lines(workload, cause.pod, cause.container, previous=cause.previous)
        return {
            "reason": cause.reason,
            "message": self.message_of(workload, cause),
            "container": cause.container,
            "definite": cause.seen_at_s > 0,
            "doubt": cause.doubt,
            "uncreated": self.view.uncreated(workload),
            "log": "\n".join(lines[-_LOG_LINES:]),
            "evidence": next(filter(NETWORK_ERROR.search, reversed(lines)), ""),
            "contention": self.contention(self._waiting_since_s) if cause.may_be_a_time_out else [],
        }

    def contention(self, from_s: float, to_s: float = math.inf) -> list[list[float]]:
        """What the run lost to something outside it between these times of the clock, as a detail of an observation."""
        lost = self.meter.since(from_s).during(from_s, to_s).mean()
        origin_s = self.recorder.origin_s
        return Contention((replace(lost, from_s=lost.from_s - origin_s, to_s=lost.to_s - origin_s),)).rows()

    def log(self, workload: Workload, pod: str, container: str, *, previous: bool = False) -> str:
        """The last lines of that run of the container, or else of the other."""
        return "\n".join(self._log_lines(workload, pod, container, previous=previous)[-_LOG_LINES:])

    def _log_lines(self, workload: Workload, pod: str, container: str, *, previous: bool) -> list[str]:
        if container and not self._may_quote(workload):
            return [WITHHELD]
        for which in (previous, not previous) if container else ():
            asked = {"container": container, "tailLines": str(_SEARCHED_LINES), "previous": str(which).lower()}
            try:
                answer = self.cluster.api.request("GET", PODS.path(workload.namespace, pod, "log"), parameters=asked)
            except Refused:
                continue
            return answer.text.strip().splitlines()
        return []

    def _may_quote(self, workload: Workload) -> bool:
        pods = self.view.pods(workload)
        return not self.cluster.shared or not any(has_unread_secrets(pod, self.read_secrets) for pod in pods)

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
        self._waiting_since_s = clock.now_s()
        waited_s = arrived_s = hopeful_s = 0.0
        arrived_at_s, has_waited = time.time(), False
        while True:
            self.cluster.require_leave()
            check()
            before, waiting = len(waiting), [each for each in waiting if not has_arrived(each)]
            if not waiting:
                if has_waited:
                    self.say(f"{doing}: ready")
                return {}
            if len(waiting) < before:
                arrived_s, hopeful_s, arrived_at_s = waited_s, waited_s, time.time()
            causes = {each.id: self.cause(each) for each in waiting}
            if any(cause.seen_at_s < arrived_at_s for cause in causes.values()):
                hopeful_s = waited_s
            elif all(has_condition(self.view.controller(each), "Failed") for each in waiting):
                hopeful_s = -math.inf  # Jobs that have given up
            allowed_s = {each.id: self._allowed_s(each, causes[each.id]) for each in waiting}
            if waited_s - hopeful_s > _CONFIRMED_S or waited_s - arrived_s > max(allowed_s.values()):
                return causes
            if waited_s - arrived_s > _LONGEST_S:
                return {known: _cut_short(cause, allowed_s[known]) for known, cause in causes.items()}
            patience = self.patience()
            left_s = min(max(allowed_s.values()), _LONGEST_S) - (waited_s - arrived_s)
            self.say(waiting_text(doing, [each.name for each in waiting], left_s * patience))
            has_waited = True
            clock.sleep_s(_POLL_S)
            waited_s += _POLL_S / patience

    def _allowed_s(self, workload: Workload, cause: Cause) -> float:
        between_pods_s = self.view.controller(workload).get("spec", {}).get("minReadySeconds", 0) * workload.replicas
        return float(
            _QUIET_S + _spec_allows_s(workload) + between_pods_s + _NEW_NODE_S * (cause.doubt == _ADDING_A_NODE)
        )

    def patience(self) -> float:
        """Time counts for less while more than two processes want each core."""
        host = self.cluster.host()
        return min(max(1.0, host.running / host.cpus / 2), _MOST_PATIENCE) if host else 1.0


def _may_be_the_cluster(cause: Cause) -> str:
    """With ``--deploy``, on a cluster that is not the one for which the manifests are meant."""
    if cause.container == egress.CHECK:
        return "sim's init container had not yet seen its egress blocked"
    if cause.reason in _NOT_PULLED:
        return "this cluster may lack the image or its pull secret: load it, or name another with --image"
    has_no_room = cause.reason == UNSCHEDULABLE and re.search("Insufficient|Too many pods|unbound", cause.message)
    return "this cluster may lack the capacity or the volumes for it" if has_no_room else ""


def _cut_short(cause: Cause, allowed_s: float) -> Cause:
    if cause.seen_at_s or allowed_s <= _LONGEST_S:
        return cause
    return replace(cause, doubt=f"sim waited {_LONGEST_S:.0f} s, and its probes and grace period allow longer")


def _spec_allows_s(workload: Workload) -> float:
    """The time that its pods may take on purpose to end and to start, one after the other."""

    def whole(spec: object, key: str, default: int = 0) -> int:
        value = spec.get(key) if isinstance(spec, Mapping) else None
        return value if isinstance(value, int) else default

    each_s = whole(workload.spec, "terminationGracePeriodSeconds")
    for container in workload.containers:
        startup, readiness = (container.spec.get(kind) for kind in ("startupProbe", "readinessProbe"))
        each_s += whole(startup, "initialDelaySeconds") + whole(readiness, "initialDelaySeconds")
        each_s += whole(startup, "failureThreshold", 3) * whole(startup, "periodSeconds", 10) if startup else 0
        each_s += whole(readiness, "successThreshold", 1) * whole(readiness, "periodSeconds")
    return each_s * workload.replicas
