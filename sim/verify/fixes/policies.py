"""NetworkPolicies that admit to each server the callers that the manifests name. Only suggested: there may be more."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Any

from sim.manifests.discover.connections.dependencies import dependencies
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Workload
from sim.manifests.read.values import selector
from sim.result import Result
from sim.verify.fixes.change import value_at
from sim.verify.fixes.yaml_editor import document
from sim.verify.report.fixes import POLICIES_FILE, Fix, FixState

_RULES = frozenset(
    {"server-open-to-cluster", "server-unreachable", "host-blocked", "documented-blocked", "deny-all-voided"}
)
_ADVICE = (
    "They admit only the callers that the manifests name. Add the others, such as monitoring, backups and operators,"
    " before you apply them. They do not block what another policy allows."
)


def suggested_policies(inventory: Inventory, failures: Sequence[Result]) -> tuple[Fix, str] | None:
    """The advice and the text of the policies' file, or None if there is nothing to suggest.

    A server gets a policy if none selects it yet. If a finding is about who reaches the servers, they all get one.
    """
    finding_keys = tuple(dict.fromkeys(failure.key for failure in failures if failure.rule.name in _RULES))
    documents = [
        document(_policy(server, callers, inventory), "")
        for server, callers in _servers_with_callers(inventory)
        if finding_keys or not _is_selected(server, inventory)
    ]
    if not documents:
        return None
    fix = Fix("Admit only known callers to servers", finding_keys, (POLICIES_FILE,), FixState.ADVICE, why=_ADVICE)
    header = "# Suggested by sim verify --fix.\n# " + _ADVICE.replace(". ", ".\n# ") + "\n"
    return fix, header + "---\n".join(documents)


def _servers_with_callers(inventory: Inventory) -> Iterator[tuple[Workload, list[Workload]]]:
    """Each server's workload with those that call it. A policy cannot select pods without labels."""
    needs = dependencies(inventory)
    servers = {server.workload.id: server.workload for server in inventory.servers}
    for server in servers.values():
        callers = [caller for caller in inventory.workloads if server.id in needs[caller.id] and caller.labels]
        if callers and server.labels:
            yield server, callers


def _is_selected(workload: Workload, inventory: Inventory) -> bool:
    """Whether any NetworkPolicy selects the workload's pods."""
    return any(
        selector(value_at(policy, ("spec", "podSelector"))).matches(workload.labels)
        for policy_id, policy in inventory.of("NetworkPolicy")
        if policy_id.created_in == workload.namespace
    )


def _policy(server: Workload, callers: Sequence[Workload], inventory: Inventory) -> dict[str, Any]:
    """A NetworkPolicy that admits the callers to the server's ports, and the server's replicas to one another."""
    own_pods = _peer(server, server.namespace, inventory)
    peers = [_peer(caller, server.namespace, inventory) for caller in callers]
    ports = [{"port": port} for port in _ports(server, inventory)]
    ingress: list[dict[str, Any]] = [{"from": peers, "ports": ports}]
    if server.replicas > 1:
        ingress.append({"from": [own_pods]})
    metadata = {"name": f"{server.name}-ingress"}
    if server.id.namespace:
        metadata["namespace"] = server.id.namespace
    spec = {**own_pods, "policyTypes": ["Ingress"], "ingress": ingress}
    return {"apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy", "metadata": metadata, "spec": spec}


def _peer(workload: Workload, policy_namespace: str, inventory: Inventory) -> dict[str, Any]:
    """The selectors for a workload's pods."""
    match_labels = value_at(inventory.objects.get(workload.id), ("spec", "selector", "matchLabels"))
    peer = {"podSelector": {"matchLabels": dict(match_labels or workload.labels)}}
    if workload.namespace != policy_namespace:
        peer["namespaceSelector"] = {"matchLabels": {"kubernetes.io/metadata.name": workload.namespace}}
    return peer


def _ports(workload: Workload, inventory: Inventory) -> list[int]:
    """The ports of the workload's servers, and those that its Services target."""
    numbers = {server.port for server in inventory.servers if server.workload.id == workload.id}
    for service in inventory.services:
        if workload in service.workloads:
            numbers |= {number for port in service.ports if (number := port.target_in(workload))}
    return sorted(numbers)
