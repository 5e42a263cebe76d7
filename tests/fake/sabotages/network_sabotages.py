"""For each network isolation scenario, sabotages of the applied policies that must make it FAIL."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import replace

from sim.scenarios.isolation.edges import SCENARIOS as EDGES
from sim.scenarios.isolation.policy_tests import SCENARIOS as POLICY_TESTS
from sim.scenarios.isolation.under_policies import SCENARIOS as UNDER_POLICIES

from sim.policies.objects import Direction, NetworkPolicy, PolicyCluster
from tests.fake.drill_rehearsal import Sabotage
from tests.memory.network import Flaws
from tests.memory.platform import FakePlatform

_CANARY = "sim-canary"


def _with_changed_policies(distort: Callable[[PolicyCluster], PolicyCluster]) -> Sabotage:
    """Apply changed policies, but leave the control's own policy as it is: a run needs it to detect anything."""

    def change_unless_control(cluster: PolicyCluster) -> PolicyCluster:
        named = {policy.name for policy in cluster.policies}
        return cluster if _CANARY in named else distort(cluster)

    return lambda platform: setattr(platform.control.flaws, "distort", change_unless_control)


def _with_flaws(**flaws: object) -> Sabotage:
    def sabotage(platform: FakePlatform) -> None:
        for name, value in flaws.items():
            assert hasattr(Flaws(), name)
            setattr(platform.control.flaws, name, value)

    return sabotage


def _without_policy(name: str) -> Sabotage:
    return _with_changed_policies(lambda c: c.with_policies(p for p in c.policies if p.name != name))


def _unrestricted_rule(name: str) -> Sabotage:
    """Let the rules of one policy allow every peer and every port."""

    def widen(policy: NetworkPolicy) -> NetworkPolicy:
        if policy.name != name:
            return policy
        return replace(
            policy,
            ingress=tuple(replace(rule, peers=(), ports=()) for rule in policy.ingress),
            egress=tuple(replace(rule, peers=(), ports=()) for rule in policy.egress),
        )

    return _with_changed_policies(lambda c: c.with_policies(map(widen, c.policies)))


no_policies = _with_changed_policies(lambda cluster: cluster.with_policies(()))
"""The nftables tables exist, but let all traffic through."""


def all_tables_deleted(platform: FakePlatform) -> None:
    """Delete the nftables tables of a running stack. Scenarios that begin by applying policies create them anew."""
    platform.control.flaws.deleted = [f"{server.namespace}/{server.name}" for server in platform.plan.servers]


all_tables_emptied = _with_flaws(by_hand=lambda cluster: cluster.with_policies(()))
"""Empties the nftables tables of a running stack."""

two_namespaces_closed = _with_changed_policies(
    lambda cluster: cluster.with_policies(
        NetworkPolicy("shut", namespace, policy_types=tuple(Direction)) for namespace in ("x", "y")
    )
)
"""No traffic in or out of two of the three test namespaces; the control uses the third."""


def _redis_restarts_too(platform: FakePlatform) -> None:
    """Redis restarts whenever another server dies."""

    def restart_redis(server: str) -> None:
        if server != "redis":
            platform.control.kill("redis")
            platform.control.start("redis")

    platform.processes.died.append(restart_redis)


_POLICY_TEST_SABOTAGES: Mapping[str, tuple[Sabotage, ...]] = {
    "no-policies": (two_namespaces_closed,),
    "every-namespace": (two_namespaces_closed,),
    "empty-ingress": (no_policies, two_namespaces_closed),
    "first-packet": (_with_flaws(fresh_unfiltered=True), no_policies),
    "established-survives": (_with_flaws(cut_established=True), no_policies),
    "established-is-cut": (_with_flaws(keep_established=True), no_policies),
    "loopback": (_with_flaws(loopback_shut=True), no_policies),
    "node-probes": (_with_flaws(node_shut_out_by_policies=True), no_policies),
    "dns": (_with_flaws(dns_unruled=True), no_policies, _without_policy("dns")),
    "replies": (no_policies, two_namespaces_closed),
    "deny-and-allow": (no_policies, two_namespaces_closed, _without_policy("b-allow"), _without_policy("a-allow")),
}

_EDGE_SABOTAGES: Mapping[str, tuple[Sabotage, ...]] = {
    "edges": (_without_policy("allow-gateway-to-broker-egress"),),
    "edges-ingress-alone": (_unrestricted_rule("allow-own-database-auth-ingress"),),
    "edges-egress-alone": (_unrestricted_rule("allow-own-database-auth-egress"),),
    "gateway-and-services": (no_policies, _without_policy("allow-gateway-to-services-ingress")),
    "own-database-only": (
        no_policies,
        _without_policy("allow-own-database-sav-egress"),
        _with_flaws(unfiltered=("e-commerce-dev/sav-service-mysql",)),
    ),
    "broker-ports": (no_policies, _without_policy("allow-broker-cluster-egress")),
    "cache-edges": (no_policies, _without_policy("allow-cache-users-ingress")),
    "store-edges": (no_policies, _unrestricted_rule("allow-bucket-users-ingress")),
    "into-the-gateway": (no_policies, _unrestricted_rule("allow-ingress-to-gateway-ingress")),
    "scraping": (no_policies, _without_policy("allow-store-scrape-ingress")),
}

_UNDER_POLICIES_SABOTAGES: Mapping[str, tuple[Sabotage, ...]] = {
    "names-under-policies": (_with_flaws(dns_unruled=True), _without_policy("allow-dns-egress"), no_policies),
    "restart-under-policies": (no_policies, _with_flaws(node_shut_out_by_policies=True), _redis_restarts_too),
}

SABOTAGES: Mapping[str, tuple[Sabotage, ...]] = {
    **{
        s.name: _POLICY_TEST_SABOTAGES.get(s.name.partition("policy-")[2], (no_policies, two_namespaces_closed))
        for s in POLICY_TESTS
    },
    **{s.name: (*_UNDER_POLICIES_SABOTAGES[s.name.partition("/")[2]], all_tables_deleted) for s in UNDER_POLICIES},
    **{s.name: (*_EDGE_SABOTAGES[s.name.partition("/")[2]], all_tables_deleted, all_tables_emptied) for s in EDGES},
}
