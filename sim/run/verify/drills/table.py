"""The drills, in the order in which they run. Permissions, ``--dry-run`` and the real run derive from this table."""

from __future__ import annotations

from sim.run.verify.drills import delete, drain, kill, rollout

DRILLS = (
    kill.DRILL,
    drain.DRILL,
    delete.DRILL,
    rollout.DRILL,
)
