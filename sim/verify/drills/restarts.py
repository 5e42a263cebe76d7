"""How often a container has restarted in place, for drills whose pods stay."""

from __future__ import annotations

from collections.abc import Callable, Sequence

from sim.backends.kubernetes.resources import Object, uid_of
from sim.manifests.discover.model import Server
from sim.verify.cluster.view import View


def status_of(pod: Object, server: Server) -> Object:
    """Empty while it has none."""
    statuses = (*pod["status"].get("containerStatuses", ()), *pod["status"].get("initContainerStatuses", ()))
    return next((each for each in statuses if each["name"] == server.container.name), {})


def have_restarted(view: View, server: Server, pods: Sequence[Object]) -> Callable[[], bool]:
    """Whether the server's container has restarted in each of these pods since, or the pod is gone."""
    before = {uid_of(pod): status_of(pod, server).get("restartCount", 0) for pod in pods}

    def check() -> bool:
        same = (pod for pod in view.pods(server.workload) if uid_of(pod) in before)
        return all(status_of(pod, server).get("restartCount", 0) > before[uid_of(pod)] for pod in same)

    return check
