"""With ``--deploy``: blocks egress from the run's namespaces and proves it, before any workload is applied."""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping, Sequence
from functools import partial

from sim.clock import SystemClock
from sim.cluster.drilled import DrilledCluster
from sim.cluster.ephemeral import egress
from sim.cluster.ephemeral.cluster import POD_SECURITY
from sim.cluster.inspection.pod_status import has_ended
from sim.cluster.probing import own_pods
from sim.cluster.probing.containers import NOBODY
from sim.cluster.probing.in_pod.egress import SECOND_INTERFACE_EXIT_CODE
from sim.cluster.probing.relay import ready_pod
from sim.cluster.resources import DEPLOYMENTS, NETWORK_POLICIES, PODS, SERVICES, Object, name_of, namespace_of, uid_of
from sim.errors import Refused, RigError
from sim.manifests.discover.containers import at
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Workload
from sim.support.waiting import poll
from sim.verify.deployment.confinement import Confinement

_ENFORCEMENT_TIMEOUT_S = 30.0
_POD_COMPLETION_TIMEOUT_S = 240.0
_ADMISSION_TIMEOUT_S = 10.0
"""A new namespace gets its default ServiceAccount a moment later."""
_QUOTA = re.compile(r"(?:exceeded|failed) quota: ([\w.-]+)")
_LIMIT_RANGE = re.compile(r"(?:maximum|minimum) \S+ usage per|limit to request ratio")


def start_listener(cluster: DrilledCluster) -> Confinement:
    """Starts the pod outside of the fence that all checks try to reach. Raises RigError."""
    metadata = own_pods.named(egress.LISTENER, cluster.home)
    ports = (egress.OPEN_PORT, egress.BLOCKED_PORT)
    spec = egress.listener_spec(cluster.probe_image)
    cluster.create(DEPLOYMENTS, own_pods.deployment(egress.LISTENER, cluster.home, spec))
    service_spec = {"selector": metadata["labels"], "ports": [{"name": f"tcp-{port}", "port": port} for port in ports]}
    address = cluster.create(SERVICES, {"metadata": metadata, "spec": service_spec})["spec"]["clusterIP"]
    ready_pod(cluster, egress.LISTENER)
    checks = {
        name: egress.check_container(
            cluster.probe_image, cluster.user_in(name) or NOBODY, address, _ENFORCEMENT_TIMEOUT_S
        )
        for name in cluster.namespaces
        if name != cluster.home
    }
    return Confinement(cluster.home, checks, cluster.probe_image)


def block_egress(
    cluster: DrilledCluster, confinement: Confinement, workloads: Sequence[Workload], applied: Iterable[Object]
) -> int:
    """Blocks egress and proves it with canaries. Returns their number. Raises RigError.

    The user's policies, which are among ``applied``, must be in the cluster already.
    """
    declared = {(namespace_of(body), name_of(body)) for body in applied if body["kind"] == NETWORK_POLICIES.kind}
    canaries: list[Object] = []
    for namespace in confinement.checks:
        policies = cluster.api.items(NETWORK_POLICIES, namespace)
        for policy in policies:
            if (namespace, name_of(policy)) not in declared:
                raise _foreign_policy(policy)
        canaries += _fence_namespace(cluster, confinement, namespace, policies, workloads)
    for canary in canaries:
        _require_blocked(cluster, canary)
    for canary in canaries:  # a Service or a PDB would count it
        cluster.api.delete(PODS, namespace_of(canary), name_of(canary), {"gracePeriodSeconds": 0})
    for namespace in confinement.checks:
        _require_no_added_policy(cluster, namespace, declared)
    return len(canaries)


def _fence_namespace(
    cluster: DrilledCluster,
    confinement: Confinement,
    namespace: str,
    policies: list[Object],
    workloads: Sequence[Workload],
) -> list[Object]:
    """Creates sim's policies, and a canary for each combination of the user's that selects a pod. Returns those."""
    pod_labels = [workload.labels for workload in workloads if workload.namespace == namespace]
    fence = egress.fence(confinement.run, namespace, policies, pod_labels)
    created = [cluster.create(NETWORK_POLICIES, policy) for policy in fence]
    by_selection = {tuple(egress.selects(policy, labels) for policy in policies): labels for labels in pod_labels}
    return [
        _create_canary(cluster, created[0], number, labels, confinement.checks[namespace])
        for number, labels in enumerate(by_selection.values(), 1)
    ]


def _require_no_added_policy(cluster: DrilledCluster, namespace: str, declared: set[tuple[str, str]]) -> None:
    """Raises RigError if the namespace has a NetworkPolicy that is neither the user's nor sim's."""
    for policy in cluster.api.items(NETWORK_POLICIES, namespace):
        if (namespace, name_of(policy)) not in declared and not own_pods.is_own(policy):
            raise _foreign_policy(policy)


def _foreign_policy(policy: Object) -> RigError:
    return RigError(
        f"The cluster has added the NetworkPolicy {name_of(policy)} to the namespace {namespace_of(policy)}.",
        evidence="It could open egress, or block what your manifests allow. No workload was started.",
        next_step=f"have namespaces with the label {egress.RUN} exempted from whatever generates it",
    )


