"""Whether the present version of a workload runs, and whether an update has failed."""

from __future__ import annotations

import math
from contextlib import suppress
from datetime import datetime

from sim.cluster.api import KubernetesApi
from sim.cluster.inspection.health import HEALTHY, health_of
from sim.cluster.inspection.pod_status import container_statuses, is_ending, is_ready, statuses_after_init
from sim.cluster.resources import PODS, Object, name_of, namespace_of
from sim.errors import Refused
from sim.manifests.discover.model import Workload
from sim.verify.cluster.view import WorkloadView
from sim.verify.cluster.wait_timer import spec_allows_s

_PROMPTED = "sim.local/prompted"
_STEADY_S = 4.0
"""Timestamps have whole seconds, and the kubelet reports an exit a second or two later."""
_CRASH_AT_START_S = 30.0
_READY_WITHIN_S, _SLOWER_THAN_BEFORE = 20.0, 3


def is_rolled_out(view: WorkloadView, workload: Workload) -> bool:
    """As ``kubectl rollout status`` decides. Ready pods do not tell: those of the old version are Ready, too."""
    live = view.controller(workload)
    return view.is_complete(workload) and (not live or health_of(live) == HEALTHY)


def has_old_pods(controller: Object) -> bool:
    status = controller.get("status", {})
    present = status.get("replicas", status.get("currentNumberScheduled", 0))
    return bool(present > status.get("updatedReplicas", status.get("updatedNumberScheduled", 0)))


def revision_of(pod: Object) -> str:
    labels = pod["metadata"].get("labels") or {}
    return str(labels.get("pod-template-hash") or labels.get("controller-revision-hash", ""))


def is_steady(pod: Object, now_s: float) -> bool:
    """Without a probe, a container is Ready until it crashes. So it must outlast its start, and its last crash."""
    for container in pod["spec"]["containers"]:
        if container.keys().isdisjoint({"readinessProbe", "startupProbe"}):
            status = container_statuses(pod).get(container["name"], {})
            ended = status.get("lastState", {}).get("terminated", {})
            lasted_s = _time_s(ended, "finishedAt") - _time_s(ended, "startedAt") if ended.get("exitCode") else 0.0
            if _running_s(status, now_s) < _STEADY_S + (lasted_s if lasted_s < _CRASH_AT_START_S else 0.0):
                return False
    return True


def crashed_at_s(pod: Object) -> float:
    """When the run began in which a container that is now down has crashed again; 0 if there is none."""
    for status in container_statuses(pod).values():
        if status["restartCount"] and not status["ready"] and "running" not in status["state"]:
            ended = status["state"].get("terminated") or status["lastState"].get("terminated", {})
            return _time_s(ended, "startedAt") or _time_s(ended, "finishedAt")  # 1970 if it could not be executed
    return 0.0


def overdue(view: WorkloadView, workload: Workload, now_s: float) -> float:
    """How long a new pod has run without being Ready, as a share of what the old version's start suggests."""
    pods = [pod for pod in view.pods(workload) if not is_ending(pod)]
    allowed_s = _READY_WITHIN_S + spec_allows_s(workload)
    allowed_s += _SLOWER_THAN_BEFORE * max(map(_start_took_s, filter(is_ready, pods)), default=math.inf)
    return max((running_s(pod, now_s) for pod in pods if not is_ready(pod)), default=0.0) / allowed_s


def running_s(pod: Object, now_s: float) -> float:
    """How long all its containers have been running."""
    return min((_running_s(status, now_s) for status in statuses_after_init(pod)), default=0.0)


def prompt_kubelet(api: KubernetesApi, pod: Object, now_s: float) -> None:
    """Changes the pod, at most once in a second."""
    with suppress(Refused):  # it has just been replaced
        api.patch(PODS, namespace_of(pod), name_of(pod), {"metadata": {"annotations": {_PROMPTED: f"{now_s:.0f}"}}})


def _start_took_s(pod: Object) -> float:
    ready = next(condition for condition in pod["status"]["conditions"] if condition["type"] == "Ready")
    return running_s(pod, _time_s(ready, "lastTransitionTime"))


def _running_s(status: Object, now_s: float) -> float:
    running = status.get("state", {}).get("running")
    return now_s - _time_s(running, "startedAt") if running else 0.0


def _time_s(holder: Object, field: str) -> float:
    return datetime.fromisoformat(holder[field]).timestamp() if holder.get(field) else 0.0
