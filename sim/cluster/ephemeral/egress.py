"""The NetworkPolicies that keep the pods of one run within its namespaces, and the container that waits for them. Pure.

Policies only add up. So the user's are narrowed, since they would open what sim's close. And sim's allow nothing to a
pod that one of the user's isolates, since step 4 measures those.
"""

from __future__ import annotations

import copy
import json
from collections.abc import Iterable, Iterator, Mapping, Sequence

from sim.cluster.probing import own_pods
from sim.cluster.probing.containers import PYTHON, restricted_context, source_of
from sim.cluster.resources import NETWORK_POLICIES, Object
from sim.manifests.read.values import entries, mapping, selector
from sim.support.marked_yaml import Plain

RUN = "sim.local/run"
"""The label of the namespaces that a run deploys into. Its value is the name of the one with sim's own pods."""
LISTENER, CHECK = "outside", "sim-egress-check"
OPEN_PORT, BLOCKED_PORT = 8125, 8126
_PROGRAM = "sim.cluster.probing.in_pod.egress"
_DNS_PORT = 53
_DNS_NAMESPACE, _DNS_POD = {"kubernetes.io/metadata.name": "kube-system"}, {"k8s-app": "kube-dns"}
_TO_DNS = {"ports": [{"protocol": protocol, "port": _DNS_PORT} for protocol in ("UDP", "TCP")]}
"""To any address: a node-local cache is no pod."""
_OPPOSITES = {"In": "NotIn", "NotIn": "In", "Exists": "DoesNotExist", "DoesNotExist": "Exists"}
_Labels = Mapping[str, str]


def isolates_egress(policy: Object) -> bool:
    spec = mapping(policy.get("spec"))
    types = spec.get("policyTypes")
    return "Egress" in types if isinstance(types, list) and types else bool(spec.get("egress"))


def selects(policy: Object, labels: _Labels) -> bool:
    return selector(mapping(policy.get("spec")).get("podSelector") or {}).matches(labels)


def narrowed(policy: Object, run: str) -> Object:
    """Returns the policy with its egress narrowed.

    It allows what it did within the run's namespaces, and DNS if it did. It isolates the same pods.
    """
    if not isolates_egress(policy):
        return policy
    new = copy.deepcopy(policy)
    spec = new["spec"]
    spec["policyTypes"] = spec.get("policyTypes") or ["Ingress", "Egress"]
    rules = _copy_entries(spec.get("egress"))
    inside = [rule | {"to": peers} for rule in rules if (peers := list(_peers_inside(rule, run)))]
    spec["egress"] = inside + [narrowed for rule in rules for narrowed in _for_dns(rule)]
    return new


def within_run(namespace_selector: Plain, run: str) -> Object:
    """A selector for those of its namespaces that the run has created."""
    written = mapping(namespace_selector)
    in_run = {"key": RUN, "operator": "In", "values": [run]}
    return {**written, "matchExpressions": [*entries(written.get("matchExpressions")), in_run]}


def _copy_entries(value: Plain) -> list[Object]:
    return [dict(mapping(entry)) for entry in entries(value)]


def _peers_inside(rule: Object, run: str) -> Iterator[Object]:
    """A rule without any would allow everything."""
    for peer in _copy_entries(rule.get("to")) or [{"namespaceSelector": {}}]:
        if block := mapping(peer.pop("ipBlock", None)):
            if str(block.get("cidr")).endswith("/0") and not block.get("except"):
                yield {"namespaceSelector": within_run({}, run)}
        elif peer.get("namespaceSelector") is not None:
            yield {**peer, "namespaceSelector": within_run(peer["namespaceSelector"], run)}
        else:
            yield peer


