"""Changes the user's objects so that their pods reach the supplied servers under the names that they have."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from sim.cluster.probing import own_pods
from sim.cluster.resources import Object
from sim.manifests.discover.containers import at
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.supplied import SUPPLIED_NAMESPACE
from sim.manifests.read.values import entries, texts
from sim.manifests.workloads import WORKLOADS
from sim.verify.supplied.editing import Edits
from sim.verify.supplied.outside import is_address
from sim.verify.supplied.server_objects import SuppliedServer


def route_to(servers: Sequence[SuppliedServer], inventory: Inventory, edits: Edits) -> None:
    aliases = [
        {"ip": server.address, "hostnames": names}
        for server in servers
        if (names := [host for host in server.outside.hosts if not is_address(host)])
    ]
    for workload in inventory.workloads:
        if aliases and workload.id.kind in WORKLOADS and workload.spec:
            pod = edits.at(workload.id, *workload.path)
            pod["hostAliases"] = [*entries(pod.get("hostAliases")), *aliases]
    by_host = {host: server for server in servers for host in server.outside.hosts}
    for service in inventory.services:
        # The cluster's DNS follows an ExternalName by itself, and knows no hostAliases.
        if server := by_host.get(service.external_name.lower().removesuffix(".")):
            edits.at(service.id, "spec")["externalName"] = f"{server.name}.{SUPPLIED_NAMESPACE}.svc.cluster.local"
    edits.add(*_egress_policies(inventory))


def _egress_policies(inventory: Inventory) -> Iterator[Object]:
    """One for each policy that isolates pods for egress. Its ipBlocks are meant for addresses that are not here."""
    to_supplied = {"namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": SUPPLIED_NAMESPACE}}}
    for object_id, policy in inventory.of("NetworkPolicy"):
        types = texts(at(policy, "spec", "policyTypes"))
        isolates = "Egress" in types if types else bool(at(policy, "spec", "egress"))
        if isolates and object_id.group == "networking.k8s.io":
            yield {
                "apiVersion": "networking.k8s.io/v1",
                "kind": "NetworkPolicy",
                "metadata": own_pods.named("supplied", object_id.created_in, f"sim-supplied-{object_id.name}"),
                "spec": {
                    "podSelector": at(policy, "spec", "podSelector") or {},
                    "policyTypes": ["Egress"],
                    "egress": [{"to": [to_supplied]}],
                },
            }
