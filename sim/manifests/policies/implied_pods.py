"""Adds placeholder pods: one for each selector in a policy that matches no pod of the manifests.

Without them, a folder that contains only policies would give an empty table, and rules for pods deployed elsewhere (an
ingress controller, the cluster's DNS) would not be visible.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping
from dataclasses import replace

from sim.policies.label_index import LabelIndex
from sim.policies.objects import (
    EVERYTHING,
    NAMESPACE_NAME_LABEL,
    Direction,
    LabelSelector,
    Namespace,
    NetworkPolicy,
    Operator,
    Peer,
    Pod,
    PolicyCluster,
)

_ELSEWHERE = "elsewhere"
_LONG_NAME = 34
_SIGNIFICANT = ("app.kubernetes.io/name", "app", "k8s-app", "name", "app.kubernetes.io/component", "component", "role")


def with_implied_pods(cluster: PolicyCluster) -> tuple[PolicyCluster, tuple[str, ...]]:
    """The cluster with placeholders for missing namespaces and pods (without addresses), and those pods' full names."""
    implied: list[str] = []
    # In a namespace with policies but no pods, a pod without labels shows what is closed to pods that no rule selects.
    # If there are no pods at all, one in a separate namespace shows what is closed to other namespaces.
    bare = {policy.namespace for policy in cluster.policies} - {pod.namespace for pod in cluster.pods}
    strangers = [*sorted(bare), _ELSEWHERE] if bare and not cluster.pods else sorted(bare)
    wanted = [each for policy in cluster.policies for each in _spoken_of(policy)]
    # Selectors with the most labels first: their placeholder often matches the more general selectors, too.
    wanted.sort(key=lambda each: -len(labels_for(each[1]) or ()))
    present = LabelIndex((pod.namespace, pod.labels, pod) for pod in cluster.pods)
    wanted = [(where, pods) for where, pods in wanted if not (isinstance(where, str) and present.select(where, pods))]
    for where, pods in dict.fromkeys((*((namespace, EVERYTHING) for namespace in strangers), *wanted)):
        cluster, name = _with_one(cluster, where, pods)
        implied += [name] if name else []
    return cluster, tuple(implied)


def is_implied(pod: Pod) -> bool:
    """Whether ``pod`` is such a placeholder: real names have no square bracket."""
    return pod.name.startswith("[")


def labels_for(selector: LabelSelector) -> dict[str, str] | None:
    """Labels that match ``selector``; None when its requirements contradict each other."""
    labels = dict(selector.match_labels)
    for requirement in selector.match_expressions:
        if requirement.operator is Operator.IN and requirement.values:
            labels.setdefault(requirement.key, requirement.values[0])
        elif requirement.operator is Operator.EXISTS:
            labels.setdefault(requirement.key, "any")
    return labels if selector.matches(labels) else None


def _spoken_of(policy: NetworkPolicy) -> Iterator[tuple[str | LabelSelector, LabelSelector]]:
    """(namespace or namespace selector, pod selector) for the policy itself and for each of its peers."""
    yield policy.namespace, policy.pod_selector
    peers: Iterator[Peer] = (peer for direction in Direction for rule in policy.rules(direction) for peer in rule.peers)
    for peer in peers:
        if peer.ip_block is None:
            yield peer.namespace_selector or policy.namespace, peer.pod_selector or EVERYTHING


def _with_one(cluster: PolicyCluster, where: str | LabelSelector, pods: LabelSelector) -> tuple[PolicyCluster, str]:
    candidates = [each for each in cluster.namespaces if _is(each, where)]
    names = {each.name for each in candidates}
    if any(pod.namespace in names and pods.matches(pod.labels) for pod in cluster.pods):
        return cluster, ""
    labels = labels_for(pods)
    namespace = candidates[0] if candidates else _implied_namespace(where)
    if labels is None or namespace is None:
        return cluster, ""
    taken = [pod.name for pod in cluster.pods if pod.namespace == namespace.name]
    pod = Pod(_name(pods, labels, taken), namespace.name, labels)
    added = () if candidates else (namespace,)
    return replace(cluster, namespaces=(*cluster.namespaces, *added), pods=(*cluster.pods, pod)), pod.full_name


def _is(namespace: Namespace, where: str | LabelSelector) -> bool:
    return namespace.name == where if isinstance(where, str) else where.matches(namespace.labels)


def _implied_namespace(where: str | LabelSelector) -> Namespace | None:
    if isinstance(where, str):
        return Namespace.named(where)
    labels = labels_for(where)
    if labels is None:
        return None
    named = Namespace.named(labels.get(NAMESPACE_NAME_LABEL, str(where)), labels)
    return named if where.matches(named.labels) else None


def _name(selector: LabelSelector, labels: Mapping[str, str], taken: Collection[str]) -> str:
    """The placeholder's name, in square brackets, which real names cannot contain.

    A long selector is shortened to its most descriptive label, if the result is unique in the namespace.
    """
    full = f"[{selector}]" if labels else "[no labels]"
    if len(full) <= _LONG_NAME:
        return full
    key = next((key for key in _SIGNIFICANT if key in labels), None)
    short = full if key is None else f"[{key.rpartition('/')[2]}={labels[key]},…]"
    return full if short in taken else short
