"""``isolation/mutations-network`` on the modelled network."""

from __future__ import annotations

import json
from dataclasses import replace

import pytest
from sim.scenarios.isolation.checks.mutations import AFTER, BEFORE
from sim.scenarios.isolation.mutants_network import NETWORK_MUTATIONS

from sim.checks.operations import CANARY, EDGES, EQUIVALENT, MUTANT, PODS, SEEN
from sim.history import Outcome
from sim.policies.objects import PolicyCluster
from sim.verdict import Status
from tests.fake.drill_rehearsal import Drill, judged, run
from tests.memory.platform import FakePlatform


@pytest.fixture(scope="module")
def drill() -> Drill:
    """One run on a conformant platform."""
    return run(NETWORK_MUTATIONS)


def test_all_mutants_of_network_policies_are_detected(drill: Drill) -> None:
    """Mutants that change no edge are counted apart, as equivalent."""
    result = drill.result
    assert result.verdict is Status.PASS, (result.reason, result.evidence[:10])
    assert result.numbers["mutants"] == len(drill.of(MUTANT)) >= 250
    assert result.numbers["score_percent"] == 100.0
    operators = {o.detail["operator"] for o in drill.of(MUTANT)}
    assert operators >= {"drop the policy", "drop the rule", "widen a port", "open to any address", "allow everything"}
    assert {o.target for o in drill.of(MUTANT)} == {"ingress", "egress"}
    assert result.numbers["equivalent"] == sum(len(o.detail["names"]) for o in drill.of(EQUIVALENT)) > 0


def test_documented_policies_are_in_force_again_after_the_run(drill: Drill) -> None:
    plan = drill.platform.plan
    with drill.platform.control.network() as network:
        assert network.cluster.policies == plan.policies


def test_mutants_that_are_not_applied_survive_and_are_named() -> None:
    def sabotage(platform: FakePlatform) -> None:
        documented = {policy.full_name: policy for policy in platform.plan.policies}

        def keep_documented_rules(cluster: PolicyCluster) -> PolicyCluster:
            policies = [
                replace(known, policy_types=policy.policy_types)
                if (known := documented.get(policy.full_name))
                else policy
                for policy in cluster.policies
            ]
            return cluster.with_policies(policies)

        platform.control.flaws.distort = keep_documented_rules

    result = run(NETWORK_MUTATIONS, sabotage).result
    assert result.verdict is Status.FAIL, result.reason
    assert result.numbers["survivors"] >= 200
    assert any("allow-own-database-auth-ingress" in line for line in result.evidence)


def test_probe_failures_are_unknown_and_count_for_no_mutant(drill: Drill) -> None:
    with_dead_prober = [
        replace(
            o, outcome=Outcome.INDETERMINATE, detail={**o.detail, "detail": {"found": {"prober failed": ["TCP 1"]}}}
        )
        if o.op == SEEN and o.detail["op"] == EDGES and o.detail["mutant"] not in {BEFORE, AFTER}
        else o
        for o in drill.observations
    ]
    result = judged(NETWORK_MUTATIONS, with_dead_prober)
    assert result.verdict is Status.UNKNOWN
    assert result.numbers["survivors"] == result.numbers["noticed"] == 0
    assert judged(NETWORK_MUTATIONS, ()).verdict is Status.UNKNOWN


def test_history_without_a_control_or_without_mutants_is_unknown(drill: Drill) -> None:
    seen = drill.observations
    for phase in (BEFORE, AFTER):
        assert judged(NETWORK_MUTATIONS, [o for o in seen if o.detail.get("mutant") != phase]).verdict is Status.UNKNOWN
    for op in (CANARY, PODS, EDGES):
        kept = [o for o in seen if not (o.op == SEEN and o.detail["op"] == op)]
        assert judged(NETWORK_MUTATIONS, kept).verdict is Status.UNKNOWN, op
    assert judged(NETWORK_MUTATIONS, [o for o in seen if o.op != MUTANT]).verdict is Status.UNKNOWN


def test_history_read_back_from_json_gives_the_same_result(drill: Drill) -> None:
    again = [replace(o, detail=json.loads(o.to_json())["detail"]) for o in drill.observations]
    assert judged(NETWORK_MUTATIONS, again) == drill.result
