"""Finds pods that cannot reach a DNS server because of their policies: a common mistake in a first egress policy.

The DNS server is rarely in the same manifests. So a rule is accepted if it allows the cluster DNS with its Kubernetes
labels, a pod here that serves port 53, or, if it names port 53 itself, another namespace or any IP block.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import replace

from sim.policies.matching import Resolved, ResolvedPeer, ResolvedRule, parsed_address, resolve
from sim.policies.objects import EVERYTHING, Direction, Namespace, Pod, PodPort, PolicyCluster, PortRule, Protocol
from sim.policies.places import listed

PORT = 53
_NAMESPACE = "kube-system"
_LABELS = {"k8s-app": "kube-dns"}
_SERVICE_ADDRESS = parsed_address("10.96.0.10")  # the default address in kubeadm clusters
_LISTED_PODS = 12


def notes_on_names(cluster: PolicyCluster) -> Iterator[str]:
    """One note on pods that can reach no DNS server, and one on pods that can reach it only over TCP."""
    resolved = resolve(cluster)
    silent: list[str] = []
    by_tcp: list[str] = []
    for index, pod in enumerate(cluster.pods):
        side = resolved.sides.get((index, Direction.EGRESS))
        if side is None or _serves_names(pod) or _may_ask(resolved, side.rules, Protocol.UDP):
            continue
        (by_tcp if _may_ask(resolved, side.rules, Protocol.TCP) else silent).append(pod.full_name)
    if silent:
        yield f"{_shown(silent)} cannot reach a DNS server (port {PORT}): names do not resolve there"
    if by_tcp:
        yield f"{_shown(by_tcp)} can reach a DNS server only over TCP, but lookups use UDP {PORT}"


def dns_protocol(cluster: PolicyCluster) -> Protocol | None:
    """How a pod under all policies of ``cluster`` may ask a DNS server: over UDP, over TCP alone, or not at all."""
    asking = Pod("", cluster.policies[0].namespace)
    policies = tuple(replace(policy, pod_selector=EVERYTHING) for policy in cluster.policies)
    resolved = resolve(replace(cluster, pods=(asking, *cluster.pods), policies=policies))
    rules = resolved.sides[0, Direction.EGRESS].rules
    return next((each for each in (Protocol.UDP, Protocol.TCP) if _may_ask(resolved, rules, each)), None)


def _shown(pods: list[str]) -> str:
    more = len(pods) - _LISTED_PODS
    return f"{listed(pods[:_LISTED_PODS])} and {more} more pods" if more > 0 else listed(pods)


def _serves_names(pod: Pod) -> bool:
    return PodPort(PORT, Protocol.UDP) in (PodPort(port.port, port.protocol) for port in pod.ports)


def _may_ask(resolved: Resolved, rules: Iterable[ResolvedRule], protocol: Protocol) -> bool:
    return any(_reaches_a_server(resolved, rule, protocol) for rule in rules)


def _reaches_a_server(resolved: Resolved, rule: ResolvedRule, protocol: Protocol) -> bool:
    named = any(_names_it(port, protocol) for port in rule.ports)
    if rule.ports and not named and PortRule(protocol) not in rule.ports:
        return False
    return not rule.peers or any(_may_serve(resolved, rule, peer, named=named) for peer in rule.peers)


def _names_it(port: PortRule, protocol: Protocol) -> bool:
    if port.protocol is not protocol or port.port is None:
        return False
    if isinstance(port.port, str):
        return "dns" in port.port or "domain" in port.port
    return port.port <= PORT <= (port.end_port or port.port)


def _may_serve(resolved: Resolved, rule: ResolvedRule, peer: ResolvedPeer, *, named: bool) -> bool:
    if peer.block is not None:
        return named or _SERVICE_ADDRESS in peer.block
    if any(_serves_names(resolved.cluster.pods[index]) for index in peer.pods):
        return True
    namespaces, pods = peer.peer.namespace_selector, peer.peer.pod_selector
    if pods is not None and not pods.matches(_LABELS) and not (named and namespaces is not None):
        return False
    if namespaces is None:
        return rule.ref.policy.startswith(f"{_NAMESPACE}/")
    return named or namespaces.matches(_dns_namespace(resolved.cluster).labels)


def _dns_namespace(cluster: PolicyCluster) -> Namespace:
    return next((each for each in cluster.namespaces if each.name == _NAMESPACE), Namespace.named(_NAMESPACE))
