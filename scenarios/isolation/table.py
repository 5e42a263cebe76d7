"""Isolation: which access is allowed and which is not, as documented and as observed."""

from __future__ import annotations

from sim.scenario import Capability, Scenario

from ..declaring import in_lane, needing
from . import broker, cache, edges, mysql, object_store, policy_tests, tokens, under_policies
from .databases import DATABASES
from .mutants_network import NETWORK_MUTATIONS
from .mutations import MUTATIONS

DATA: tuple[Scenario, ...] = (
    *in_lane("mysql", (DATABASES, *mysql.SCENARIOS)),
    *in_lane("rabbitmq", broker.SCENARIOS),
    *in_lane("object-store", object_store.SCENARIOS),
    *in_lane("redis", cache.SCENARIOS),
    *in_lane("shop", tokens.SCENARIOS),
)
"""Access control of the servers themselves, tested over a network without policies."""

NETWORK: tuple[Scenario, ...] = (
    *in_lane("bare-network", needing(policy_tests.SCENARIOS, Capability.BARE_NETWORK)),
    *in_lane("pod-network", needing(edges.SCENARIOS, Capability.POLICIES)),
    *needing(under_policies.SCENARIOS, Capability.POLICIES),
)
"""Network policies, tested from inside the pods."""

SCENARIOS: tuple[Scenario, ...] = (*NETWORK, *DATA, MUTATIONS, *needing((NETWORK_MUTATIONS,), Capability.POLICIES))
