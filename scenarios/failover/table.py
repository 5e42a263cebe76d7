"""What happens when a server fails: acknowledged data must survive, and the length of the outage is measured."""

from __future__ import annotations

from dataclasses import replace

from sim.scenario import Capability, Scenario

from ..declaring import needing
from . import alerted, cache_and_store_crash, monitoring, mysql_crash, power_loss, shop_drills, zones
from .broker import (
    broker_leader,
    broker_nodes,
    consumers,
    dead_letters,
    partitions,
    poison,
    restarts,
    slow_nodes,
    unroutable,
)
from .durations import DURATIONS_S
from .game_days import game_day
from .restoring import with_restore


def _beside_other_crashes(drill: Scenario) -> Scenario:
    """These servers do not depend on each other. Other lanes may look at every server, so they stay apart."""
    return replace(drill, lane=f"crash/{drill.needs[0]}", disrupts=drill.needs)


_DRILLS = (
    *broker_leader.SCENARIOS,
    *broker_nodes.SCENARIOS,
    *consumers.SCENARIOS,
    *poison.SCENARIOS,
    *unroutable.SCENARIOS,
    *map(_beside_other_crashes, (*mysql_crash.SCENARIOS, *cache_and_store_crash.SCENARIOS)),
    *shop_drills.SCENARIOS,
    *partitions.SCENARIOS,
    *slow_nodes.SCENARIOS,
    *restarts.SCENARIOS,
    *power_loss.SCENARIOS,
    *dead_letters.SCENARIOS,
    *zones.SCENARIOS,
    *monitoring.SCENARIOS,
    *alerted.SCENARIOS,
    *game_day.SCENARIOS,
)

# Each scenario restores the platform afterwards and records that, so that drills of one run do not affect each other.
SCENARIOS: tuple[Scenario, ...] = needing(
    (replace(with_restore(drill), expected_duration_s=DURATIONS_S.get(drill.name, 0.0)) for drill in _DRILLS),
    Capability.FAULTS,
    Capability.PACKET_FAULTS,
)
