"""Each environment's Argo CD Application (section 11)."""

from __future__ import annotations

from sim.cluster.builders import INSTANCE, Object, kubernetes_object
from sim.topology.model import EnvironmentName, Topology

_ARGOCD = "argocd"


def applications(topology: Topology, repository: str, folders: dict[EnvironmentName, str]) -> list[Object]:
    namespace = next((namespace.name for namespace in topology.namespaces if namespace.role == "gitops"), _ARGOCD)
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
