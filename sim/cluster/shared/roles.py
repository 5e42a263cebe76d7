"""The permissions that each activity needs, whether the account has them, and the smallest Role that gives them."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor

from sim.cluster.api import REVIEWS, KubernetesApi
from sim.cluster.capabilities import Activity
from sim.cluster.drilled import Work
from sim.cluster.permissions import IN_PODS, RBAC, Disruption, Permission, permissions
from sim.cluster.resources import Object

_AT_ONCE = 8


_CONTROLLERS = "deployments statefulsets daemonsets"
LEASE = permissions("coordination.k8s.io", "leases", "get patch delete")
NEEDS: Mapping[Activity, Sequence[Permission]] = {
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


def needs_of(work: Work) -> Sequence[Permission]:
    return work.needs if isinstance(work, Disruption) else NEEDS[work]


def missing_permissions(api: KubernetesApi, namespace: str, activities: Iterable[Work]) -> dict[Work, list[Permission]]:
    """Returns only the activities that lack some. Asking changes nothing in the cluster."""
    wanted = {activity: needs_of(activity) for activity in activities}

    def is_allowed(permission: Permission) -> bool:
        resource, _, subresource = permission.resource.partition("/")
        asked = {"group": permission.group, "resource": resource, "subresource": subresource, "verb": permission.verb}
        asked |= {} if permission.cluster_wide else {"namespace": namespace}
        review = {"metadata": {}, "spec": {"resourceAttributes": asked}}
        return bool(api.create(REVIEWS, review)["status"]["allowed"])

    distinct = sorted({permission for needs in wanted.values() for permission in needs})
    with ThreadPoolExecutor(_AT_ONCE) as pool:
        allowed = dict(zip(distinct, pool.map(is_allowed, distinct), strict=True))
    lacking = {}
    for activity, needs in wanted.items():
        lacking[activity] = [permission for permission in needs if not allowed[permission]]
    return {activity: needs for activity, needs in lacking.items() if needs}


def rules_of(needs: Iterable[Permission]) -> list[Object]:
    """Resources of a group that need the same verbs share a rule."""
    verbs: dict[tuple[str, str], set[str]] = {}
    for permission in needs:
        verbs.setdefault((permission.group, permission.resource), set()).add(permission.verb)
    resources: dict[tuple[str, tuple[str, ...]], list[str]] = {}
    for (group, resource), needed_verbs in sorted(verbs.items()):
        resources.setdefault((group, tuple(sorted(needed_verbs))), []).append(resource)
    return [
        {"apiGroups": [group], "resources": names, "verbs": list(shared_verbs)}
        for (group, shared_verbs), names in resources.items()
    ]


def smallest_roles(namespaces: Iterable[str], activities: Collection[Work]) -> list[Object]:
    """A Role for each namespace, and a ClusterRole if an activity needs one."""
    needs = [permission for activity in activities for permission in needs_of(activity)]
    inside = rules_of(permission for permission in needs if not permission.cluster_wide)
    beyond = rules_of(permission for permission in needs if permission.cluster_wide)
    roles = [("Role", {"name": "sim", "namespace": namespace}, inside) for namespace in namespaces]
    roles += [("ClusterRole", {"name": "sim-drains"}, beyond)] if beyond else []
    return [
        {"apiVersion": f"{RBAC}/v1", "kind": kind, "metadata": metadata, "rules": rules}
        for kind, metadata, rules in roles
    ]
