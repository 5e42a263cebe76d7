"""Whether network policies let one workload reach another, as far as manifests tell.

Pods have no addresses yet, and a namespace that is not declared may have any labels. What depends on either counts as
allowed, so that a connection is called blocked only if it is blocked in every cluster.
"""

from __future__ import annotations

import ipaddress
from collections import Counter, defaultdict
from collections.abc import Iterator, Mapping, Sequence
from functools import cache

from sim.manifests.discover.model import Workload
from sim.manifests.pods import Pods, names_single_pods, of_workloads, pod_labels
from sim.policies.objects import (
    EVERYTHING,
    NAMESPACE_NAME_LABEL,
    Direction,
    IPBlock,
    LabelSelector,
    Namespace,
    NetworkPolicy,
    Peer,
    Pod,
    PodPort,
    PolicyRule,
    Protocol,
)
from sim.support.object_id import ObjectId

_POD_NETWORKS = tuple(map(ipaddress.ip_network, ("10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16")))
_ByLabel = dict[tuple[str, str] | None, list[tuple[PolicyRule, Peer | None]]]


class Isolation:
    def __init__(
        self, policies: Mapping[ObjectId, NetworkPolicy], pods: Pods, declared: Mapping[str, Namespace]
    ) -> None:
        self.policies, self._declared = policies, declared
        self._selecting: dict[tuple[ObjectId, Direction], list[NetworkPolicy]] = defaultdict(list)
        self._isolated: set[tuple[ObjectId, Direction]] = set()
        self._peers: dict[tuple[ObjectId, Direction], _ByLabel] = {}
        self._pods: dict[ObjectId, Pod] = {}
        for known, policy in policies.items():
            for workload in pods.select(known.created_in, policy.pod_selector):
                for direction in policy.policy_types if workload.spec.get("hostNetwork") is not True else ():
                    self._selecting[workload.id, direction].append(policy)
                    if not names_single_pods(policy.pod_selector):
                        self._isolated.add((workload.id, direction))

    def isolating(self, workload: Workload, direction: Direction) -> Sequence[NetworkPolicy]:
        """Returns the policies that isolate it. Empty if any pod of the workload is open in that direction."""
        return self._selecting[workload.id, direction] if (workload.id, direction) in self._isolated else ()

    def blocked(self, source: Workload, target: Workload, port: int | None) -> Direction | None:
        """The side whose policies refuse the TCP connection. Without ``port``: a connection to any port at all."""
        if source is target or True in (source.spec.get("hostNetwork"), target.spec.get("hostNetwork")):
            return None
        for direction, own, other in ((Direction.EGRESS, source, target), (Direction.INGRESS, target, source)):
            if self.isolating(own, direction) and not any(
                _has_port(rule, self.pod(target), port) and (peer is None or self._may_be(peer, own.namespace, other))
                for rule, peer in self._peers_for(own, direction, other)
            ):
                return direction
        return None

    def _peers_for(
        self, own: Workload, direction: Direction, other: Workload
    ) -> Iterator[tuple[PolicyRule, Peer | None]]:
        """The peers that may be ``other``, looked up by one of their labels: a server may have thousands."""
        if (own.id, direction) not in self._peers:
            found = self._peers[own.id, direction] = defaultdict(list)
            peers = [(rule, peer) for rule in self.rules(own, direction, None, None) for peer in rule.peers or (None,)]
            wanted = [of_workloads((peer and peer.pod_selector) or EVERYTHING).match_labels for _, peer in peers]
            counts = Counter(label for labels in wanted for label in labels)
            for pod, labels in zip(peers, wanted, strict=True):
                found[min(labels, key=counts.__getitem__, default=None)].append(pod)
        for label in (None, *self.pod(other).labels.items()):
            yield from self._peers[own.id, direction].get(label, ())

    def may_leave(self, source: Workload, port: int | None) -> bool:
        """Whether it may connect to some address outside the cluster."""
        if not self.isolating(source, Direction.EGRESS):
            return True
        for rule in self.rules(source, Direction.EGRESS, None, port):
            if not rule.peers or any(peer.ip_block for peer in rule.peers):
                return True
        return False

    def may_admit(self, target: Workload, port: int, namespaces: Sequence[str]) -> bool:
        """Whether some pod of one of these namespaces may connect; without any, some pod at all."""

        def may_be_there(peer: Peer, namespace: str) -> bool:
            if peer.ip_block is not None:
                return _may_hold_pods(peer.ip_block)
            wanted = peer.namespace_selector
            return namespace == target.namespace if wanted is None else self._may_select(wanted, namespace)

        if not self.isolating(target, Direction.INGRESS):
            return True
        for rule in self.rules(target, Direction.INGRESS, target, port):
            if not rule.peers or not namespaces:
                return True
            if any(may_be_there(peer, namespace) for peer in rule.peers for namespace in namespaces):
                return True
        return False

    def may_send(self, namespace: str, labels: Mapping[str, str], port: int, target: Workload | None = None) -> bool:
        """Whether a pod that an operator makes may connect to that port anywhere. It has more than these labels."""
        own = [policy for known, policy in self.policies.items() if known.created_in == namespace]
        own = [policy for policy in own if Direction.EGRESS in policy.policy_types]
        unknown = [policy for policy in own if dict(policy.pod_selector.match_labels).keys() - labels.keys()]
        selecting = [policy for policy in own if policy.pod_selector.matches(labels)]
        rules = (rule for policy in (*selecting, *unknown) for rule in policy.rules(Direction.EGRESS))
        return not selecting or any(_has_port(rule, self.pod(target) if target else None, port) for rule in rules)

    def rules(
        self, own: Workload, direction: Direction, target: Workload | None, port: int | None
    ) -> Iterator[PolicyRule]:
        """The rules for ``own`` that allow this TCP port of ``target``."""
        pod = None if target is None else self.pod(target)
        for policy in self.isolating(own, direction):
            yield from (rule for rule in policy.rules(direction) if _has_port(rule, pod, port))

    def pod(self, workload: Workload) -> Pod:
        if workload.id not in self._pods:
            ports = (
                PodPort(number, Protocol.TCP, name)
                for container in workload.containers
                for number, name in container.ports.items()
            )
            self._pods[workload.id] = Pod(workload.name, workload.namespace, pod_labels(workload), ports=tuple(ports))
        return self._pods[workload.id]

    def _may_select(self, wanted: LabelSelector, namespace: str) -> bool:
        if namespace in self._declared:
            return wanted.matches(self._declared[namespace].labels)
        return by_name_only(wanted).matches({NAMESPACE_NAME_LABEL: namespace})

    def _may_be(self, peer: Peer, namespace: str, other: Workload) -> bool:
        if peer.ip_block is not None:
            return _may_hold_pods(peer.ip_block)
        if peer.pod_selector is not None and not of_workloads(peer.pod_selector).matches(self.pod(other).labels):
            return False
        if peer.namespace_selector is None:
            return other.namespace == namespace
        # Objects without a namespace go wherever they are applied.
        return not other.id.namespace or self._may_select(peer.namespace_selector, other.namespace)


def by_name_only(wanted: LabelSelector) -> LabelSelector:
    """What can be decided of a selector for a namespace of which only the name is known."""
    return LabelSelector(
        tuple(label for label in wanted.match_labels if label[0] == NAMESPACE_NAME_LABEL),
        tuple(expression for expression in wanted.match_expressions if expression.key == NAMESPACE_NAME_LABEL),
    )


def _has_port(rule: PolicyRule, target: Pod | None, port: int | None) -> bool:
    from sim.policies.matching import port_spans  # noqa: PLC0415 - only a NetworkPolicy needs it

    spans = (span for port in rule.ports if port.protocol is Protocol.TCP for span in port_spans(port, target))
    return port is None or not rule.ports or any(low <= port <= high for low, high in spans)


@cache
def _may_hold_pods(block: IPBlock) -> bool:
    try:
        network, *excluded = (ipaddress.ip_network(cidr, strict=False) for cidr in (block.cidr, *block.excluded))
    except ValueError:
        return True
    private = [network for network in _POD_NETWORKS if network not in excluded]
    return any(network.overlaps(private_range) for private_range in private) or (
        network.prefixlen > 0 and not network.is_global
    )
