"""The drills, in the order in which they run. Permissions, ``--dry-run`` and the real run derive from this table."""

from __future__ import annotations

from collections.abc import Collection

from sim.cluster.permissions import Disruption
from sim.verify.drills.drill import Drill
from sim.verify.drills.faults import (
    api_outage,
    cold_start,
    cut,
    delete,
    drain,
    error_answers,
    failover,
    freeze,
    full_stop,
    hang,
    kill,
    memory,
    mid_write,
    outage,
    pairs,
    partition,
    power_loss,
    read_only,
    rollout,
    silence,
    slow_under_load,
    upgrade,
)

DRILLS = (
    kill.DRILL,
    mid_write.DRILL,
    drain.DRILL,
    delete.DRILL,
    rollout.DRILL,
    outage.DRILL,
    hang.DRILL,
    freeze.DRILL,
    *error_answers.DRILLS,
    failover.DRILL,
    read_only.DRILL,
    cut.DRILL,
    silence.DRILL,
    api_outage.DRILL,
    partition.DRILL,
    full_stop.DRILL,
    cold_start.DRILL,
    pairs.DRILL,
    slow_under_load.DRILL,
    memory.DRILL,
    power_loss.DRILL,
    upgrade.DRILL,
    upgrade.ROLLBACK,
)
ALL_DRILLS = (*DRILLS, *pairs.FURTHER)
"""Those that ``--drills`` may name."""


def chosen_drills(options: Collection[str]) -> list[Drill]:
    """Returns the drills that ``--drills`` names; the usual ones without it."""
    return [drill for drill in ALL_DRILLS if drill.option in options] if options else list(DRILLS)


def permissions_of(options: Collection[str]) -> list[Disruption]:
    """What the chosen drills need in a cluster of the user's."""
    return [drill.permissions for drill in chosen_drills(options) if drill.permissions]
