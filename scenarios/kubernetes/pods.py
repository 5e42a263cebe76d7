"""Pods made from the rendered workloads: as they are, for the server to admit, or with a small program, to run."""

from __future__ import annotations

import copy
from collections.abc import Sequence

from sim.cluster.resources import DEPLOYMENTS, PODS, Object, name_of, namespace_of
from sim.errors import Refused, RigError
from sim.scenario import ScenarioContext
from sim.support.waiting import wait_until
from sim.topology.model import EnvironmentName, Topology

from .scratch import DEADLINE_S, POLL_S, Scratch

WORKLOADS = ("Deployment", "StatefulSet", "DaemonSet", "Job")
PYTHON_IMAGE = "sim/service:latest"
_KEPT_OF_A_CONTAINER = ("name", "ports", "resources", "securityContext")


def largest_environment(topology: Topology) -> EnvironmentName:
    """Production, in the documented topology."""
    environments = topology.environments
    return max(environments, key=lambda name: (environments[name].autoscaling, environments[name].replicas))


def pod_of(workload: Object) -> Object:
    """The pod that the workload's controller would create, under the workload's name."""
    template = copy.deepcopy(workload["spec"]["template"])
    metadata = {**template["metadata"], "name": name_of(workload), "namespace": namespace_of(workload)}
    return {"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": template["spec"]}


def refusal_of(context: ScenarioContext, pod: Object, *, dry_run: bool = True) -> str:
    """The server's reason for refusing the pod; empty if it admits it."""
    try:
        context.cluster.api.request(
            "POST", PODS.path(namespace_of(pod)), pod, parameters={"dryRun": "All"} if dry_run else None
        )
    except Refused as error:
        return error.evidence or error.what
    return ""


def small(context: ScenarioContext, deployment: Object, program: str = "", *arguments: str) -> Object:
    """The Deployment with its labels, strategy, placement, account and security context, but without its server.

    Its one container runs the Python ``program``, or else only waits.
    """
    found = copy.deepcopy(deployment)
    spec = found["spec"]["template"]["spec"]
    container = {key: value for key, value in spec["containers"][0].items() if key in _KEPT_OF_A_CONTAINER}
    if program:
        container |= {"image": PYTHON_IMAGE, "command": ["python3", "-S", "-c", program, *arguments]}
    else:
        container["image"] = context.cluster.pause_image
    spec |= {"containers": [container], "initContainers": [], "volumes": [], "terminationGracePeriodSeconds": 1}
    return found


def container_of(deployment: Object) -> Object:
    found: Object = deployment["spec"]["template"]["spec"]["containers"][0]
    return found


def twin(deployment: Object, name: str) -> Object:
    """A copy that selects pods of its own."""
    found = copy.deepcopy(deployment)
    spec = found["spec"]
    found["metadata"]["name"], own = name, dict.fromkeys(spec["selector"]["matchLabels"], name)
    spec["selector"]["matchLabels"] = own
    spec["template"]["metadata"]["labels"] |= own
    for constraint in spec["template"]["spec"].get("topologySpreadConstraints", ()):
        constraint["labelSelector"]["matchLabels"] = own
    return found


def selector_of(deployment: Object) -> str:
    return ",".join(f"{key}={value}" for key, value in deployment["spec"]["selector"]["matchLabels"].items())


def pods_of(context: ScenarioContext, deployment: Object) -> list[Object]:
    return context.cluster.api.items(PODS, namespace_of(deployment), labelSelector=selector_of(deployment))


def condition_of(found: Object, kind: str) -> Object:
    """Empty if the object has no such condition yet."""
    return next((each for each in found.get("status", {}).get("conditions", ()) if each["type"] == kind), {})


def is_ready(pod: Object) -> bool:
    return "deletionTimestamp" not in pod["metadata"] and condition_of(pod, "Ready").get("status") == "True"


def ready_pods(context: ScenarioContext, deployment: Object) -> list[Object]:
    return [pod for pod in pods_of(context, deployment) if is_ready(pod)]


def rollout_gap(context: ScenarioContext, deployment: Object) -> str | None:
    """What is missing until the Deployment has its replicas, all current and ready, and no other pod."""
    live = context.cluster.api.get(DEPLOYMENTS, namespace_of(deployment), name_of(deployment))
    if live is None:
        return f"{name_of(deployment)} does not exist"
    status, wanted, pods = live.get("status", {}), live["spec"]["replicas"], pods_of(context, deployment)
    current = (
        status.get("updatedReplicas", 0) if status.get("observedGeneration") == live["metadata"]["generation"] else 0
    )
    ready = sum(map(is_ready, pods))
    if wanted == current == ready == len(pods):
        return None
    reasons = [each["message"] for each in (condition_of(live, "ReplicaFailure"),) if each] + [
        state["state"]["waiting"].get("reason", "waiting")
        for pod in pods
        for state in pod["status"].get("containerStatuses", ())
        if "waiting" in state["state"]
    ]
    counts = f"{name_of(deployment)} wants {wanted} pods, and has {len(pods)}: {current} current, {ready} ready"
    return "; ".join((counts, *dict.fromkeys(reasons)))


def wait_for_rollout(context: ScenarioContext, deployment: Object, deadline_s: float = DEADLINE_S) -> None:
    """Raises RigError at the deadline."""
    wait_until(
        lambda: rollout_gap(context, deployment),
        f"{name_of(deployment)} is rolled out",
        context.clock,
        deadline_s=deadline_s,
        poll_s=POLL_S,
        next_step="sim cluster status",
    )


def start(place: Scratch, deployments: Sequence[Object]) -> None:
    place.create(deployments)
    for deployment in deployments:
        wait_for_rollout(place.context, deployment)


def kubectl(context: ScenarioContext, *arguments: str) -> str:
    """The output of a command that has to succeed. Raises RigError."""
    done = context.cluster.kubectl(*arguments)
    if done.returncode:
        raise RigError(f"kubectl {arguments[0]} failed.", evidence=done.stderr[-500:], next_step="sim cluster status")
    return done.stdout


def python_in(context: ScenarioContext, pod: Object, program: str, *arguments: str) -> str:
    """What ``program`` prints in a pod that ``small`` gave Python."""
    place = ("--namespace", namespace_of(pod), name_of(pod))
    return kubectl(context, "exec", *place, "--", "python3", "-S", "-c", program, *arguments).strip()
