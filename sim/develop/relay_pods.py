"""Rolls a workload out with sim's relay in place of its main container, and back.

The pods keep their labels, names, volumes and other containers, so Services and NetworkPolicies apply as written.
"""

from __future__ import annotations

import json
from collections.abc import Sequence

from sim.clock import SystemClock
from sim.cluster.api import KubernetesApi
from sim.cluster.inspection.pod_status import has_ended, is_ending, is_running
from sim.cluster.probing.containers import restricted_context
from sim.cluster.probing.own_pods import RESOURCES
from sim.cluster.resources import DEPLOYMENTS, PODS, Object, Resource, name_of
from sim.cluster.shared.limits import PYTHON_IMAGE
from sim.errors import RigError
from sim.manifests.discover.connections.dependencies import main_container
from sim.manifests.discover.model import Workload
from sim.support.waiting import wait_until
from sim.verify.cluster.view import CONTROLLERS, owner_of

_ORIGINAL = "sim.local/before-dev"
"""An annotation of the controller, so that one request makes the change and stores its undo."""
_RELAY = "sim.local/relay"
_REPLICA_SETS = Resource("apps/v1", "replicasets", "ReplicaSet")
_KEPT_FIELDS = ("name", "env", "envFrom", "ports", "volumeMounts")
"""Without the probes, a breakpoint restarts nothing."""
_ROLLOUT_TIMEOUT_S = 300.0


def live_controller(api: KubernetesApi, workload: Workload) -> Object:
    if controller := api.get(CONTROLLERS[workload.id.kind], workload.namespace, workload.name):
        return controller
    raise RigError(f"{workload.id} is not on the cluster.", next_step="sim up")


def with_relay(controller: Object, container: str, command: Sequence[str]) -> Object:
    """Returns a merge patch."""
    containers = controller["spec"]["template"]["spec"]["containers"]
    relay = {
        "image": PYTHON_IMAGE,
        "command": [word.replace("$", "$$") for word in command],
        "resources": RESOURCES,
        "securityContext": restricted_context(),
    }
    changed = [
        {field: each[field] for field in _KEPT_FIELDS if field in each} | relay if each["name"] == container else each
        for each in containers
    ]
    original = {"containers": containers, "managedFields": controller["metadata"]["managedFields"]}
    return _patch(changed, json.dumps(original))


def _patch(containers: Sequence[Object], original: str | None) -> Object:
    template = {"metadata": {"annotations": {_RELAY: original and "true"}}, "spec": {"containers": containers}}
    return {"metadata": {"annotations": {_ORIGINAL: original}}, "spec": {"template": template}}


def roll_out_relay(api: KubernetesApi, workload: Workload, command: Sequence[str]) -> None:
    change = with_relay(live_controller(api, workload), main_container(workload).name, command)
    api.patch(CONTROLLERS[workload.id.kind], workload.namespace, workload.name, change)


def wait_for_relays(api: KubernetesApi, workload: Workload) -> None:
    """Until the last of its own pods has ended, which may take jobs for as long as its grace period lasts."""

    def why_not() -> str | None:
        pods = _pods(api, workload)
        if own := [pod for pod in pods if not _is_relay(pod)]:
            _replace_unrolled(api, workload, own)
            return f"{name_of(own[0])} still runs"
        running = sum(map(is_running, pods))
        return None if running >= workload.replicas else f"{running} of {workload.replicas} pods run"

    what, step = f"sim's relay runs in the pods of {workload.id}", "sim cluster kubectl -- describe pods -A"
    wait_until(why_not, what, SystemClock(), deadline_s=_ROLLOUT_TIMEOUT_S, poll_s=0.3, next_step=step)


def restore_containers(api: KubernetesApi, workload: Workload) -> None:
    """Returns once no relay is left, without waiting for the workload's own pods: they may never get ready."""
    address = CONTROLLERS[workload.id.kind], workload.namespace, workload.name
    if stored := (api.get(*address) or {}).get("metadata", {}).get("annotations", {}).get(_ORIGINAL):
        original = json.loads(stored)
        api.patch(*address, _patch(original["containers"], None))
        # Or the patch would own the restored fields, and the next apply could not remove them.
        api.patch(*address, {"metadata": {"managedFields": original["managedFields"]}})

    def why_not() -> str | None:
        for revision in api.items(_REPLICA_SETS, workload.namespace):
            if owner_of(revision) == (workload.id.kind, workload.name) and _is_relay(revision["spec"]["template"]):
                api.delete(_REPLICA_SETS, workload.namespace, name_of(revision))
        relays = [pod for pod in _pods(api, workload) if _is_relay(pod) and not is_ending(pod)]
        _replace_unrolled(api, workload, relays)
        return f"{name_of(relays[0])} still runs it" if relays else None

    wait_until(why_not, f"sim's relay has left {workload.id}", SystemClock(), deadline_s=_ROLLOUT_TIMEOUT_S, poll_s=0.3)


def _replace_unrolled(api: KubernetesApi, workload: Workload, outdated: Sequence[Object]) -> None:
    """StatefulSets and DaemonSets leave their pods alone with OnDelete, and while one is not ready."""
    for pod in outdated if workload.id.kind != DEPLOYMENTS.kind else ():
        if not is_ending(pod):
            api.delete(PODS, workload.namespace, name_of(pod))


def _pods(api: KubernetesApi, workload: Workload) -> list[Object]:
    pods = api.items(PODS, workload.namespace)
    return [pod for pod in pods if owner_of(pod) == (workload.id.kind, workload.name) and not has_ended(pod)]


def _is_relay(pod: Object) -> bool:
    return _RELAY in pod["metadata"].get("annotations", ())