def _create_canary(
    cluster: DrilledCluster, owner: Object, number: int, labels: Mapping[str, str], check: Object
) -> Object:
    """Creates a pod that runs the check. It has a workload's labels, and so its policies.

    Amazon's VPC CNI applies no policy to a pod without an owner, and takes pods whose names differ only after the last
    hyphen for replicas with the same policies.
    """
    namespace = namespace_of(owner)
    metadata = own_pods.named("egress-canary", namespace, f"sim-egress-canary-{number}-0")
    reference = {"apiVersion": NETWORK_POLICIES.api_version, "kind": NETWORK_POLICIES.kind, "controller": True}
    metadata["ownerReferences"] = [reference | {"name": name_of(owner), "uid": uid_of(owner)}]
    metadata["labels"] = {**labels, **metadata["labels"]}
    spec = own_pods.pod_spec(check["image"], check["command"], terminationMessagePolicy="FallbackToLogsOnError")
    create = partial(cluster.create, PODS, {"metadata": metadata, "spec": spec | {"restartPolicy": "Never"}})
    try:
        return poll(create, SystemClock(), deadline_s=_ADMISSION_TIMEOUT_S, retry=Refused, poll_s=0.5)
    except Refused as error:
        raise _admission_error(f"sim's canary in {namespace}", error.evidence) from error


def _require_blocked(cluster: DrilledCluster, canary: Object) -> None:
    def current() -> Object:
        cluster.raise_if_stopped()
        return cluster.api.get(PODS, namespace_of(canary), name_of(canary)) or canary

    ended = poll(current, SystemClock(), deadline_s=_POD_COMPLETION_TIMEOUT_S, satisfied=has_ended, poll_s=0.5)
    status = ended["status"]
    _require_one_interface(ended, status.get("containerStatuses", ()), "No workload was started.")
    if status.get("phase") != "Succeeded":
        raise RigError(
            f"Egress from the namespace {namespace_of(canary)} could not be confirmed as blocked, so no workload "
            "was started.",
            evidence=f"sim's canary: {_why_not_succeeded(status)}"[:400],
            next_step="a cluster whose network plugin enforces NetworkPolicy, such as kind 0.24 or later, or k3d",
        )


def require_one_interface(pod: Object) -> None:
    """Raises RigError if the init container of a workload's pod has found a second network interface."""
    statuses = pod["status"].get("initContainerStatuses", ())
    checks = [status for status in statuses if status["name"] == egress.CHECK]
    _require_one_interface(pod, checks, "Its containers were not started.")


def _require_one_interface(pod: Object, checks: Iterable[Object], consequence: str) -> None:
    """``checks``: the statuses of the pod's containers that run sim's check."""
    for check in checks:
        ended = at(check, "state", "terminated") or at(check, "lastState", "terminated")
        if at(ended, "exitCode") == SECOND_INTERFACE_EXIT_CODE:
            raise RigError(
                f"The cluster gave the pod {namespace_of(pod)}/{name_of(pod)} a second network interface, which"
                f" NetworkPolicies do not cover. {consequence}",
                evidence=f"sim's check: {str(at(ended, 'message') or 'it left no message').strip()}"[:400],
                next_step=f"have namespaces with the label {egress.RUN} exempted from the webhook or the default"
                " network that adds it",
            )


def _why_not_succeeded(status: Object) -> str:
    container: Object = next(iter(status.get("containerStatuses", ())), {})
    if message := at(container, "state", "terminated", "message"):
        return str(message).strip()
    return str(status.get("conditions") or "it did not run")


def require_admission(inventory: Inventory, subject: object, refusal: str) -> None:
    """Raises RigError where the cluster has refused by a rule of its own: that is no fault of the manifests."""
    if _is_by_the_clusters_rule(inventory, refusal):
        raise _admission_error(str(subject), refusal)


def _is_by_the_clusters_rule(inventory: Inventory, refusal: str) -> bool:
    """Whether the refusal comes from a quota, a LimitRange or a policy that the manifests do not have."""
    quota = _QUOTA.search(refusal)
    if quota and all(quota_id.name != quota[1] for quota_id, _ in inventory.of("ResourceQuota")):
        return True
    if _LIMIT_RANGE.search(refusal) and not any(inventory.of("LimitRange")):
        return True
    if "violates PodSecurity" in refusal and not _enforces_pod_security(inventory):
        return True
    return bool(re.search("admission webhook|ValidatingAdmissionPolicy|attempting to grant RBAC", refusal))


def _enforces_pod_security(inventory: Inventory) -> bool:
    levels = (at(namespace, "metadata", "labels", POD_SECURITY) for _, namespace in inventory.of("Namespace"))
    return any(level in ("baseline", "restricted") for level in levels)


def _admission_error(what: str, refusal: str) -> RigError:
    return RigError(
        f"The cluster does not admit {what}.",
        evidence=refusal[:600],
        next_step=f"have its quota or policy changed for namespaces with the label {egress.RUN}",
    )
