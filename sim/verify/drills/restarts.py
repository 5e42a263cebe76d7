"""How often a container has restarted in place, for drills whose pods stay."""

from __future__ import annotations

from collections.abc import Callable, Sequence

from sim.backends.kubernetes.resources import Object, uid_of
from sim.manifests.discover.model import Workload
from sim.verify.cluster.view import View


def status_of(pod: Object, container: str) -> Object:
    """The status of that container of the pod; empty while it has none."""
    statuses = (*pod["status"].get("containerStatuses", ()), *pod["status"].get("initContainerStatuses", ()))
    return next((status for status in statuses if status["name"] == container), {})


def have_restarted(view: View, workload: Workload, container: str, pods: Sequence[Object]) -> Callable[[], bool]:
    """Returns a check of whether the container has since restarted in each of these pods that is left."""
    restarts_before = {uid_of(pod): status_of(pod, container).get("restartCount", 0) for pod in pods}

    def check() -> bool:
        remaining = (pod for pod in view.pods(workload) if uid_of(pod) in restarts_before)
        return all(status_of(pod, container).get("restartCount", 0) > restarts_before[uid_of(pod)] for pod in remaining)

    return check
