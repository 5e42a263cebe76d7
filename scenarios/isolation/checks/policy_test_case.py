"""Defines a test case for network policy semantics: policies applied step by step to a few pods, with expected results.

The policy evaluator computes the expected table of each step. Some edges are also written by hand from the case's
source, which detects an error that evaluator and enforcement share.
"""

from __future__ import annotations

import ipaddress
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field, replace
from functools import cache
from pathlib import Path
from typing import Literal

from sim.manifests.read.policies import load_manifests
from sim.policies.nftables import Established
from sim.policies.objects import (
    IPBlock,
    Namespace,
    NetworkPolicy,
    Peer,
    Pod,
    PodPort,
    PolicyCluster,
    PolicyRule,
    Protocol,
)
from sim.stacks.probing.model import Edge, Listener

Extra = Literal["first packets", "flow", "loopback", "names"]
"""What a case tests besides new connections between all pods."""

_PORTS = (
    PodPort(80, Protocol.TCP, "serve-80-tcp"),
    PodPort(81, Protocol.TCP, "serve-81-tcp"),
    PodPort(80, Protocol.UDP, "serve-80-udp"),
    PodPort(81, Protocol.UDP, "serve-81-udp"),
)
_MANIFEST_RANGE = ipaddress.IPv4Network("192.0.2.0/24")
"""Manifests use addresses in this documentation range (RFC 5737); the test network's own range replaces it."""

TEST_PODS: tuple[Pod, ...] = tuple(
    Pod(name, namespace, {"pod": name, **({"tier": "web"} if (namespace, name) == ("y", "b") else {})}, (), _PORTS)
    for namespace in ("x", "y", "z")
    for name in ("a", "b", "c")
)
"""Three namespaces with three pods each, as in Kubernetes' own tests and cyclonus; each pod listens on 80 and 81."""

FLOW = Edge("y/b", "x/a", Protocol.TCP, 80)
FIRST = "x/a"
LOOPBACK = "127.0.0.1"


@dataclass(frozen=True, slots=True)
class PolicyStep:
    """The policies in force, and some edges written by hand, such as ``y/b x/a TCP 80``.

    ``manifests`` None: no policies. The labels are added to the pods' and namespaces' own.
    """

    manifests: Path | None = None
    pod_labels: Mapping[str, Mapping[str, str]] = field(default_factory=dict)
    namespace_labels: Mapping[str, Mapping[str, str]] = field(default_factory=dict)
    open: tuple[str, ...] = ()
    closed: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True)
class Case:
    """Steps that run one after the other on the same pods.

    ``refused``: manifests that an API server would reject, and the field that it would name. ``more_ports``: additional
    TCP ports to probe, without a listener. ``note`` tells the reader what was not tested.
    """

    steps: tuple[PolicyStep, ...]
    extras: frozenset[Extra] = frozenset()
    established: Established = Established.SURVIVES
    more_ports: tuple[int, ...] = ()
    refused: tuple[Path, str] | None = None
    note: str = ""


def step_cluster(base: PolicyCluster, step: PolicyStep) -> PolicyCluster:
    """The running pods, with their addresses, plus the step's labels and policies."""
    known = {pod.full_name: pod for pod in TEST_PODS}
    pods = tuple(_labelled(pod, known, step) for pod in base.pods)
    namespaces = tuple(
        Namespace.named(each.name, {"ns": each.name, **step.namespace_labels.get(each.name, {})})
        for each in base.namespaces
    )
    return PolicyCluster(namespaces, pods, _policies(base, step), base.node_addresses)


def _labelled(pod: Pod, known: Mapping[str, Pod], step: PolicyStep) -> Pod:
    if pod.full_name not in known:
        return pod
    return replace(pod, labels={**known[pod.full_name].labels, **step.pod_labels.get(pod.full_name, {})})


def _policies(base: PolicyCluster, step: PolicyStep) -> tuple[NetworkPolicy, ...]:
    if step.manifests is None:
        return ()
    network = ipaddress.IPv4Network(f"{base.node_addresses[0]}/24", strict=False)
    return tuple(_moved(policy, network) for policy in _policies_in(step.manifests))


@cache
def _policies_in(manifests: Path) -> tuple[NetworkPolicy, ...]:
    """Cached, because a step's file is needed to run it and again to judge it."""
    return load_manifests(manifests).cluster.policies


def _moved(policy: NetworkPolicy, network: ipaddress.IPv4Network) -> NetworkPolicy:
    return replace(policy, ingress=_moved_rules(policy.ingress, network), egress=_moved_rules(policy.egress, network))


def _moved_rules(rules: Iterable[PolicyRule], network: ipaddress.IPv4Network) -> tuple[PolicyRule, ...]:
    return tuple(replace(rule, peers=tuple(_moved_peer(peer, network) for peer in rule.peers)) for rule in rules)


def _moved_peer(peer: Peer, network: ipaddress.IPv4Network) -> Peer:
    if peer.ip_block is None:
        return peer
    block = peer.ip_block
    excluded = tuple(_moved_network(each, network) for each in block.excluded)
    return replace(peer, ip_block=IPBlock(_moved_network(block.cidr, network), excluded))


def _moved_network(cidr: str, network: ipaddress.IPv4Network) -> str:
    given = ipaddress.IPv4Network(cidr)
    if not given.subnet_of(_MANIFEST_RANGE):
        return cidr
    offset = int(given.network_address) - int(_MANIFEST_RANGE.network_address)
    return f"{network.network_address + offset}/{given.prefixlen}"


def case_edges(case: Case) -> tuple[Edge, ...]:
    """Every pod to each other pod, on 80 and 81 by TCP and UDP and on the case's additional ports."""
    places = [(port.protocol, port.port) for port in _PORTS]
    places += [(Protocol.TCP, port) for port in case.more_ports]
    return tuple(
        Edge(source.full_name, target.full_name, protocol, port)
        for source in TEST_PODS
        for target in TEST_PODS
        if source is not target
        for protocol, port in places
    )


def case_listeners() -> tuple[Listener, ...]:
    return tuple(Listener(pod.full_name, port.protocol, port.port) for pod in TEST_PODS for port in pod.ports)


def named_edge(text: str) -> Edge:
    """``y/b x/a TCP 80`` as an edge."""
    source, target, protocol, port = text.split()
    return Edge(source, target, Protocol(protocol), int(port))
