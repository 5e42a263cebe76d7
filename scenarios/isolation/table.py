"""Isolation: which access is allowed and which is not, as documented and as observed."""

from __future__ import annotations

from sim.scenario import Scenario

from . import broker, cache, edges, mysql, object_store, policy_tests, tokens, under_policies
from .databases import DATABASES
from .mutants_network import NETWORK_MUTATIONS
from .mutations import MUTATIONS

DATA: tuple[Scenario, ...] = (
    DATABASES,
    *mysql.SCENARIOS,
    *broker.SCENARIOS,
    *object_store.SCENARIOS,
    *cache.SCENARIOS,
    *tokens.SCENARIOS,
)
"""Access control of the servers themselves, tested over a network without policies."""

NETWORK: tuple[Scenario, ...] = (*policy_tests.SCENARIOS, *edges.SCENARIOS, *under_policies.SCENARIOS)
"""Network policies, tested from inside the pods."""

SCENARIOS: tuple[Scenario, ...] = (*NETWORK, *DATA, MUTATIONS, NETWORK_MUTATIONS)
