"""What happens when a server fails: acknowledged data must survive, and the length of the outage is measured."""

from __future__ import annotations

from dataclasses import replace

from sim.scenario import Capability, Scenario

from ..declaring import needing
from . import (
    alerted,
    broker_leader,
    broker_nodes,
    cache_and_store_crash,
    consumers,
    dead_letters,
    game_day,
    monitoring,
    mysql_crash,
    partitions,
    poison,
    power_loss,
    restarts,
    shop_drills,
    slow_nodes,
    unroutable,
    zones,
)
from .durations import DURATIONS_S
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
