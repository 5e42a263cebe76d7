"""The plan as input for network policies: namespaces, pods with labels and addresses, the node, the cluster's DNS."""

from __future__ import annotations

import ipaddress
from collections.abc import Iterable, Sequence
from dataclasses import replace

from sim.policies.objects import Namespace, NetworkPolicy, Pod, PodPort, PolicyCluster, Protocol
from sim.topology.plan.model import Plan, ServerSpec

DNS_NAMESPACE = "kube-system"
DNS_LABELS = {"k8s-app": "kube-dns"}

ENGINE_DNS = "127.0.0.11"
"""The container engine's DNS server, at this address inside every pod. It stands for the cluster's DNS."""
DNS_POD = Pod(
    "coredns",
    DNS_NAMESPACE,
    DNS_LABELS,
    (ENGINE_DNS,),
    (PodPort(53, Protocol.UDP, "dns"), PodPort(53, Protocol.TCP, "dns-tcp")),
)


def cluster_of(plan: Plan, policies: Iterable[NetworkPolicy] | None = None) -> PolicyCluster:
    """All pods of the plan, under the plan's policies or the given ones, which are always enforced."""
    found = cluster_on(plan.subnet, map(pod_of, plan.pods), plan.policies if policies is None else policies)
    nodes = (*found.node_addresses, *filter(None, [plan.source_address]))
    return replace(found, node_addresses=nodes, audited=plan.audit_policies and policies is None)


def cluster_on(subnet: str, pods: Iterable[Pod], policies: Iterable[NetworkPolicy]) -> PolicyCluster:
    """Pods on one engine network, whose bridge acts as the node. Namespaces are those of the pods and the policies."""
    everyone, rules = (DNS_POD, *pods), tuple(policies)
    named = dict.fromkeys((*(pod.namespace for pod in everyone), *(policy.namespace for policy in rules)))
    return PolicyCluster(tuple(Namespace.named(name) for name in named), everyone, rules, (node_address(subnet),))


def with_pods(cluster: PolicyCluster, pods: Sequence[Pod]) -> PolicyCluster:
    """``cluster`` with additional pods and their namespaces."""
    known = {namespace.name for namespace in cluster.namespaces}
    new = [Namespace.named(name) for name in dict.fromkeys(pod.namespace for pod in pods) if name not in known]
    return replace(cluster, namespaces=(*cluster.namespaces, *new), pods=(*cluster.pods, *pods))


def node_address(subnet: str) -> str:
    """The bridge's address, which acts as the node: traffic from host clients and kubelet probes comes from it."""
    return str(ipaddress.ip_network(subnet)[1])


def pod_of(server: ServerSpec) -> Pod:
    ports = tuple(PodPort(port.number, Protocol.TCP, port.name) for port in server.ports)
    return Pod(server.name, server.namespace, server.labels, (server.address,), ports)
