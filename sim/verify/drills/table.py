"""The drills, in the order in which they run. Permissions, ``--dry-run`` and the real run derive from this table."""

from __future__ import annotations

from collections.abc import Collection

from sim.cluster.permissions import Disruption
from sim.verify.drills.drill import Drill
from sim.verify.drills.faults import (
    cold_start,
    cut,
    delete,
    drain,
    error_answers,
    failover,
    full_stop,
    hang,
    kill,
    memory,
    outage,
    partition,
    power_loss,
    read_only,
    rollout,
    silence,
    upgrade,
)

DRILLS = (
    kill.DRILL,
    drain.DRILL,
    delete.DRILL,
    rollout.DRILL,
    outage.DRILL,
    hang.DRILL,
    *error_answers.DRILLS,
    failover.DRILL,
    read_only.DRILL,
    cut.DRILL,
    silence.DRILL,
    partition.DRILL,
    full_stop.DRILL,
    cold_start.DRILL,
    memory.DRILL,
    power_loss.DRILL,
    upgrade.DRILL,
    upgrade.ROLLBACK,
)


def chosen_drills(options: Collection[str]) -> list[Drill]:
    """Returns the drills that ``--drills`` names; all without it."""
    return [drill for drill in DRILLS if not options or drill.option in options]


def permissions_of(options: Collection[str]) -> list[Disruption]:
    """What the chosen drills need in a cluster of the user's."""
    return [drill.permissions for drill in chosen_drills(options) if drill.permissions]
