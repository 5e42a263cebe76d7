"""How long sim waits for workloads, and when a cause makes further waiting useless."""

from __future__ import annotations

import math
import time
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field, replace

from sim.cluster.inspection.pod_status import is_ending
from sim.manifests.discover.model import Workload
from sim.support.object_id import ObjectId
from sim.verify.cluster.not_ready import NotReadyCause
from sim.verify.cluster.view import WorkloadView

_PROGRESS_TIMEOUT_S = 120.0
"""A wait ends when no workload has arrived for this long, beyond what their probes and grace periods allow."""
_CONFIRMATION_PERIOD_S = 15.0
"""For how long a cause must stay: operators make Secrets late, and the scheduler tries again only after 10 s."""
_NODE_PROVISIONING_TIMEOUT_S = 600.0
_OPERATED_TIMEOUT_S = 300.0
"""An operator's probes allow an hour for a large database, and sim's are empty."""
_MAX_WAIT_S = 1800.0
"""No wait is longer, whatever the probes allow. What has not arrived by then is UNKNOWN."""
ADDING_A_NODE = "the cluster was still adding a node for it"


@dataclass(slots=True)
class WaitTimer:
    """The times of one wait, in seconds that count for less on a busy machine.

    A workload may fail only because it needs another, so a cause counts if it was seen after the last arrival.
    """

    waited_s: float = 0.0
    _arrival_s: float = 0.0
    _last_hope_s: float = 0.0
    arrival_epoch_s: float = field(default_factory=time.time)

    @property
    def time_since_arrival_s(self) -> float:
        return self.waited_s - self._arrival_s

    def time_left_s(self, allowed_s: Mapping[ObjectId, float]) -> float:
        return min(max(allowed_s.values()), _MAX_WAIT_S) - self.time_since_arrival_s

    def note_arrival(self) -> None:
        self._arrival_s = self._last_hope_s = self.waited_s
        self.arrival_epoch_s = time.time()

    def note_causes(self, causes: Iterable[NotReadyCause], *, have_given_up: bool) -> None:
        if any(cause.seen_at_s < self.arrival_epoch_s for cause in causes):
            self._last_hope_s = self.waited_s
        elif have_given_up:
            self._last_hope_s = -math.inf

    def final_causes(
        self, causes: dict[ObjectId, NotReadyCause], allowed_s: Mapping[ObjectId, float]
    ) -> dict[ObjectId, NotReadyCause]:
        """The causes that end the wait; none while it is worth going on."""
        are_confirmed = self.waited_s - self._last_hope_s > _CONFIRMATION_PERIOD_S
        if are_confirmed:
            return causes
        if self.time_since_arrival_s > max(allowed_s.values()):
            return {workload_id: _timed_out(cause, allowed_s[workload_id]) for workload_id, cause in causes.items()}
        if self.time_since_arrival_s > _MAX_WAIT_S:
            return {workload_id: _cut_short(cause, allowed_s[workload_id]) for workload_id, cause in causes.items()}
        return {}


def allowed_wait_s(view: WorkloadView, workload: Workload, cause: NotReadyCause) -> float:
    """How long it is waited for after the last arrival."""
    if workload.created_for and not any(map(is_ending, view.pods(workload))):
        return _OPERATED_TIMEOUT_S
    between_pods_s = view.controller(workload).get("spec", {}).get("minReadySeconds", 0) * workload.replicas
    new_node_s = _NODE_PROVISIONING_TIMEOUT_S if cause.doubt == ADDING_A_NODE else 0.0
    return float(_PROGRESS_TIMEOUT_S + spec_allows_s(workload) + between_pods_s + new_node_s)


def _timed_out(cause: NotReadyCause, allowed_s: float) -> NotReadyCause:
    """The cause of a workload that has had its time. One that a probe keeps killing has not had it in one piece."""
    return cause if cause.seen_at_s else replace(cause, allowed_s=allowed_s)


def _cut_short(cause: NotReadyCause, allowed_s: float) -> NotReadyCause:
    """The cause, with a doubt if it is not definite and the workload was allowed more time than sim has waited."""
    if cause.seen_at_s or allowed_s <= _MAX_WAIT_S:
        return cause
    return replace(cause, doubt=f"sim waited {_MAX_WAIT_S:.0f} s, and its probes and grace period allow longer")


def spec_allows_s(workload: Workload) -> float:
    """The time that its pods may take on purpose to end and to start, one after the other."""

    def integer(spec: object, key: str, default: int = 0) -> int:
        value = spec.get(key) if isinstance(spec, Mapping) else None
        return value if isinstance(value, int) else default

    per_pod_s = integer(workload.spec, "terminationGracePeriodSeconds")
    for container in workload.containers:
        startup, readiness = (container.spec.get(kind) for kind in ("startupProbe", "readinessProbe"))
        per_pod_s += integer(startup, "initialDelaySeconds") + integer(readiness, "initialDelaySeconds")
        if startup:
            per_pod_s += integer(startup, "failureThreshold", 3) * integer(startup, "periodSeconds", 10)
        per_pod_s += integer(readiness, "successThreshold", 1) * integer(readiness, "periodSeconds")
    return per_pod_s * workload.replicas
