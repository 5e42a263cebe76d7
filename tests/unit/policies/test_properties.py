"""The oracle for network policies against a second, naive implementation of the specification."""

from __future__ import annotations

import itertools
from collections import Counter
from random import Random

from sim.policies.objects import Protocol
from sim.policies.verdict import oracle_of
from tests.unit.manifests.policies.properties_helpers import cluster_of
from tests.unit.samples.policies.policy_naive import Connection, NaiveCluster
from tests.unit.samples.policies.policy_random import ASKED, NODE, OUTSIDE, random_cluster

_SETS = 5_000
_CHOICES = 160
_PLACES = (*(f"10.0.1.{number}" for number in range(1, 5)), OUTSIDE, NODE)


def test_oracle_agrees_with_the_naive_implementation_on_5000_random_policy_sets() -> None:
    """For every pair of 4 pods, a node and an outside address, on 4 ports."""
    tally: Counter[str] = Counter()
    for seed in range(_SETS):
        random = random_cluster(Random(seed).randbytes(_CHOICES))  # noqa: S311 - reproducible, not secret
        oracle = oracle_of(cluster_of(random))
        naive = NaiveCluster(random.namespaces, random.pods, random.policies, NODE)
        for source, destination, (protocol, port) in itertools.product(_PLACES, _PLACES, ASKED):
            edge = Connection(source, destination, protocol, port)
            decision = oracle.decide(source, destination, Protocol(protocol), port)
            expected = naive.allows(edge)
            assert decision.allowed is expected, (f"seed {seed}", edge, decision.why, random)
            ruled = bool(decision.egress.rule or decision.ingress.rule)
            tally["denied" if not expected else "by a rule" if ruled else "open"] += 1
    # If nearly all decisions were the same, agreement would prove little.
    assert min(tally["denied"], tally["by a rule"], tally["open"]) > tally.total() // 20
