"""The permissions that sim needs in a cluster of the user's before it creates anything there. It only reads."""

from __future__ import annotations

from sim.cluster.api import KubernetesApi
from sim.cluster.capabilities import Activity
from sim.cluster.permissions import RBAC, Disruption, Permission, permissions
from sim.cluster.resources import Object
from sim.cluster.shared.consent import lacking, lacking_permissions
from sim.cluster.shared.roles import NEEDS, rules_of
from sim.errors import BadInput

_CORE = "pods services configmaps secrets serviceaccounts persistentvolumeclaims limitranges resourcequotas"
_PERMISSIONS: tuple[Permission, ...] = (
    *(
        permission
        for activity in Activity
        if activity not in {Activity.COMMANDS, Activity.SETTINGS}
        for permission in NEEDS[activity]
    ),
    *permissions("", "namespaces", "get list create delete", cluster_wide=True),
    *permissions("", "nodes", "list", cluster_wide=True),
    *permissions("storage.k8s.io", "storageclasses", "list", cluster_wide=True),
    *permissions("", _CORE, "get create patch"),
    *permissions("", "pods", "delete deletecollection"),
    *permissions("", "pods/exec", "get create"),
    *permissions("", "pods/eviction", "create"),
    *permissions("apps", "deployments statefulsets daemonsets", "create patch"),
    *permissions("batch", "jobs", "create delete"),
    *permissions("policy", "poddisruptionbudgets", "create list"),
    *permissions(RBAC, "roles rolebindings", "create"),
)
_OPTIONAL_PERMISSIONS = (
    *permissions("", "persistentvolumes", "list", cluster_wide=True),
    *permissions("rabbitmq.com", "rabbitmqclusters", "create"),
)
"""The permissions that only manifests with PVCs or a RabbitmqCluster need."""


def cluster_role() -> Object:
    """The namespaces do not exist yet, so no Role could give these."""
    metadata = {"name": "sim-deploy"}
    rules = rules_of((*_PERMISSIONS, *_OPTIONAL_PERMISSIONS))
    return {"apiVersion": f"{RBAC}/v1", "kind": "ClusterRole", "metadata": metadata, "rules": rules}


def require_permissions(api: KubernetesApi) -> None:
    """Checks that the account may deploy. Raises BadInput."""
    for missing in lacking_permissions(api, "", [Disruption("deploy", _PERMISSIONS)]).values():
        raise BadInput(
            f"sim may not deploy in the context {api.context.name}: {lacking(missing)}.",
            next_step="sim verify PATH --deploy --print-role prints the permissions that it needs",
        )
