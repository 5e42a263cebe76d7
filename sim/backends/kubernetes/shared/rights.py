"""The rights that each activity needs, whether the account has them, and the smallest Role that gives them."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass

from sim.backends.kubernetes.api import REVIEWS, KubernetesApi
from sim.backends.kubernetes.drilled import Activity
from sim.backends.kubernetes.resources import Object

RBAC = "rbac.authorization.k8s.io"
_AT_ONCE = 8


@dataclass(frozen=True, slots=True, order=True)
class Right:
    group: str
    resource: str
    verb: str
    cluster_wide: bool = False

    def __str__(self) -> str:
        return f"{self.verb} {self.resource}"


def _rights(group: str, resources: str, verbs: str, *, cluster_wide: bool = False) -> list[Right]:
    return [Right(group, each, verb, cluster_wide) for each in resources.split() for verb in verbs.split()]


_CONTROLLERS = "deployments statefulsets daemonsets"
LEASE = _rights("coordination.k8s.io", "leases", "get patch delete")
# A stream is opened with GET, and newer servers ask for create as well.
_IN_PODS = [*_rights("", "pods/ephemeralcontainers", "patch"), *_rights("", "pods/attach", "get create")]
UNDOING: Mapping[Activity, Sequence[Right]] = {
    Activity.ROLL_OUT: _rights("apps", _CONTROLLERS, "patch"),
}
"""What the guard needs beside the Lease."""
NEEDS: Mapping[Activity, Sequence[Right]] = {
    Activity.OBSERVE: [
        *_rights("", "namespaces pods pods/log", "get"),
        *_rights("", "pods services events", "list watch"),
        *_rights("", "pods/portforward", "get create"),
        *_rights("", "serviceaccounts", "create"),
        *_rights("apps", _CONTROLLERS, "list watch"),
        *_rights("apps", "deployments", "create"),
        *_rights("batch", "jobs", "list watch"),
        *_rights("discovery.k8s.io", "endpointslices", "list watch"),
        *_rights("networking.k8s.io", "networkpolicies", "list create"),
        *_rights("coordination.k8s.io", "leases", "create"),
        *_rights("coordination.k8s.io", "leases/finalizers", "update"),  # some servers ask it of a blocking dependent
        *_rights(RBAC, "roles rolebindings", "create"),
        *LEASE,
    ],
    Activity.PROBE: [
        *_IN_PODS,
        *_rights("", "pods", "create"),
        *_rights("networking.k8s.io", "networkpolicies", "patch"),
    ],
    Activity.LEDGERS: _rights("", "secrets", "get"),
    Activity.KILL: _IN_PODS,
    Activity.DELETE: _rights("", "pods", "delete"),
    Activity.ROLL_OUT: UNDOING[Activity.ROLL_OUT],
    Activity.DRAIN: [
        *_rights("", "pods/eviction", "create"),
        *_rights("", "nodes", "list patch", cluster_wide=True),
        *_rights(RBAC, "clusterroles", "create delete", cluster_wide=True),
        *_rights(RBAC, "clusterrolebindings", "create", cluster_wide=True),
    ],
    Activity.LOAD: _rights("", "pods", "create"),
    Activity.COMMANDS: [
        *_rights("", "pods/exec", "get create"),
        *_rights("external-secrets.io", "externalsecrets", "list"),
    ],
}


def missing_rights(api: KubernetesApi, namespace: str, activities: Iterable[Activity]) -> dict[Activity, list[Right]]:
    """Only the activities that lack some. Asking changes nothing in the cluster."""
    wanted = {activity: NEEDS[activity] for activity in activities}

    def is_allowed(right: Right) -> bool:
        resource, _, subresource = right.resource.partition("/")
        asked = {"group": right.group, "resource": resource, "subresource": subresource, "verb": right.verb}
        asked |= {} if right.cluster_wide else {"namespace": namespace}
        review = {"metadata": {}, "spec": {"resourceAttributes": asked}}
        return bool(api.create(REVIEWS, review)["status"]["allowed"])

    distinct = sorted({right for rights in wanted.values() for right in rights})
    with ThreadPoolExecutor(_AT_ONCE) as pool:
        allowed = dict(zip(distinct, pool.map(is_allowed, distinct), strict=True))
    lacking = {activity: [right for right in rights if not allowed[right]] for activity, rights in wanted.items()}
    return {activity: rights for activity, rights in lacking.items() if rights}


def rules_of(rights: Iterable[Right]) -> list[Object]:
    """Resources of a group that need the same verbs share a rule."""
    verbs: dict[tuple[str, str], set[str]] = {}
    for right in rights:
        verbs.setdefault((right.group, right.resource), set()).add(right.verb)
    resources: dict[tuple[str, tuple[str, ...]], list[str]] = {}
    for (group, resource), its in sorted(verbs.items()):
        resources.setdefault((group, tuple(sorted(its))), []).append(resource)
    return [{"apiGroups": [group], "resources": of, "verbs": list(its)} for (group, its), of in resources.items()]


def smallest_roles(namespaces: Iterable[str], activities: Collection[Activity]) -> list[Object]:
    """A Role for each namespace, and a ClusterRole if an activity needs one."""
    rights = [right for activity in activities for right in NEEDS[activity]]
    inside, beyond = (rules_of(each for each in rights if each.cluster_wide is wide) for wide in (False, True))
    roles = [("Role", {"name": "sim", "namespace": each}, inside) for each in namespaces]
    roles += [("ClusterRole", {"name": "sim-drains"}, beyond)] if beyond else []
    return [
        {"apiVersion": f"{RBAC}/v1", "kind": kind, "metadata": metadata, "rules": rules}
        for kind, metadata, rules in roles
    ]