def _for_dns(rule: Object) -> list[Object]:
    def is_dns(peer: Object) -> bool:
        """Which addresses the user's cluster has is not known."""
        if peer.get("namespaceSelector") is None:
            return bool(peer.get("ipBlock"))
        in_namespace = selector(peer["namespaceSelector"]).matches(_DNS_NAMESPACE)
        return in_namespace and selector(peer.get("podSelector") or {}).matches(_DNS_POD)

    def covers(port: Object) -> bool:
        first = port.get("port")
        last = port.get("endPort")
        is_range = isinstance(first, int) and isinstance(last, int) and first <= _DNS_PORT <= last
        return is_range or first in (None, _DNS_PORT, "dns", "dns-tcp")

    peers = _copy_entries(rule.get("to"))
    ports = _copy_entries(rule.get("ports"))
    if peers and not any(map(is_dns, peers)):
        return []
    wanted = [{"protocol": port.get("protocol", "TCP"), "port": _DNS_PORT} for port in ports if covers(port)]
    return [{"ports": wanted}] if wanted else [] if ports else [_TO_DNS]


def fence(run: str, namespace: str, policies: Sequence[Object], pods: Iterable[_Labels]) -> list[Object]:
    """Returns the policies that block all other egress.

    ``policies``: the user's in that namespace. ``pods``: the labels of its workloads' pods.
    """
    listener = {
        "namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": run}},
        "podSelector": {"matchLabels": {own_pods.ROLE: LISTENER}},
    }
    closed = _policy(namespace, "sim-no-egress", {}, [{"to": [listener], "ports": [{"port": OPEN_PORT}]}])
    isolating = [policy for policy in policies if isolates_egress(policy)]
    of_free_pods = set()
    for labels in pods:
        if not any(selects(policy, labels) for policy in isolating):
            of_free_pods.add(json.dumps(_apart_from(isolating, labels), sort_keys=True))
    selectors = sorted(of_free_pods)
    return [
        closed,
        *(
            _policy(namespace, f"sim-egress-inside-{number}", json.loads(selector), _inside(run))
            for number, selector in enumerate(selectors, 1)
        ),
    ]


def fence_of_home(run: str, guard: str) -> list[Object]:
    """A Sentinel or a Locust file can send sim's own pods anywhere, too. Only the guard needs the API server."""
    is_guard = {"key": own_pods.ROLE, "operator": "In", "values": [guard]}
    return [
        _policy(run, "sim-egress-inside", {}, [*_inside(run), {"to": [{"podSelector": {}}]}]),
        _policy(run, "sim-way-out", {"matchExpressions": [is_guard]}, [{}]),
    ]


def _inside(run: str) -> list[Object]:
    return [{"to": [{"namespaceSelector": {"matchLabels": {RUN: run}}}]}, _TO_DNS]


def _policy(namespace: str, name: str, pods: Object, rules: Sequence[Object]) -> Object:
    return {
        "apiVersion": NETWORK_POLICIES.api_version,
        "kind": NETWORK_POLICIES.kind,
        "metadata": own_pods.named("policy", namespace, name),
        "spec": {"podSelector": pods, "policyTypes": ["Egress"], "egress": list(rules)},
    }


def _apart_from(policies: Sequence[Object], labels: _Labels) -> Object:
    """Selects a pod with these labels, and none that one of the policies selects: it fails a requirement of each."""
    opposites = []
    for policy in policies:
        chosen = mapping(policy["spec"].get("podSelector"))
        exact = mapping(chosen.get("matchLabels")).items()
        required: list[Object] = [{"key": key, "operator": "In", "values": [str(value)]} for key, value in exact]
        required += _copy_entries(chosen.get("matchExpressions"))
        failed = [
            expression for expression in required if not selector({"matchExpressions": [expression]}).matches(labels)
        ]
        opposites += [expression | {"operator": _OPPOSITES[expression["operator"]]} for expression in failed[:1]]
    return {"matchExpressions": opposites} if opposites else {}


def listener_spec(image: str) -> Object:
    return own_pods.python_spec(image, source_of(_PROGRAM), "listen", str(OPEN_PORT), str(BLOCKED_PORT))


def check_container(image: str, user: int, listener: str, deadline_s: float) -> Object:
    """A container that ends with 0 once its pod has one interface, whose egress is blocked.

    ``listener`` is an address.
    """
    arguments = ("check", listener, str(OPEN_PORT), str(BLOCKED_PORT), str(deadline_s))
    return {
        "name": CHECK,
        "image": image,
        "command": [*PYTHON, source_of(_PROGRAM), *arguments],
        "securityContext": restricted_context(user),
        "terminationMessagePolicy": "FallbackToLogsOnError",
    }
