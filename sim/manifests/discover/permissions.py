"""What the roles in the manifests allow a workload's ServiceAccount."""

from __future__ import annotations

from collections.abc import Iterator

from sim.manifests.discover.containers import at
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Workload
from sim.manifests.read.values import entries, texts
from sim.support.marked_yaml import Plain

_EVERYTHING: Plain = {"apiGroups": ["*"], "resources": ["*"], "verbs": ["*"]}
_LEAD_TO_PODS = frozenset({"pods", "jobs", "deployments", "statefulsets", "*"})


def has_role(inventory: Inventory, workload: Workload, namespace: str = "") -> bool:
    """Whether its ServiceAccount is bound to a role in that namespace, or else in any."""
    return bool(_bound_roles(inventory, workload, namespace))


def rules_for(inventory: Inventory, workload: Workload, namespace: str = "") -> Iterator[Plain]:
    """Yields the rules of those roles, as far as the manifests have them."""
    for reference in _bound_roles(inventory, workload, namespace):
        if at(reference, "name") == "cluster-admin":
            yield _EVERYTHING
        for role, body in inventory.of(str(at(reference, "kind"))):
            if role.name == at(reference, "name"):
                yield from entries(body.get("rules"))


def may_create_pods(inventory: Inventory, workload: Workload, namespace: str) -> bool:
    if any(at(role, "name") in ("admin", "edit") for role in _bound_roles(inventory, workload, namespace)):
        return True
    creating = (
        rule for rule in rules_for(inventory, workload, namespace) if {"create", "*"} & {*texts(at(rule, "verbs"))}
    )
    return any(_LEAD_TO_PODS.intersection(texts(at(rule, "resources"))) for rule in creating)


def _bound_roles(inventory: Inventory, workload: Workload, namespace: str) -> list[Plain]:
    account = "ServiceAccount", workload.namespace, workload.spec.get("serviceAccountName") or "default"
    references = []
    for binding, body in inventory.of("RoleBinding", "ClusterRoleBinding"):
        if namespace and binding.kind == "RoleBinding" and binding.created_in != namespace:
            continue
        subjects = entries(body.get("subjects"))
        if account in (
            (at(subject, "kind"), at(subject, "namespace") or binding.created_in, at(subject, "name"))
            for subject in subjects
        ):
            references.append(body.get("roleRef"))
    return references
