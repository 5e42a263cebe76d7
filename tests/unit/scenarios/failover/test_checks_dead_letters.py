"""Dead letters are safe only in queues with the ``at-least-once`` strategy."""

from __future__ import annotations

from typing import Any

import pytest
from sim.scenarios.failover.checks.dead_letters import sent_at_least_once

from sim.checks.findings import Findings
from sim.checks.operations import DEAD_LETTERING, INTENT, PUBLISH
from sim.history import Observation, Outcome
from sim.servers.rabbitmq.policies import dead_letter_strategy, policy_in_force
from tests.unit.samples.contention import QUIET
from tests.unit.samples.histories.drill_histories import seen


def _findings(*observations: Observation) -> Findings:
    findings = Findings(contention=QUIET)
    sent_at_least_once(observations, findings)
    return findings


def test_queue_that_may_lose_dead_letters_fails_with_a_hint() -> None:
    good = seen(1.0, DEAD_LETTERING, "orders-service", strategy="at-least-once")
    assert _findings(good).failures == _findings(good).inconclusive == []
    for strategy in ("at-most-once", ""):
        (failure,) = _findings(good, seen(1.0, DEAD_LETTERING, "sav-service", strategy=strategy)).failures
        assert failure.startswith("sav-service: ")
        assert "dead-letter-strategy" in failure


def test_missing_or_failed_observation_of_queues_is_inconclusive() -> None:
    assert _findings().inconclusive
    unseen = _findings(seen(1.0, DEAD_LETTERING, "orders-service", Outcome.INDETERMINATE, message="no answer"))
    assert (len(unseen.inconclusive), unseen.failures) == (1, [])


def test_observation_is_required_only_if_the_drill_announced_it() -> None:
    """Histories recorded by earlier versions do not have it."""
    published = seen(1.0, PUBLISH, id="m-1")
    assert _findings(published).inconclusive == []
    assert _findings(seen(0.0, INTENT, tries=[DEAD_LETTERING]), published).inconclusive


_DLX = {"dead-letter-exchange": "dead"}
_AT_LEAST_ONCE = {**_DLX, "dead-letter-strategy": "at-least-once", "overflow": "reject-publish"}


@pytest.mark.parametrize(
    ("arguments", "policy", "strategy"),
    [
        ({}, {}, ""),
        ({}, _DLX, "at-most-once"),
        ({}, _AT_LEAST_ONCE, "at-least-once"),
        ({"x-dead-letter-exchange": "own"}, _AT_LEAST_ONCE, "at-least-once"),
        ({"x-dead-letter-strategy": "at-most-once"}, _AT_LEAST_ONCE, "at-most-once"),
        ({"x-dead-letter-strategy": "at-least-once"}, _DLX, "at-most-once"),
        ({"x-dead-letter-strategy": "at-least-once", "x-overflow": "reject-publish"}, _DLX, "at-least-once"),
        ({"x-overflow": "reject-publish"}, {**_AT_LEAST_ONCE, "overflow": "drop-head"}, "at-most-once"),
    ],
)
def test_dead_letter_strategy_follows_from_queue_arguments_and_policy(
    arguments: dict[str, Any], policy: dict[str, Any], strategy: str
) -> None:
    """Arguments override the policy, except for ``overflow``, which must be ``reject-publish`` for at-least-once."""
    assert dead_letter_strategy(arguments, policy) == strategy


def test_matching_policy_with_the_highest_priority_applies() -> None:
    policies = {
        "all": {"pattern": ".*", "apply-to": "queues", "priority": 0, "definition": {"a": 1}},
        "quorum": {"pattern": "^orders", "apply-to": "quorum_queues", "priority": 1, "definition": {"b": 2}},
        "exchanges": {"pattern": ".*", "apply-to": "exchanges", "priority": 9, "definition": {"c": 3}},
    }
    assert policy_in_force(policies, "orders") == {"b": 2}
    assert policy_in_force(policies, "orders", "classic") == policy_in_force(policies, "sales") == {"a": 1}
    assert policy_in_force({}, "orders") == {}
