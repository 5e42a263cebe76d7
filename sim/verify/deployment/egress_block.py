"""With ``--deploy``: blocks egress from the run's namespaces and proves it, before any workload is applied."""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping, Sequence
from functools import partial

from sim.backends.kubernetes.drilled import DrilledCluster
from sim.backends.kubernetes.ephemeral import egress
from sim.backends.kubernetes.ephemeral.cluster import POD_SECURITY
from sim.backends.kubernetes.probing import own_pods
from sim.backends.kubernetes.probing.containers import NOBODY
from sim.backends.kubernetes.probing.relay import ready_pod
from sim.backends.kubernetes.resources import (
    DEPLOYMENTS,
    NETWORK_POLICIES,
    PODS,
    SERVICES,
    Object,
    name_of,
    namespace_of,
)
from sim.clock import SystemClock
from sim.errors import Refused, RigError
from sim.manifests.discover.containers import at
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Workload
from sim.support.waiting import poll
from sim.verify.cluster.view import has_ended
from sim.verify.deployment.allow_list import Confinement

_ENFORCED_S = 30.0
_ENDS_S = 240.0
_ADMITTED_S = 10.0
"""A new namespace gets its default ServiceAccount a moment later."""
_QUOTA = re.compile(r"(?:exceeded|failed) quota: ([\w.-]+)")
_LIMIT_RANGE = re.compile(r"(?:maximum|minimum) \S+ usage per|limit to request ratio")


def start_listener(cluster: DrilledCluster) -> Confinement:
    """The pod outside of the fence that all checks try. Raises RigError."""
    metadata, ports = own_pods.named(egress.LISTENER, cluster.home), (egress.OPEN_PORT, egress.BLOCKED_PORT)
    spec = egress.listener_spec(cluster.probe_image)
    cluster.create(DEPLOYMENTS, own_pods.deployment(egress.LISTENER, cluster.home, spec))
    offered = {"selector": metadata["labels"], "ports": [{"name": f"tcp-{each}", "port": each} for each in ports]}
    address = cluster.create(SERVICES, {"metadata": metadata, "spec": offered})["spec"]["clusterIP"]
    ready_pod(cluster, egress.LISTENER)
    checks = {
        name: egress.check_container(cluster.probe_image, cluster.user_in(name) or NOBODY, address, _ENFORCED_S)
        for name in cluster.namespaces
        if name != cluster.home
    }
    return Confinement(cluster.home, checks, cluster.probe_image)


def block_egress(
    cluster: DrilledCluster, confinement: Confinement, workloads: Sequence[Workload], applied: Iterable[Object]
) -> int:
    """After the user's policies, which are among ``applied``. Returns the number of canaries. Raises RigError."""
    written = {(namespace_of(each), name_of(each)) for each in applied if each["kind"] == NETWORK_POLICIES.kind}
    canaries: list[Object] = []
    for namespace, check in confinement.checks.items():
        policies = cluster.api.items(NETWORK_POLICIES, namespace)
        _refuse_foreign(each for each in policies if (namespace, name_of(each)) not in written)
        pods = [each.labels for each in workloads if each.namespace == namespace]
        for policy in egress.fence(confinement.run, namespace, policies, pods):
            cluster.create(NETWORK_POLICIES, policy)
        under = {tuple(egress.selects(policy, each) for policy in policies): each for each in pods}
        canaries += (_canary(cluster, namespace, number, each, check) for number, each in enumerate(under.values(), 1))
    for canary in canaries:
        _require_blocked(cluster, canary)
    for canary in canaries:  # a controller would adopt it
        cluster.api.delete(PODS, namespace_of(canary), name_of(canary), {"gracePeriodSeconds": 0})
    for namespace in confinement.checks:
        policies = cluster.api.items(NETWORK_POLICIES, namespace)
        _refuse_foreign(e for e in policies if (namespace, name_of(e)) not in written and not own_pods.is_own(e))
    return len(canaries)


def _refuse_foreign(policies: Iterable[Object]) -> None:
    for each in policies:
        raise RigError(
            f"The cluster has added the NetworkPolicy {name_of(each)} to the namespace {namespace_of(each)}.",
            evidence="It could open egress, or block what your manifests allow. No workload was started.",
            next_step=f"have namespaces with the label {egress.RUN} exempted from whatever generates it",
        )


def _canary(cluster: DrilledCluster, namespace: str, number: int, labels: Mapping[str, str], check: Object) -> Object:
    """It has a workload's labels, and so its policies."""
    metadata = own_pods.named("egress-canary", namespace, f"sim-egress-canary-{number}")
    metadata["labels"] = {**labels, **metadata["labels"]}
    spec = own_pods.pod_spec(check["image"], check["command"], terminationMessagePolicy="FallbackToLogsOnError")
    create = partial(cluster.create, PODS, {"metadata": metadata, "spec": spec | {"restartPolicy": "Never"}})
    try:
        return poll(create, SystemClock(), deadline_s=_ADMITTED_S, retry=Refused, poll_s=0.5)
    except Refused as error:
        raise _not_admitted(f"sim's canary in {namespace}", error.evidence) from error


def _require_blocked(cluster: DrilledCluster, canary: Object) -> None:
    def now() -> Object:
        cluster.raise_if_stopped()
        return cluster.api.get(PODS, namespace_of(canary), name_of(canary)) or canary

    status = poll(now, SystemClock(), deadline_s=_ENDS_S, satisfied=has_ended, poll_s=0.5)["status"]
    if status.get("phase") != "Succeeded":
        said = at(next(iter(status.get("containerStatuses", ())), {}), "state", "terminated", "message")
        raise RigError(
            f"Egress from the namespace {namespace_of(canary)} could not be confirmed as blocked, so no workload "
            "was started.",
            evidence=f"sim's canary: {str(said).strip() if said else status.get('conditions') or 'it did not run'}"[
                :400
            ],
            next_step="a cluster whose network plugin enforces NetworkPolicy, such as kind 0.24 or later, or k3d",
        )


def require_admission(inventory: Inventory, subject: object, refusal: str) -> None:
    """Raises RigError where the cluster has refused by a rule of its own: that is no fault of the manifests."""
    quota, enforced = (
        _QUOTA.search(refusal),
        (at(d, "metadata", "labels", POD_SECURITY) for _, d in inventory.of("Namespace")),
    )
    if (
        (quota and all(known.name != quota[1] for known, _ in inventory.of("ResourceQuota")))
        or (_LIMIT_RANGE.search(refusal) and not any(inventory.of("LimitRange")))
        or ("violates PodSecurity" in refusal and not any(each in ("baseline", "restricted") for each in enforced))
        or re.search("admission webhook|ValidatingAdmissionPolicy|attempting to grant RBAC", refusal)
    ):
        raise _not_admitted(str(subject), refusal)


def _not_admitted(what: str, refusal: str) -> RigError:
    return RigError(
        f"The cluster does not admit {what}.",
        evidence=refusal[:600],
        next_step=f"have its quota or policy changed for namespaces with the label {egress.RUN}",
    )
