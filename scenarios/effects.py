"""The effect of each scenario that can run on a user's cluster, by name pattern; the first that matches decides.

It is the worst that the scenario does there, also where permissions are too wide. One that is not named here counts
as changing the user's data.
"""

from __future__ import annotations

import fnmatch
from collections.abc import Mapping
from dataclasses import replace

from sim.documented.kubernetes.shared.capabilities import LACKS
from sim.scenario import Effect, Scenario

_READS, _ADDS, _CHANGES = Effect.READS, Effect.ADDS_TEST_DATA, Effect.CHANGES_USER_DATA

EFFECTS: Mapping[str, Effect] = {
    # These publish to the platform's own exchanges and queues, and look for their messages among its dead letters.
    # Requeueing those counts towards a quorum queue's delivery limit, at which they are dropped.
    "conformance/broker-exchange-*": _CHANGES,
    "conformance/broker-dead-letters": _CHANGES,
    "conformance/broker-message-expiry": _CHANGES,
    "platform/messages-broker": _CHANGES,
    "platform/bad-messages": _CHANGES,
    "conformance/databases-commit-read-back": _ADDS,
    "conformance/broker-quorum-by-default": _ADDS,
    "conformance/broker-confirms": _ADDS,
    "conformance/broker-unroutable": _ADDS,
    "conformance/broker-redelivery": _ADDS,
    "conformance/object-store-buckets": _READS,
    "conformance/object-store-lifecycle": _READS,
    "conformance/object-store-console": _READS,
    "conformance/object-store-*": _ADDS,
    "conformance/cache-expiry": _ADDS,
    "conformance/cache-state": _ADDS,
    "conformance/cache-log-stream": _ADDS,
    "conformance/alertmanager-delivers-*": _ADDS,
    "conformance/*": _READS,
    # Each has a control, for which it creates an account or a bucket.
    "isolation/databases": _ADDS,
    "isolation/mysql-*": _ADDS,
    "isolation/broker-*": _ADDS,
    "isolation/buckets-*": _ADDS,
    "isolation/cache-*": _ADDS,
    "isolation/tokens-*": _ADDS,
    "isolation/routes-internal": _ADDS,
    "isolation/customers": _ADDS,
    "platform/replicas": _READS,
    "platform/*": _ADDS,
    "edge/*": _READS,
}


def with_effect(scenario: Scenario) -> Scenario:
    """One that cannot run on a user's cluster keeps the default."""
    found = (effect for pattern, effect in EFFECTS.items() if fnmatch.fnmatchcase(scenario.name, pattern))
    return (
        scenario if set(scenario.all_capabilities) & LACKS.keys() else replace(scenario, effect=next(found, _CHANGES))
    )
