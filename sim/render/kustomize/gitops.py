"""An environment's role bindings (section 10) and its Argo CD Application (section 11)."""

from __future__ import annotations

from sim.render.kustomize.objects import INSTANCE, Object, kubernetes_object
from sim.topology.model import EnvironmentName, Topology

_CLUSTER_ROLES = {"read": "view", "full": "admin"}
"""Built-in roles: the first may read all but Secrets, the second may change all but quotas and the namespace."""
_RBAC = "rbac.authorization.k8s.io"
_ARGOCD = "argocd"


def role_bindings(topology: Topology, environment: EnvironmentName) -> list[Object]:
    """Roles are bound to groups of the cluster's identity provider."""
    access = topology.security.access_control
    return [
        kubernetes_object(
            "RoleBinding",
            f"{_RBAC}/v1",
            role.name,
            roleRef={"apiGroup": _RBAC, "kind": "ClusterRole", "name": _CLUSTER_ROLES[role.access]},
            subjects=[{"apiGroup": _RBAC, "kind": "Group", "name": role.name}],
        )
        for role in (access.roles if access else ())
        if environment in role.environments
    ]


def applications(topology: Topology, repository: str, folders: dict[EnvironmentName, str]) -> list[Object]:
    namespace = next((each.name for each in topology.namespaces if each.role == "gitops"), _ARGOCD)
    found = []
    for sync in topology.gitops:
        environment, name = topology.environments[sync.environment], f"{topology.name}-{sync.environment}"
        policy: Object = {"syncOptions": ["CreateNamespace=true"]}
        if sync.automated:
            policy["automated"] = {"prune": sync.prune, "selfHeal": sync.self_heal}
        spec: Object = {
            "project": "default",
            "source": {"repoURL": repository, "targetRevision": "main", "path": folders[sync.environment]},
            "destination": {"server": "https://kubernetes.default.svc", "namespace": environment.namespace},
            "syncPolicy": policy,
        }
        if environment.autoscaling:
            # The autoscaler owns the replica count; self-healing would keep resetting it to the value in Git.
            policy["syncOptions"].append("RespectIgnoreDifferences=true")
            spec["ignoreDifferences"] = [{"group": "apps", "kind": "Deployment", "jsonPointers": ["/spec/replicas"]}]
        found.append(
            kubernetes_object(
                "Application",
                "argoproj.io/v1alpha1",
                name.lower().replace("_", "-"),
                namespace=namespace,
                labels={INSTANCE: name},
                spec=spec,
            )
        )
    return found
