"""Which operator handles a custom resource: one that the manifests bring, or one of sim's. Pure."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import product

from sim.backends.kubernetes.operators.real.operator import RealOperator
from sim.backends.kubernetes.operators.real.table import REAL_OPERATORS
from sim.manifests.discover.containers import at
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Workload
from sim.manifests.pods import may_lead_to_pods
from sim.manifests.read.values import entries, texts
from sim.topology.marked_yaml import Plain

_NOT_FOR_VERIFY = frozenset({"external-secrets", "gatekeeper"})
"""The first would ask a store outside the cluster for values that sim supplies. The second would judge sim's pods."""
_WRITING = frozenset({"update", "patch", "*"})


def own_operators(inventory: Inventory) -> dict[str, list[Workload]]:
    """By API group that the manifests both define and use: their workloads that may update its resources."""
    defined = {str(at(body, "spec", "group")) for _, body in inventory.of("CustomResourceDefinition")}
    groups = defined & {object_id.group for object_id in inventory.objects}
    lasting = [workload for workload in inventory.workloads if workload.replicas and not workload.runs_to_completion]
    granted = {workload.id: set(_permissions(inventory, workload)) for workload in lasting if groups}

    def operators_of(group: str) -> list[Workload]:
        """One that may only read them, or that may do anything, must also have the name of an operator."""
        writers = [each for each in lasting if any((group, verb) in granted[each.id] for verb in _WRITING)]
        names = ("operator", "controller", group.partition(".")[0])
        named = (each for each in lasting if any(name in each.name for name in names))
        return writers or [each for each in named if any(allowed in {group, "*"} for allowed, _ in granted[each.id])]

    return {group: operators for group in sorted(groups) if (operators := operators_of(group))}


def operators_to_install(inventory: Inventory) -> list[RealOperator]:
    """Those of sim's for which the manifests have a custom resource, and no operator."""
    used, own = {object_id.group for object_id in inventory.objects}, own_operators(inventory).keys()
    return [
        operator
        for operator in REAL_OPERATORS.values()
        if operator.name not in _NOT_FOR_VERIFY
        and used.intersection(operator.groups)
        and own.isdisjoint(operator.groups)
    ]


def may_create_workloads(inventory: Inventory) -> bool:
    """Whether an operator would run that may create pods for one of the resources."""
    groups = {*own_operators(inventory), *(group for each in operators_to_install(inventory) for group in each.groups)}
    return any(resource.group in groups and may_lead_to_pods(resource) for resource in inventory.objects)


def _permissions(inventory: Inventory, workload: Workload) -> Iterator[tuple[str, str]]:
    """The API groups and verbs that its ServiceAccount is granted."""
    account = ("ServiceAccount", workload.namespace, workload.spec.get("serviceAccountName") or "default")
    for binding, body in inventory.of("RoleBinding", "ClusterRoleBinding"):
        subjects = [
            (at(subject, "kind"), at(subject, "namespace") or binding.created_in, at(subject, "name"))
            for subject in entries(body.get("subjects"))
        ]
        if account in subjects:
            yield from _permissions_of_role(inventory, body.get("roleRef"))


def _permissions_of_role(inventory: Inventory, reference: Plain) -> Iterator[tuple[str, str]]:
    if at(reference, "name") == "cluster-admin":
        yield "*", "*"
    for role, body in inventory.of(str(at(reference, "kind"))):
        for rule in entries(body.get("rules")) if role.name == at(reference, "name") else ():
            yield from product(texts(at(rule, "apiGroups")), texts(at(rule, "verbs")))
