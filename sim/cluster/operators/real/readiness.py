"""Waits for an operator's Deployments, and explains the one that does not become available."""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress

from sim.clock import Clock
from sim.cluster.api import KubernetesApi
from sim.cluster.inspection.health import HEALTHY, health_of
from sim.cluster.inspection.pod_status import is_ending, restarts_of, statuses_after_init
from sim.cluster.inspection.pod_trouble import is_hopeless, last_events, state_of
from sim.cluster.inspection.readiness import has_condition
from sim.cluster.operators.kinds import REFRESHED
from sim.cluster.resources import DEPLOYMENTS, PODS, Object, name_of, namespace_of, uid_of
from sim.engine.output.log_excerpt import log_excerpt
from sim.errors import NotReady, Refused

_READY_S = 300.0
_POLL_S = 0.5
_SEARCHED_LINES = 5000
"""A log has stdout and stderr in no fixed order, so a long usage text may follow the error."""


def wait_for_deployments(api: KubernetesApi, deployments: Sequence[Object], clock: Clock) -> None:
    """Waits until they are healthy.

    Raises NotReady: at the deadline, or as soon as a pod has no image or keeps crashing. A Deployment may crash until
    those before it are available.
    """
    began_s = clock.now_s()
    earlier_restarts = dict[str, int]()
    while waiting := [
        deployment
        for deployment in deployments
        if health_of(api.get(DEPLOYMENTS, namespace_of(deployment), name_of(deployment))) != HEALTHY
    ]:
        waited_s = clock.now_s() - began_s
        for deployment in waiting:
            pods = _unready_pods(api, deployment)
            for pod in pods:
                if deployment is waiting[0] and _is_failing(
                    pod, earlier_restarts.setdefault(uid_of(pod), restarts_of(pod))
                ):
                    raise _not_ready(api, deployment, pod, waited_s)
                _refresh_secrets(api, pod, waited_s)
            if waited_s > _READY_S:
                raise _not_ready(api, deployment, next(iter(pods), None), waited_s)
        clock.sleep_s(_POLL_S)


def _is_failing(pod: Object, earlier_restarts: int) -> bool:
    """Whether the pod fails for good, but not just after a restart.

    The new container has no log yet, and that of the last one may be gone.
    """
    containers = statuses_after_init(pod)
    return is_hopeless(pod, earlier_restarts) and not all(
        "running" in container.get("state", {}) for container in containers
    )


def _unready_pods(api: KubernetesApi, deployment: Object) -> list[Object]:
    selector = ",".join(f"{key}={value}" for key, value in deployment["spec"]["selector"]["matchLabels"].items())
    pods = api.items(PODS, namespace_of(deployment), labelSelector=selector)
    return [pod for pod in pods if not has_condition(pod, "Ready") and not is_ending(pod)]


def _refresh_secrets(api: KubernetesApi, pod: Object, waited_s: float) -> None:
    """Some write their certificate into a Secret that they have mounted. The kubelet looks when the pod changes."""
    if any("secret" in volume for volume in pod["spec"].get("volumes", ())):
        with suppress(Refused):
            change = {"metadata": {"annotations": {REFRESHED: f"{waited_s:.0f}"}}}
            api.patch(PODS, namespace_of(pod), name_of(pod), change)


def _not_ready(api: KubernetesApi, deployment: Object, pod: Object | None, waited_s: float) -> NotReady:
    namespace = namespace_of(deployment)
    lines = ["Events:", *last_events(api, namespace, name_of(pod or deployment))]
    if pod is not None:
        lines.insert(0, f"{restarts_of(pod)} restarts")
        asked = {"container": pod["spec"]["containers"][0]["name"], "tailLines": str(_SEARCHED_LINES)}
        # A container that has just been restarted has not failed yet.
        for previous in ("true", "false"):
            with suppress(Refused):
                path = PODS.path(namespace, name_of(pod), "log")
                log = api.request("GET", path, parameters=asked | {"previous": previous}).text
                if log and not log.startswith("unable to retrieve container logs"):
                    lines += ["Log:", *(f"  {line}" for line in log_excerpt(log).splitlines())]
                    break
    state = state_of(pod) if pod else "it has no new pod"
    return NotReady(name_of(deployment), waited_s, state, evidence="\n".join(lines), next_step="sim doctor")
