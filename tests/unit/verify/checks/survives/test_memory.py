"""Step 5: a cache that was filled, from histories."""

from __future__ import annotations

import pytest

from sim.verify.checks.survives.data.memory import judge_memory
from sim.verify.events import operations as ops
from tests.unit.samples.verifications.verify_live_sample import deployment, inventory_of, outcomes, seen

CACHE = deployment("cache", "redis:7", resources={"limits": {"memory": "128Mi"}})
INVENTORY = inventory_of(CACHE)
_MIB = 2**20


def judged(maxmemory_mib, policy, fill):
    settings = {"maxmemory": str(maxmemory_mib * _MIB), "maxmemory-policy": policy}
    history = [seen(ops.SUBJECT, CACHE, fidelity="documented"), seen(ops.SETTINGS, CACHE, settings=settings)]
    detail = {"limit_bytes": 128 * _MIB, "written_bytes": 120 * _MIB, "evicted": 9, "refused": False, "evidence": ""}
    filled = [seen(ops.FILL, CACHE, ok=fill == "lived", **detail)] if fill else []
    return list(judge_memory([*history, *filled], INVENTORY))


@pytest.mark.parametrize(
    ("maxmemory_mib", "policy", "fill", "expected"),
    [
        (128, "allkeys-lru", "killed", "error"),
        (0, "allkeys-lru", "killed", "error"),
        (0, "noeviction", "killed", "warning"),
        (120, "allkeys-lru", "killed", "warning"),
        (64, "allkeys-lru", "lived", "PASS"),
        (0, "allkeys-lru", "", "warning"),
        (64, "noeviction", "", "PASS"),
        (120, "allkeys-lru", "", "warning"),
    ],
)
def test_only_a_cache_that_must_get_there_and_was_killed_is_an_error(maxmemory_mib, policy, fill, expected):
    assert outcomes(judged(maxmemory_mib, policy, fill), "cache-outgrows-limit") == [(expected, "cache")]


def test_the_finding_names_the_limit_and_the_setting():
    (found,) = judged(0, "noeviction", "killed")
    assert (
        found.message == "With a memory limit of 128Mi and no maxmemory, Redis was OOMKilled after 120Mi were written."
    )


def test_settings_that_were_not_read_withdraw_nothing():
    unread = seen(ops.SETTINGS, CACHE, ok=False, settings={"maxmemory": "64mb"})
    assert not list(judge_memory([seen(ops.SUBJECT, CACHE, fidelity="documented"), unread], INVENTORY))
    assert not list(judge_memory([], INVENTORY))
