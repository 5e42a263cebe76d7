"""Mutations of network policies that open connections: one change each, and every kind of change."""

from __future__ import annotations

from sim.policies.objects import Direction, IPBlock, LabelSelector, NetworkPolicy, Peer, PolicyRule, PortRule
from sim.policies.policy_mutations import mutations_of

_WEB = LabelSelector.of({"app": "web"})
_DENY = NetworkPolicy("deny-all", "shop", policy_types=(Direction.INGRESS, Direction.EGRESS))
_ALLOW = NetworkPolicy(
    "allow-web",
    "shop",
    LabelSelector.of({"app": "db"}),
    ingress=(
        PolicyRule((Peer(pod_selector=_WEB),), (PortRule(port=3306),)),
        PolicyRule((Peer(ip_block=IPBlock("10.0.0.0/8", ("10.1.0.0/16",))),), (PortRule(port="named"),)),
    ),
)


def test_each_mutation_changes_exactly_one_policy_and_has_a_unique_name() -> None:
    base = (_DENY, _ALLOW)
    for change in mutations_of(base):
        assert len([policy for policy in base if policy not in change.policies]) == 1, change.name
        assert len(change.policies) >= len(base) - 1
    names = [change.name for change in mutations_of(base)]
    assert len(names) == len(set(names))


def test_mutations_include_every_kind_of_opening() -> None:
    assert {change.operator for change in mutations_of((_DENY, _ALLOW))} == {
        "allow everything",
        "apply to every pod of the namespace",
        "drop the policy",
        "drop the rule",
        "forget egress",
        "forget ingress",
        "forget the exceptions",
        "open every port",
        "open to any address",
        "open to every namespace",
        "open to every pod there",
        "widen a port",
    }


def test_mutations_do_not_open_what_is_already_open() -> None:
    assert list(mutations_of(())) == []
    everybody = NetworkPolicy("open", "shop", ingress=(PolicyRule(),))
    changes = {change.operator: change for change in mutations_of((everybody,))}
    assert "open every port" not in changes
    assert "open to any address" not in changes
    assert changes["drop the rule"].policies[0].ingress == ()
