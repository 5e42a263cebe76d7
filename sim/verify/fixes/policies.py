"""NetworkPolicies that admit to each server the callers that the manifests name. Only suggested: there may be more."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from sim.manifests.discover.dependencies import dependencies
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
    """For the servers that no policy selects; for all, if a finding is about who reaches them."""
    keys = tuple(dict.fromkeys(each.key for each in failures if each.rule.name in _RULES))
    needs, texts = dependencies(inventory), []
    for workload in {each.workload.id: each.workload for each in inventory.servers}.values():
        callers = [each for each in inventory.workloads if workload.id in needs[each.id] and each.labels]
        if callers and workload.labels and (keys or not _is_selected(workload, inventory)):
            texts.append(document(_policy(workload, callers, inventory), ""))
    if not texts:
        return None
    fix = Fix("Admit only known callers to servers", keys, (POLICIES_FILE,), FixState.ADVICE, why=_ADVICE)
    return fix, "# Suggested by sim verify --fix.\n# " + _ADVICE.replace(". ", ".\n# ") + "\n" + "---\n".join(texts)


def _is_selected(workload: Workload, inventory: Inventory) -> bool:
    own = (data for known, data in inventory.of("NetworkPolicy") if known.created_in == workload.namespace)
    return any(selector(value_at(each, ("spec", "podSelector"))).matches(workload.labels) for each in own)


def _policy(server: Workload, callers: Sequence[Workload], inventory: Inventory) -> dict[str, Any]:
    def pods(workload: Workload) -> dict[str, Any]:
        own = value_at(inventory.objects.get(workload.id), ("spec", "selector", "matchLabels"))
        found = {"podSelector": {"matchLabels": dict(own or workload.labels)}}
        if workload.namespace != server.namespace:
            found["namespaceSelector"] = {"matchLabels": {"kubernetes.io/metadata.name": workload.namespace}}
        return found

    served = (port for each in inventory.services if server in each.workloads for port in each.ports)
    numbers = {each.port for each in inventory.servers if each.workload.id == server.id}
    numbers |= {number for port in served if (number := port.target_in(server))}
    ingress: list[Any] = [{"from": list(map(pods, callers)), "ports": [{"port": each} for each in sorted(numbers)]}]
    ingress += [{"from": [pods(server)]}] * (server.replicas > 1)
    metadata = {"name": f"{server.name}-ingress"} | ({"namespace": server.id.namespace} if server.id.namespace else {})
    spec = {**pods(server), "policyTypes": ["Ingress"], "ingress": ingress}
    return {"apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy", "metadata": metadata, "spec": spec}
