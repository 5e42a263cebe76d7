"""Finds network policies that do not have their intended effect."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterator, Sequence
from itertools import chain, islice, product

from sim.facts import Facts
from sim.manifests.audit.audited import Audited
from sim.manifests.audit.isolation import by_name_only
from sim.manifests.audit.model import AuditRule, Remark, Severity
from sim.manifests.discover.model import Workload
from sim.manifests.pods import label_values
from sim.manifests.read.manifest_set import FieldPath
from sim.policies import objects as network
from sim.policies.label_index import LabelIndex
from sim.policies.objects import EVERYTHING, NAMESPACE_NAME_LABEL, Direction, LabelSelector, Peer, Protocol
from sim.support.object_id import ObjectId

_PEERS = {Direction.INGRESS: "from", Direction.EGRESS: "to"}
_ANY_ADDRESS = frozenset({network.IPBlock("0.0.0.0/0"), network.IPBlock("::/0")})
_ADD_ON = re.compile(r"ingress|traefik|nginx|istio|linkerd|monitoring|prometheus|logging|cert-manager|kube-system")
_MOST_PAIRS = 64  # a rule for more pairs of workloads is a general permission, not one connection


def _rules(
    audited: Audited,
) -> Iterator[tuple[ObjectId, network.NetworkPolicy, Direction, FieldPath, network.PolicyRule]]:
    for known, policy in audited.isolation.policies.items():
        for direction in Direction:
            for index, rule in enumerate(policy.rules(direction)):
                yield known, policy, direction, ("spec", str(direction), index), rule


def _idle(audited: Audited) -> Iterator[Remark]:
    for known, policy in audited.isolation.policies.items():
        wanted = known.created_in, policy.pod_selector
        if not audited.pods.select(*wanted) and not audited.pods.made_elsewhere(*wanted):
            facts = Facts.about(policy.pod_selector)
            message = f"no pod in {known.created_in} matches {policy.pod_selector}"
            remark = Remark(known, message, ("spec", "podSelector"), facts=facts)
            yield audited.unless_operated(remark, known.created_in, *label_values(policy.pod_selector))


def _ignored_rules(audited: Audited) -> Iterator[Remark]:
    for known, policy in audited.isolation.policies.items():
        for direction, rules in ((Direction.INGRESS, policy.ingress), (Direction.EGRESS, policy.egress)):
            if rules and direction not in policy.policy_types:
                message = f"its {direction} rules are ignored because policyTypes lacks {direction.title()}"
                yield Remark(known, message, ("spec", "policyTypes"), facts=Facts.about(direction))


def _renamed_namespace(audited: Audited) -> Iterator[Remark]:
    """Kustomize renames a namespace everywhere except in the selectors of policies."""
    renamed = audited.found.written_namespaces - {*(known.namespace for known in audited.objects), *audited.namespaces}
    for known, _, direction, path, rule in _rules(audited):
        for index, peer in enumerate(rule.peers):
            for name in sorted(renamed.intersection(_names_in(peer.namespace_selector))):
                message = f"names namespace {name}, which has another name once it is built"
                facts = Facts.about(name)
                yield Remark(
                    known,
                    message,
                    (*path, _PEERS[direction], index, "namespaceSelector", "matchLabels", NAMESPACE_NAME_LABEL),
                    facts=facts,
                )


def _names_in(selector: LabelSelector | None) -> Iterator[str]:
    if selector is not None:
        yield from (value for key, value in selector.match_labels if key == NAMESPACE_NAME_LABEL)
        yield from (
            value
            for expression in selector.match_expressions
            if expression.key == NAMESPACE_NAME_LABEL
            for value in expression.values
        )


class _Peers:
    """The namespaces and workloads that peers select."""

    def __init__(self, audited: Audited) -> None:
        self._audited = audited
        self._populated = {workload.namespace for workload in audited.pods.workloads}
        self._declared = LabelIndex(("", namespace.labels, name) for name, namespace in audited.namespaces.items())
        undeclared = sorted(self._populated.difference(audited.namespaces))
        self._undeclared = LabelIndex(("", {NAMESPACE_NAME_LABEL: name}, name) for name in undeclared)
        self._workloads: dict[tuple[str, Peer], Sequence[Workload]] = {}

    def namespaces(self, own: str, peer: Peer) -> tuple[Sequence[str], Sequence[str]]:
        """Returns the namespaces that it selects, and those that it may select, for their labels are not known."""
        if peer.namespace_selector is None:
            return [own], ()
        by_name = by_name_only(peer.namespace_selector)
        declared = self._declared.select("", peer.namespace_selector)
        others = self._undeclared.select("", by_name)
        return ([*declared, *others], ()) if by_name == peer.namespace_selector != EVERYTHING else (declared, others)

    def workloads(self, own: str, peer: Peer) -> Sequence[Workload]:
        """Returns the workloads that a peer selects, but no more than a few."""
        key = own if peer.namespace_selector is None else "", peer
        if key not in self._workloads:
            selected = (
                self._audited.pods.select(namespace, peer.pod_selector or EVERYTHING)
                for namespace in chain(*self.namespaces(own, peer))
            )
            self._workloads[key] = list(islice(chain.from_iterable(selected), _MOST_PAIRS + 1))
        return self._workloads[key]

    def lacks_pods(self, own: str, peer: Peer) -> bool:
        """Whether the manifests have pods in its namespaces, but none that it selects."""
        selected, uncertain = self.namespaces(own, peer)
        if peer.pod_selector is None or peer.namespace_selector == EVERYTHING or uncertain or self.workloads(own, peer):
            return False
        elsewhere = any(self._audited.pods.made_elsewhere(namespace, peer.pod_selector) for namespace in selected)
        return not elsewhere and not self._populated.isdisjoint(selected)


def _peer_idle(audited: Audited) -> Iterator[Remark]:
    peers = _Peers(audited)
    for known, _, direction, path, rule in _rules(audited):
        for index, peer in enumerate(rule.peers):
            where, wanted = (*path, _PEERS[direction], index), peer.namespace_selector or EVERYTHING
            selected, uncertain = peers.namespaces(known.created_in, peer)
            if wanted != by_name_only(wanted) and not selected and not uncertain:
                facts = Facts.about(wanted)
                message = f"no namespace here has the labels {wanted}"
                is_outside = _is_for_an_add_on(audited, wanted)
                yield Remark(known, message, (*where, "namespaceSelector"), facts=facts, expected=is_outside)
            elif peers.lacks_pods(known.created_in, peer):
                message = f"no pod in {', '.join(selected[:3])} matches the peer {peer.pod_selector}"
                facts = Facts.about(*selected[:3], peer.pod_selector)
                remark = Remark(known, message, (*where, "podSelector"), facts=facts)
                yield audited.unless_operated(remark, selected[0], *label_values(peer.pod_selector or EVERYTHING))


def _is_for_an_add_on(audited: Audited, namespaces: LabelSelector) -> bool:
    """Whether it selects the namespace of an ingress controller or the like, and the manifests have no such one."""
    named = _ADD_ON.findall(str(namespaces))
    own = {*audited.namespaces, *(workload.namespace for workload in audited.pods.workloads)}
    return bool(named) and not any(word in namespace for word in named for namespace in own)


def _one_sided(audited: Audited) -> Iterator[Remark]:
    peers = _Peers(audited)
    for known, policy, direction, path, rule in _rules(audited):
        own = audited.pods.select(known.created_in, policy.pod_selector)
        ports = [
            port.port if isinstance(port.port, int) and not port.end_port else None
            for port in rule.ports
            if port.protocol is Protocol.TCP
        ]
        for index, peer in enumerate(rule.peers if ports or not rule.ports else ()):
            if peer.pod_selector in (None, EVERYTHING) or not 0 < len(own) <= _MOST_PAIRS:
                continue
            others = peers.workloads(known.created_in, peer)
            pairs = list(
                islice(product(own, others) if direction is Direction.EGRESS else product(others, own), _MOST_PAIRS + 1)
            )
            if 0 < len(pairs) <= _MOST_PAIRS and all(
                audited.isolation.blocked(*pair, port) for pair in pairs for port in ports or [None]
            ):
                source, target = pairs[0]
                side = f"ingress of {target.name}" if direction is Direction.EGRESS else f"egress of {source.name}"
                message = f"allows {source.name} to reach {target.name}, but no policy allows the {side}"
                facts = Facts.about(direction, source.name, target.name)
                remark = Remark(known, message, (*path, _PEERS[direction], index), facts=facts)
                yield audited.unless_generated(remark, target.id if direction is Direction.EGRESS else source.id)


def _closed_ports(audited: Audited) -> Iterator[Remark]:
    isolation = audited.isolation
    served: dict[ObjectId, set[int]] = {}
    for known, (_, selected) in audited.selecting.items():
        ports = [port for port in audited.services[known.created_in, known.name].ports if port.protocol == "TCP"]
        for workload in selected:
            served.setdefault(workload.id, set()).update(filter(None, (port.target_in(workload) for port in ports)))
    servers = {server.workload.id: {server.port} for server in audited.inventory.servers}
    for workload in audited.pods.workloads:
        numbers = sorted(served.get(workload.id) or servers.get(workload.id, set()))
        isolating = isolation.isolating(workload, Direction.INGRESS)
        if (
            numbers
            and isolating
            and not workload.runs_to_completion
            and not any(any(isolation.rules(workload, Direction.INGRESS, workload, number)) for number in numbers)
        ):
            message = f"accepts nobody on port {', '.join(map(str, numbers))}: policy {isolating[0].name} isolates it"
            facts = Facts(policy=isolating[0].full_name, denied=(Direction.INGRESS.value,), ports=tuple(numbers))
            remark = Remark(workload.id, f"{message}, and no rule allows that port", facts=facts)
            yield audited.unless_generated(remark, workload.id)


def _voided_denials(audited: Audited) -> Iterator[Remark]:
    denying = {
        (known.created_in, direction): known
        for known, policy in audited.isolation.policies.items()
        for direction in policy.policy_types
        if policy.pod_selector == EVERYTHING and not policy.rules(direction)
    }
    between_pods: Counter[tuple[str, Direction]] = Counter()
    for known, _, direction, _, rule in _rules(audited):
        if any(peer.pod_selector not in (None, EVERYTHING) and peer.namespace_selector is None for peer in rule.peers):
            between_pods[known.created_in, direction] += 1
    for known, policy, direction, path, rule in _rules(audited):
        deny_all = denying.get((known.created_in, direction))
        if deny_all is None or policy.pod_selector != EVERYTHING or rule.ports:
            continue
        whole = [peer for peer in rule.peers if peer.pod_selector in (None, EVERYTHING)]
        if not rule.peers or any(
            peer.ip_block in _ANY_ADDRESS or peer.namespace_selector == EVERYTHING for peer in whole
        ):
            whom, scope, certain = "everything", "cluster", True
        elif any(
            peer.ip_block is None
            and (peer.namespace_selector is None or known.created_in in _names_in(peer.namespace_selector))
            for peer in whole
        ):
            whom, scope = "every pod of the namespace", "namespace"
            is_declared = re.search("(?:same|intra|within)-?(?:namespace|ns)", known.name)
            certain = between_pods[known.created_in, direction] > 0 and not is_declared
        else:
            continue
        message = f"voids {deny_all.name}: for all pods it allows {direction} {_PEERS[direction]} {whom}, on every port"
        yield Remark(known, message, path, doubtful=not certain, facts=Facts.about(deny_all.name, direction, scope))


RULES = (
    AuditRule(
        "deny-all-voided",
        Severity.ERROR,
        "A NetworkPolicy allows what a default deny should block",
        finds="Beside a default-deny NetworkPolicy, another one opens every port of every pod. Opening a namespace "
        "only to itself is a warning, unless other policies allow specific pairs of pods in it "
        "and its name does not say that it is for the same namespace.",
        reason="NetworkPolicies are additive: a connection that any of them allows is allowed. The default deny and "
        "all narrower rules then isolate nothing.",
        fix="Remove the rule, or limit it to the pods and ports that need it.",
        check=_voided_denials,
    ),
    AuditRule(
        "namespace-renamed",
        Severity.ERROR,
        "A NetworkPolicy selects a namespace that Kustomize renames",
        finds="A `namespaceSelector` has the name that a namespace has in the base, and the overlay gives that "
        "namespace another name.",
        reason="Kustomize changes `metadata.namespace`, but not label selectors. The rule matches nothing, and the "
        "connections that it should allow time out.",
        fix="Patch the namespaceSelector in the overlay, or select the namespace by a label of your own.",
        check=_renamed_namespace,
    ),
    AuditRule(
        "policy-without-pods",
        Severity.WARNING,
        "A NetworkPolicy selects no pods",
        finds="The `podSelector` of a NetworkPolicy matches no pod template in its namespace.",
        reason="The intended pods are either not isolated at all, or lack the connections that this policy should "
        "allow.",
        fix="Set podSelector to the labels of the pod template, and put the NetworkPolicy into the pods' namespace.",
        check=_idle,
    ),
    AuditRule(
        "peer-without-pods",
        Severity.WARNING,
        "A NetworkPolicy's peer matches nothing",
        finds="A `from` or `to` entry matches no pod or no namespace. A namespace has only the label "
        "`kubernetes.io/metadata.name` unless you add others, and a peer without `namespaceSelector` means the "
        "policy's own namespace.",
        reason="The entry allows nothing, so the connections that it was written for time out.",
        fix="Use the labels that the pods have; select a namespace by kubernetes.io/metadata.name.",
        check=_peer_idle,
    ),
    AuditRule(
        "policy-one-sided",
        Severity.WARNING,
        "Only one end allows a connection",
        finds="A NetworkPolicy allows a connection as egress of the source or as ingress of the destination, but "
        "the other end is isolated and has no matching rule.",
        reason="A connection needs both the source's egress and the destination's ingress, so this one times out.",
        fix="Add the matching rule to a NetworkPolicy of the other end, with the container's port.",
        check=_one_sided,
    ),
    AuditRule(
        "server-unreachable",
        Severity.WARNING,
        "NetworkPolicies block every client of a server",
        finds="Pods that are behind a Service, or that run a database or broker, are isolated for ingress, and no "
        "rule allows their port.",
        reason="Every connection to them times out. They still become Ready, because NetworkPolicies do not block "
        "the kubelet's probes.",
        fix="Add an ingress rule for its clients, with the container's port, not the Service's.",
        check=_closed_ports,
    ),
    AuditRule(
        "policy-rules-ignored",
        Severity.WARNING,
        "A NetworkPolicy has rules that its policyTypes omit",
        finds="A NetworkPolicy has `ingress` or `egress` rules, but `policyTypes` does not list that direction.",
        reason="The rules are ignored: the policy neither restricts nor allows anything in that direction.",
        fix="Add the direction (Ingress or Egress) to spec.policyTypes.",
        check=_ignored_rules,
    ),
)
