"""How often a container has restarted in place, for drills whose pods stay."""

from __future__ import annotations

from collections.abc import Callable, Sequence

from sim.cluster.inspection.pod_status import container_statuses
from sim.cluster.resources import Object, uid_of
from sim.manifests.discover.model import Workload
from sim.verify.cluster.deployed import Deployed
from sim.verify.cluster.rollout import prompt_kubelet
from sim.verify.cluster.view import WorkloadView

_PROMPT_INTERVAL_S = 1.0


def status_of(pod: Object, container: str) -> Object:
    """The status of that container of the pod; empty while it has none."""
    return container_statuses(pod).get(container, {})


def have_restarted(
    view: WorkloadView, workload: Workload, container: str, pods: Sequence[Object]
) -> Callable[[], bool]:
    """Returns a check of whether the container has since restarted in each of these pods that is left."""
    restarts_before = {uid_of(pod): status_of(pod, container).get("restartCount", 0) for pod in pods}

    def check() -> bool:
        remaining = (pod for pod in view.pods(workload) if uid_of(pod) in restarts_before)
        return all(status_of(pod, container).get("restartCount", 0) > restarts_before[uid_of(pod)] for pod in remaining)

    return check


def prompting_kubelets(platform: Deployed, workload: Workload, is_over: Callable[[], bool]) -> Callable[[], bool]:
    """The same check, which also changes an annotation of the pods for as long as it fails. For sim's own cluster.

    However short a container's back-off is, the kubelet looks at its pod again only after 10 to 15 s, or on a change.
    """
    clock = platform.recorder.clock
    prompted_s = clock.now_s()

    def check() -> bool:
        nonlocal prompted_s
        if is_over():
            return True
        if clock.now_s() - prompted_s >= _PROMPT_INTERVAL_S:
            prompted_s = clock.now_s()
            for pod in platform.view.pods(workload):
                prompt_kubelet(platform.cluster.api, pod, prompted_s)
        return False

    return check
