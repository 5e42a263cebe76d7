"""What each role may do in an environment (section 10)."""

from __future__ import annotations

from collections.abc import Sequence

from sim.cluster.builders import Object, kubernetes_object
from sim.topology.model import EnvironmentName, Topology

_RBAC = "rbac.authorization.k8s.io"
_BUILT_IN = {"read": "view", "full": "admin"}
"""The first may read all but Secrets and roles, the second may change all but quotas and the namespace."""
_READ = ("get", "list", "watch")
_VERBS = {"read": _READ, "full": (*_READ, "create", "update", "patch", "delete", "deletecollection")}
_CUSTOM_RESOURCES = {
    "cert-manager.io": ("certificates",),
    "external-secrets.io": ("externalsecrets",),
    "monitoring.coreos.com": ("alertmanagers", "probes", "prometheuses", "prometheusrules", "servicemonitors"),
    "rabbitmq.com": ("rabbitmqclusters",),
    "traefik.io": ("ingressroutes", "middlewares", "tlsoptions"),
}
"""Those in the tree. The built-in roles cover one only if its operator was installed with a role that extends them."""


def role_objects(topology: Topology, environment: EnvironmentName, namespaces: Sequence[str]) -> list[Object]:
    """Binds each role to the identity provider's group of that name, in the main namespace and in ``namespaces``."""
    access = topology.security.access_control
    roles = [role for role in (access.roles if access else ()) if environment in role.environments]
    prefix = topology.environments[environment].namespace
    custom = {role.access: f"{prefix}-custom-resources-{role.access}" for role in roles}
    objects = [_custom_resources(name, _VERBS[level]) for level, name in custom.items()]
    for namespace in (None, *namespaces):
        for role in roles:
            objects.append(_binding(role.name, namespace, role.name, _BUILT_IN[role.access]))
            objects.append(_binding(f"{role.name}-custom-resources", namespace, role.name, custom[role.access]))
    return objects


def _custom_resources(name: str, verbs: Sequence[str]) -> Object:
    rules = [
        {"apiGroups": [group], "resources": list(resources), "verbs": list(verbs)}
        for group, resources in _CUSTOM_RESOURCES.items()
    ]
    return kubernetes_object("ClusterRole", f"{_RBAC}/v1", name, rules=rules)


def _binding(name: str, namespace: str | None, group: str, cluster_role: str) -> Object:
    return kubernetes_object(
        "RoleBinding",
        f"{_RBAC}/v1",
        name,
        namespace=namespace,
        roleRef={"apiGroup": _RBAC, "kind": "ClusterRole", "name": cluster_role},
        subjects=[{"apiGroup": _RBAC, "kind": "Group", "name": group}],
    )
