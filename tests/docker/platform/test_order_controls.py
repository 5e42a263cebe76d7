"""The drills of orders on real services that lose an order, or do one twice: each must fail and name what became of it.

The controls are images of their own, made of the service's image and one file: no service can be told to forget.
"""

from __future__ import annotations

import pytest
from sim.scenarios.failover import shop_drills

from sim.documented.checks.blast_radius import BlastLimits
from sim.documented.containers.stack import DocumentedStack
from sim.scenario import Scenario
from sim.verdict import Status
from tests.docker.platform.order_controls_helpers import played, started_as

_BOUND_S = 20.0


def _drill(name: str) -> Scenario:
    """The shop's drill of one service's death, whichever service."""
    victim = shop_drills._pod_of(lambda context: context.topology.services[name].name)
    return shop_drills._scenario(
        f"{name}-control", "It is caught.", "3", victim, reach=BlastLimits(_BOUND_S), source="Negative control"
    )


def test_orders_announced_from_memory_are_lost_and_named(
    platform: DocumentedStack, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Killed between commit and publication without an outbox: accepted, and neither delivered nor sold."""
    # What is lost never settles: wait only until the control has published all that the kill did not take.
    monkeypatch.setattr(shop_drills, "_SETTLED_S", 20.0)
    with started_as(platform, "orders-service", "announces_from_memory"):
        result = played(platform, _drill("orders"), seed=1)
    assert result.verdict is Status.FAIL, (result.reason, result.evidence)
    assert any("has 0 deliveries" in line or "not confirmed" in line for line in result.evidence), result.evidence


def test_orders_sold_again_on_redelivery_are_doubled_and_named(platform: DocumentedStack) -> None:
    """Killed between commit and acknowledgement without an inbox: one order, two movements of stock."""
    with started_as(platform, "products-service", "sells_again"):
        result = played(platform, _drill("products"), seed=2)
    assert result.verdict is Status.FAIL, (result.reason, result.evidence)
    assert any("moved stock 2 times" in line for line in result.evidence), result.evidence


def test_the_same_drill_passes_on_the_services_as_they_are(platform: DocumentedStack) -> None:
    """What the controls fail is not the drill's own doing."""
    result = played(platform, _drill("products"), seed=3)
    assert result.verdict is Status.PASS, (result.reason, result.evidence)
