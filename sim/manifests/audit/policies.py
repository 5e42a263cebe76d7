"""Finds network policies that do not have their intended effect."""

from __future__ import annotations

from collections.abc import Iterator

from sim.manifests.audit.model import Audited, Remark, Rule, Severity
from sim.manifests.read.objects import ObjectId
from sim.topology.policy.implied_pods import is_implied
from sim.topology.policy.kinds import POLICY
from sim.topology.policy.objects import NAMESPACE_NAME_LABEL, Direction, LabelSelector, NetworkPolicy


def _idle(audited: Audited) -> Iterator[Remark]:
    pods = [pod for pod in audited.manifests.cluster.pods if not is_implied(pod)]
    for policy in audited.manifests.cluster.policies:
        if not any(map(policy.selects, pods)) and not audited.made_by_operator(policy.namespace, policy.pod_selector):
            yield Remark(_known(policy), f"no pod in {policy.namespace} matches {policy.pod_selector}", "podSelector")


def _renamed_namespace(audited: Audited) -> Iterator[Remark]:
    """Kustomize renames a namespace everywhere except in the selectors of policies."""
    present = {known.namespace for known in audited.objects} | {known.name for known, _ in audited.of("Namespace")}
    renamed = audited.written_namespaces - present
    for policy in audited.manifests.cluster.policies:
        named = {
            name
            for direction in Direction
            for rule in policy.rules(direction)
            for peer in rule.peers
            for name in _named(peer.namespace_selector)
        }
        for name in sorted(named & renamed):
            yield Remark(_known(policy), f"names namespace {name}, which has another name once it is built", name)


def _named(selector: LabelSelector | None) -> Iterator[str]:
    if selector is not None:
        yield from (value for key, value in selector.match_labels if key == NAMESPACE_NAME_LABEL)
        yield from (
            value for each in selector.match_expressions if each.key == NAMESPACE_NAME_LABEL for value in each.values
        )


def _known(policy: NetworkPolicy) -> ObjectId:
    return ObjectId(policy.namespace, POLICY, policy.name, "networking.k8s.io")


RULES = (
    Rule("policy-without-pods", Severity.WARNING, "A network policy selects no pod", _idle),
    Rule("namespace-renamed", Severity.ERROR, "A policy names a namespace that kustomize renames", _renamed_namespace),
)
