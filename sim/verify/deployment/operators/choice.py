"""Which operator handles a custom resource: one that the manifests bring, or one of sim's. Pure."""

from __future__ import annotations

from collections.abc import Collection, Iterator
from itertools import product

from sim.cluster.operators.real import cert_manager, prometheus_operator
from sim.cluster.operators.real.operator import RealOperator
from sim.cluster.operators.real.table import REAL_OPERATORS
from sim.manifests.discover.containers import at
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Workload
from sim.manifests.discover.permissions import rules_for
from sim.manifests.pods import may_lead_to_pods
from sim.manifests.read.values import texts
from sim.support.marked_yaml import Plain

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


def side_operators(inventory: Inventory, asked_for: Collection[str]) -> set[str]:
    """Returns the names of those to install that no workload needs, and that are therefore not worth a compilation."""
    names = {operator.name for operator in operators_to_install(inventory)}
    return {name for name in names & _IS_NEEDED.keys() if name not in asked_for and not _IS_NEEDED[name](inventory)}


def _uses_a_certificate(inventory: Inventory) -> bool:
    """Whether a pod, or a resource that leads to pods, names a Certificate's Secret. An Ingress does not count."""
    secrets = {str(at(body, "spec", "secretName")) for _, body in inventory.of("Certificate")}
    specs: list[Plain] = [dict(workload.spec) for workload in inventory.workloads]
    specs += (body.get("spec") for resource, body in inventory.objects.items() if may_lead_to_pods(resource))
    return any(name in secrets for name in _names_in(specs))


def _names_in(value: Plain) -> Iterator[str]:
    if isinstance(value, str):
        yield value
    elif isinstance(value, dict | list):
        for item in value.values() if isinstance(value, dict) else value:
            yield from _names_in(item)


def _calls_a_monitoring_server(inventory: Inventory) -> bool:
    """Whether a workload has a host for which only the operator would create a Service or pods."""
    if not any(inventory.of("Prometheus", "Alertmanager")):
        return False
    unserved = (host.host for host in inventory.hosts if host.in_cluster and not host.targets)
    return any("prometheus" in host or "alertmanager" in host for host in unserved)


_IS_NEEDED = {
    cert_manager.OPERATOR.name: _uses_a_certificate,
    prometheus_operator.OPERATOR.name: _calls_a_monitoring_server,
}
"""Any other operator runs a server that is drilled, or needs no compiler."""


def may_create_workloads(inventory: Inventory) -> bool:
    """Whether an operator would run that may create pods for one of the resources."""
    groups = {*own_operators(inventory), *(group for each in operators_to_install(inventory) for group in each.groups)}
    return any(resource.group in groups and may_lead_to_pods(resource) for resource in inventory.objects)


def _permissions(inventory: Inventory, workload: Workload) -> Iterator[tuple[str, str]]:
    """The API groups and verbs that its ServiceAccount is granted."""
    for rule in rules_for(inventory, workload):
        yield from product(texts(at(rule, "apiGroups")), texts(at(rule, "verbs")))
