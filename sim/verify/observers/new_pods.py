"""Whether an application's new pod becomes Ready while a dependency is away."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, field
from datetime import datetime

from sim.cluster.inspection.pod_status import container_statuses, is_ready, restarts_of
from sim.cluster.resources import Object, uid_of
from sim.history import Outcome
from sim.manifests.discover.model import Workload
from sim.support.object_id import ObjectId
from sim.verify.cluster.deployed import Deployed
from sim.verify.events.pairs import Flow, StartedWithout

NAMED_FLOW_TIMEOUT_S = 45.0
"""Beyond its usual start. It outlasts a connection's usual timeout, after which the application may do without."""
_UNNAMED_FLOW_TIMEOUT_S = 15.0
"""If only paths work that may be static pages, it is at most a warning."""
_MAX_USUAL_START_S = 120.0
_CREATION_TIMEOUT_S = 120.0
"""A StatefulSet waits for the old pod's grace period."""
_CRASHES = 2


@dataclass(slots=True)
class NewPod:
    platform: Deployed
    application: Workload
    dependencies: Sequence[ObjectId]
    flows: Sequence[Flow]
    _old_uids: set[str] = field(default_factory=set)
    _usual_start_s: float = 0.0
    _began_s: float = 0.0
    _started_s: float | None = None

    def note_old_pods(self) -> None:
        view = self.platform.view
        self._began_s = self.platform.recorder.clock.now_s()
        self._old_uids = set(map(uid_of, view.pods(self.application)))
        self._usual_start_s = min(map(_start_duration_s, view.ready_pods(self.application)), default=0.0)

    def result(self) -> StartedWithout | None:
        """None while it is worth waiting for."""
        platform = self.platform
        now_s = platform.recorder.clock.now_s()
        pod = next((each for each in platform.view.pods(self.application) if uid_of(each) not in self._old_uids), None)
        if pod is None or not _has_started(pod):
            return self._event(Outcome.INDETERMINATE, 0.0) if now_s - self._began_s > _CREATION_TIMEOUT_S else None
        self._started_s = self._started_s or now_s
        waited_s = now_s - self._started_s
        if is_ready(pod):
            return self._event(Outcome.OK, waited_s)
        is_named = any(flow.works and flow.is_named for flow in self.flows)
        allowed_s = min(self._usual_start_s, _MAX_USUAL_START_S)
        allowed_s += NAMED_FLOW_TIMEOUT_S if is_named else _UNNAMED_FLOW_TIMEOUT_S
        if restarts_of(pod) >= _CRASHES:
            return self._event(Outcome.FAILED, waited_s)
        if waited_s - platform.lost_s(self._started_s) < allowed_s:
            return None
        return self._event(
            Outcome.FAILED if self._usual_start_s <= _MAX_USUAL_START_S else Outcome.INDETERMINATE, waited_s
        )

    def _event(self, outcome: Outcome, waited_s: float) -> StartedWithout:
        platform, application = self.platform, self.application
        message = log = ""
        if outcome is not Outcome.OK:
            cause = platform.cause(application)
            message = ": ".join(filter(None, (cause.reason, platform.message_of(application, cause))))
            log = platform.log(application, cause.pod, cause.container, previous=cause.previous)
        return StartedWithout(
            target=str(application.id),
            outcome=outcome,
            dependencies=tuple(map(str, self.dependencies)),
            flows=tuple(self.flows),
            waited_s=round(waited_s, 1),
            message=message,
            log=log,
        )


def _has_started(pod: Object) -> bool:
    return any(
        "waiting" not in status["state"] or status["restartCount"] for status in container_statuses(pod).values()
    )


def _start_duration_s(pod: Object) -> float:
    """How long its init containers ran, and its containers then took to become Ready."""
    ready = next(each["lastTransitionTime"] for each in pod["status"]["conditions"] if each["type"] == "Ready")
    init_s, main_s = 0.0, 0.0
    for status in container_statuses(pod).values():
        if ended := status["state"].get("terminated"):
            init_s += _between_s(ended.get("startedAt"), ended.get("finishedAt"))
        elif running := status["state"].get("running"):
            main_s = max(main_s, _between_s(running.get("startedAt"), ready))
    return init_s + main_s


def _between_s(earlier: str | None, later: str | None) -> float:
    if not (earlier and later):
        return 0.0
    return (datetime.fromisoformat(later) - datetime.fromisoformat(earlier)).total_seconds()
