"""Changes the user's objects so that their pods reach the supplied servers under the names that they have."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence

from sim.cluster.probing import own_pods
from sim.cluster.resources import Object
from sim.manifests.discover.connections.dependencies import is_program
from sim.manifests.discover.containers import at
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Workload
from sim.manifests.discover.supplied import SUPPLIED_NAMESPACE
from sim.manifests.read.values import entries, texts
from sim.manifests.workloads import WORKLOADS
from sim.verify.supplied.described.model import DescribedServer
from sim.verify.supplied.editing import Edits
from sim.verify.supplied.outside import is_address, is_unusable
from sim.verify.supplied.server_objects import SuppliedServer


def route_to(
    servers: Sequence[SuppliedServer], described: Sequence[DescribedServer], inventory: Inventory, edits: Edits
) -> None:
    for workload in inventory.workloads:
        aliases = _aliases((server.address, server.outside.hosts) for server in servers)
        aliases += _aliases(_described_hosts_for(workload, described, inventory))
        if aliases and workload.id.kind in WORKLOADS and workload.spec:
            pod = edits.at(workload.id, *workload.path)
            pod["hostAliases"] = [*entries(pod.get("hostAliases")), *aliases]
    for server in (server for server in described if server.part):
        peers = _aliases(
            (each.address, list(dict.fromkeys((*each.compose_names, *each.hosts))))
            for each in described
            if each is not server
        )
        # Until it is Ready, its Service leads nowhere.
        itself = _aliases([("127.0.0.1", server.compose_names)])
        edits.at(server.id, "spec", "template", "spec")["hostAliases"] = [*itself, *peers]
    by_host = {host: server.name for server in servers for host in server.outside.hosts}
    by_host |= {host: server.name for server in described for host in server.hosts}
    for service in inventory.services:
        # The cluster's DNS follows an ExternalName by itself, and knows no hostAliases.
        if target := by_host.get(service.external_name.lower().removesuffix(".")):
            edits.at(service.id, "spec")["externalName"] = f"{target}.{SUPPLIED_NAMESPACE}.svc.cluster.local"
    edits.add(*_egress_policies(inventory))


def _described_hosts_for(
    workload: Workload, described: Sequence[DescribedServer], inventory: Inventory
) -> Iterator[tuple[str, Sequence[str]]]:
    """A database that names none of them gets none, so a further entry does not restart it.

    A Compose service may tell its clients to go on under its own name, as Kafka does. That must hide no Service.
    """
    for server in described:
        if server.hosts and (workload.id in server.clients or is_program(workload, inventory)):
            hiding = {*server.hosts, *(service.id.name for service in inventory.services)}
            yield server.address, [*server.hosts, *sorted(set(server.compose_names) - hiding)]


def _aliases(hosts_by_address: Iterable[tuple[str, Sequence[str]]]) -> list[Object]:
    """The API server takes no name with an underscore."""
    return [
        {"ip": address, "hostnames": names}
        for address, hosts in hosts_by_address
        if (names := [host for host in hosts if not is_address(host) and not is_unusable(host)])
    ]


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
