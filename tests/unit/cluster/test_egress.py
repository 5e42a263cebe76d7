"""The policies of ``--deploy``, judged by the policy engine."""

from __future__ import annotations

import random

import pytest

from sim.cluster.ephemeral import egress
from sim.cluster.policies import policy_of
from sim.policies.objects import Namespace, Pod, PolicyCluster, Protocol
from sim.policies.verdict import oracle_of

_RUN = "sim-deploy-000000"
_LABELS = [{"app": app, **more} for app in "ab" for more in ({}, {"tier": "x"})]
_INSIDE = [
    Pod(f"p{n}", space, own, (f"10.0.{s}.{n + 1}",))
    for s, space in enumerate(("shop", "data"))
    for n, own in enumerate(_LABELS)
]
_DNS = Pod("dns", "kube-system", {"k8s-app": "kube-dns"}, ("10.0.8.1",))
_OUTSIDE = [Pod("db", "production", {"app": "a"}, ("10.0.9.1",)), _DNS]
_NAMESPACES = (
    *(Namespace.named(each, {egress.RUN: _RUN, "team": "t"}) for each in ("shop", "data")),
    Namespace.named("production", {"team": "t"}),
    Namespace.named("kube-system", {}),
)
_SELECTORS = [
    {},
    *({"matchLabels": each} for each in _LABELS),
    {"matchExpressions": [{"key": "tier", "operator": "DoesNotExist"}]},
    {"matchExpressions": [{"key": "app", "operator": "NotIn", "values": ["a"]}, {"key": "tier", "operator": "Exists"}]},
]


def _policy(chance: random.Random, name: str) -> dict:
    def peer() -> dict:
        spaces = {"namespaceSelector": chance.choice([{}, {"matchLabels": {"team": "t"}}])}
        pods = {"podSelector": chance.choice(_SELECTORS)}
        named = {"namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": "production"}}}
        return chance.choice([spaces, pods, spaces | pods, named, {"ipBlock": {"cidr": "0.0.0.0/0"}}])

    def rule() -> dict:
        ports = chance.choice([[], [{"port": 3306}], [{"port": 53, "protocol": "UDP"}]])
        return {"to": [peer() for _ in range(chance.randrange(3))], "ports": ports}

    spec = {"podSelector": chance.choice(_SELECTORS), "egress": [rule() for _ in range(chance.randrange(3))]}
    spec |= chance.choice([{}, {"policyTypes": ["Egress"]}])
    return {"metadata": {"name": name, "namespace": chance.choice(["shop", "data"])}, "spec": spec}


def _allows(policies: list[dict]):
    oracle = oracle_of(
        PolicyCluster(_NAMESPACES, (*_INSIDE, *_OUTSIDE), tuple(policy_of(each)[0] for each in policies))
    )
    return lambda source, target, protocol=Protocol.TCP, port=3306: (
        oracle.decide(f"{source.namespace}/{source.name}", f"{target.namespace}/{target.name}", protocol, port).allowed
    )


@pytest.mark.parametrize("seed", range(60))
def test_nothing_leaves_and_inside_the_users_policies_decide_alone(seed: int) -> None:
    chance = random.Random(seed)  # noqa: S311
    written = [_policy(chance, f"n{number}") for number in range(chance.randrange(5))]
    applied = [egress.narrowed(each, _RUN) for each in written]
    for space in ("shop", "data"):
        applied += egress.fence(_RUN, space, [e for e in applied if e["metadata"]["namespace"] == space], _LABELS)
    before, now = _allows(written), _allows(applied)

    for source in _INSIDE:
        assert not any(now(source, each) for each in _OUTSIDE)
        assert now(source, _DNS, Protocol.UDP, 53) == before(source, _DNS, Protocol.UDP, 53)
        assert [now(source, each) for each in _INSIDE] == [before(source, each) for each in _INSIDE]


def test_a_rule_for_only_outside_addresses_does_not_become_one_for_all() -> None:
    spec = {"podSelector": {}, "egress": [{"to": [{"ipBlock": {"cidr": "10.0.9.0/24"}}], "ports": [{"port": 3306}]}]}
    written = {"metadata": {"name": "to-the-database", "namespace": "shop"}, "spec": spec}
    assert _allows([written])(_INSIDE[0], _OUTSIDE[0])
    assert not _allows([egress.narrowed(written, _RUN)])(_INSIDE[0], _OUTSIDE[0])
