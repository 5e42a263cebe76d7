"""The rights that each activity needs, whether the account has them, and the smallest Role that gives them."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor

from sim.backends.kubernetes.api import REVIEWS, KubernetesApi
from sim.backends.kubernetes.drilled import Activity, Work
from sim.backends.kubernetes.permissions import IN_PODS, RBAC, Disruption, Right, permissions
from sim.backends.kubernetes.resources import Object

_AT_ONCE = 8


_CONTROLLERS = "deployments statefulsets daemonsets"
LEASE = permissions("coordination.k8s.io", "leases", "get patch delete")
NEEDS: Mapping[Activity, Sequence[Right]] = {
    Activity.OBSERVE: [
        *permissions("", "namespaces pods pods/log", "get"),
        *permissions("", "pods services events", "list watch"),
        *permissions("", "pods/portforward", "get create"),
        *permissions("", "serviceaccounts", "create"),
        *permissions("apps", _CONTROLLERS, "list watch"),
        *permissions("apps", "deployments", "create"),
        *permissions("batch", "jobs", "list watch"),
        *permissions("discovery.k8s.io", "endpointslices", "list watch"),
        *permissions("networking.k8s.io", "networkpolicies", "list create"),
        *permissions("coordination.k8s.io", "leases", "create"),
        *permissions(
            "coordination.k8s.io", "leases/finalizers", "update"
        ),  # some servers ask it of a blocking dependent
        *permissions(RBAC, "roles rolebindings", "create"),
        *LEASE,
    ],
    Activity.PROBE: [
        *IN_PODS,
        *permissions("", "pods", "create"),
        *permissions("networking.k8s.io", "networkpolicies", "patch"),
    ],
    Activity.LEDGERS: permissions("", "secrets", "get"),
    Activity.SETTINGS: permissions("", "configmaps", "get"),
    Activity.LOAD: permissions("", "pods", "create"),
    Activity.COMMANDS: [
        *permissions("", "pods/exec", "get create"),
        *permissions("external-secrets.io", "externalsecrets", "list"),
    ],
}


def needs_of(work: Work) -> Sequence[Right]:
    return work.needs if isinstance(work, Disruption) else NEEDS[work]


def missing_rights(api: KubernetesApi, namespace: str, activities: Iterable[Work]) -> dict[Work, list[Right]]:
    """Returns only the activities that lack some. Asking changes nothing in the cluster."""
    wanted = {activity: needs_of(activity) for activity in activities}

    def is_allowed(right: Right) -> bool:
        resource, _, subresource = right.resource.partition("/")
        asked = {"group": right.group, "resource": resource, "subresource": subresource, "verb": right.verb}
        asked |= {} if right.cluster_wide else {"namespace": namespace}
        review = {"metadata": {}, "spec": {"resourceAttributes": asked}}
        return bool(api.create(REVIEWS, review)["status"]["allowed"])

    distinct = sorted({right for rights in wanted.values() for right in rights})
    with ThreadPoolExecutor(_AT_ONCE) as pool:
        allowed = dict(zip(distinct, pool.map(is_allowed, distinct), strict=True))
    lacking = {}
    for activity, rights in wanted.items():
        lacking[activity] = [right for right in rights if not allowed[right]]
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


def smallest_roles(namespaces: Iterable[str], activities: Collection[Work]) -> list[Object]:
    """A Role for each namespace, and a ClusterRole if an activity needs one."""
    rights = [right for activity in activities for right in needs_of(activity)]
    inside = rules_of(right for right in rights if not right.cluster_wide)
    beyond = rules_of(right for right in rights if right.cluster_wide)
    roles = [("Role", {"name": "sim", "namespace": namespace}, inside) for namespace in namespaces]
    roles += [("ClusterRole", {"name": "sim-drains"}, beyond)] if beyond else []
    return [
        {"apiVersion": f"{RBAC}/v1", "kind": kind, "metadata": metadata, "rules": rules}
        for kind, metadata, rules in roles
    ]
