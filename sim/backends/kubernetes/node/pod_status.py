"""Translates the states of a pod's containers into the pod's status, as a kubelet reports it. Pure."""

from __future__ import annotations

from collections.abc import Mapping

from sim.backends.kubernetes.node.pod_spec import all_containers, init_containers, sidecars, timestamp
from sim.backends.kubernetes.node.progress import Progress
from sim.backends.kubernetes.resources import Object
from sim.topology.plan.model import LOOPBACK

Waiting = Mapping[str, tuple[str, str]]
"""Container → reason and message, for those that should run and cannot. Without a reason, it is being created."""


def pod_status(progress: Progress, waiting: Waiting, address: str, now_s: float, final_phase: str = "") -> Object:
    """The fields that the node owns. ``final_phase`` is given once all containers have ended for good."""
    pod = progress.pod
    statuses = {one["name"]: _container_status(progress, one, waiting) for one in all_containers(pod)}
    initialized = _is_initialized(progress)
    has_run = initialized and all(container["name"] in progress.runs for container in pod["spec"]["containers"])
    status = {
        "phase": final_phase or ("Running" if has_run else "Pending"),
        "conditions": _conditions(progress, statuses, final_phase, timestamp(now_s)),
        "containerStatuses": [statuses[container["name"]] for container in pod["spec"]["containers"]],
        "hostIP": LOOPBACK,
        "hostIPs": [{"ip": LOOPBACK}],
        "startTime": pod.get("status", {}).get("startTime") or timestamp(now_s),
    }
    if init_containers(pod):
        status["initContainerStatuses"] = [statuses[container["name"]] for container in init_containers(pod)]
    if debuggers := pod["spec"].get("ephemeralContainers"):
        status["ephemeralContainerStatuses"] = [
            _container_status(progress, one, _unsupported(one)) for one in debuggers
        ]
    if address:
        status |= {"podIP": address, "podIPs": [{"ip": address}]}
    return status


def _unsupported(container: Object) -> Waiting:
    return {container["name"]: ("CreateContainerConfigError", "this node runs no ephemeral containers")}


def _is_initialized(progress: Progress) -> bool:
    has_begun = any(container["name"] in progress.runs for container in progress.pod["spec"]["containers"])
    return has_begun or progress.awaited_init_container() is None


def _container_status(progress: Progress, container: Object, waiting: Waiting) -> Object:
    name, pod = container["name"], progress.pod
    run = progress.runs.get(name)
    runs_once = container in init_containers(pod) and container not in sidecars(pod)
    status = {
        "name": name,
        "ready": progress.has_succeeded(container) if runs_once else name in progress.ready,
        "started": name in progress.started,
        "restartCount": run.restarts if run else 0,
        "image": run.image if run else container["image"],
        "imageID": run.image_id if run else "",
        "lastState": (run.last_state if run else None) or {},
    }
    if run is not None:
        status |= {"containerID": run.url, "state": run.state()}
    if run is None or (run.exit is not None and name in waiting):
        reason, message = waiting.get(name, ("", ""))
        reason = reason or ("PodInitializing" if init_containers(pod) else "ContainerCreating")
        status["state"] = {"waiting": {"reason": reason} | ({"message": message} if message else {})}
        status["lastState"] = run.state() if run else {}
    return status


def _conditions(progress: Progress, statuses: Mapping[str, Object], final_phase: str, now: str) -> list[Object]:
    pod = progress.pod
    before = {condition["type"]: condition for condition in pod.get("status", {}).get("conditions", ())}
    unready = [
        one["name"] for one in (*sidecars(pod), *pod["spec"]["containers"]) if not statuses[one["name"]]["ready"]
    ]
    incomplete = [one["name"] for one in init_containers(pod) if not statuses[one["name"]]["ready"]]
    gates = [gate["conditionType"] for gate in pod["spec"].get("readinessGates", ())]
    closed = [gate for gate in gates if before.get(gate, {}).get("status") != "True"]
    containers_ready = _unless(unready, "ContainersNotReady", "containers with unready status")
    if final_phase:
        containers_ready = {"status": "False", "reason": "PodCompleted" if final_phase == "Succeeded" else "PodFailed"}
    own = {
        "PodReadyToStartContainers": {"status": str(bool(progress.pause_id))},
        "Initialized": _unless(
            [] if _is_initialized(progress) else incomplete,
            "ContainersNotInitialized",
            "containers with incomplete status",
        ),
        "Ready": containers_ready
        if containers_ready["status"] == "False"
        else _unless(closed, "ReadinessGatesNotReady", "readiness gates that are not True"),
        "ContainersReady": containers_ready,
    }
    conditions = []
    for kind, condition in own.items():
        old = before.get(kind, {})
        since = old.get("lastTransitionTime", now) if old.get("status") == condition["status"] else now
        conditions.append({"type": kind, "lastProbeTime": None, "lastTransitionTime": since, **condition})
    return [*conditions, *(condition for kind, condition in before.items() if kind not in own)]


def _unless(names: list[str], reason: str, what: str) -> Object:
    return (
        {"status": "False", "reason": reason, "message": f"{what}: [{' '.join(names)}]"}
        if names
        else {"status": "True"}
    )
