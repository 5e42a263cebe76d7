"""Limits the Roles and RoleBindings of ``--deploy``. Pure.

Most network plugins let a pod reach its own node, and so perhaps the API server. With write permissions it could
create there what sim has refused to apply, or delete the NetworkPolicies.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator

from sim.cluster.resources import Object, namespace_of
from sim.support.plain import at, texts
from sim.verify.deployment.adaptations import mappings_in

_READ_VERBS = ("get", "list", "watch")
_WRITABLE_RESOURCES = frozenset({"leases", "events"})
_READ_ONLY_CLUSTER_ROLE = "view"


def binds_unknown_role(binding: Object) -> bool:
    """Whether a RoleBinding grants a ClusterRole whose rules sim has not limited."""
    is_cluster_role = at(binding, "roleRef", "kind") == "ClusterRole"
    return is_cluster_role and at(binding, "roleRef", "name") != _READ_ONLY_CLUSTER_ROLE


def drop_write_verbs(role: Object) -> Iterator[str]:
    """Leaves a Role only read access, except to Leases and Events. Yields each change."""
    rules = mappings_in(role.get("rules"))
    for rule in rules:
        verbs, resources = texts(rule.get("verbs")), texts(rule.get("resources"))
        write_verbs = [verb for verb in verbs if verb not in _READ_VERBS]
        if write_verbs and not _WRITABLE_RESOURCES.issuperset(resources):
            rule["verbs"] = [verb for verb in _READ_VERBS if verb in verbs or "*" in verbs]
            yield f"write access to {', '.join(resources)} dropped: a pod could create what sim does not apply"
    role["rules"] = [rule for rule in rules if rule.get("verbs")]


def drop_outside_subjects(binding: Object, namespaces: Collection[str]) -> Iterator[str]:
    """Leaves a RoleBinding only the ServiceAccounts of these namespaces. Yields each change."""
    inside = []
    for subject in mappings_in(binding.get("subjects")):
        namespace = str(subject.get("namespace") or namespace_of(binding))
        if subject.get("kind") == "ServiceAccount" and namespace in namespaces:
            inside.append(subject)
        else:
            yield f"subject {subject.get('kind')} {subject.get('name')} dropped: it is outside of sim's namespaces"
    binding["subjects"] = inside
