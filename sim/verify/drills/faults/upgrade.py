"""With ``--against``, the new side is applied over the old side and its data: see :mod:`sim.verify.upgrade`.

That and the way back change the manifests themselves, so they suit no single workload, and have their own cluster.
"""

from __future__ import annotations

from sim.verify.drills.drill import Drill
from sim.verify.events import operations as ops
from sim.verify.events.drill_facts import DrillFacts

DRILL = Drill(
    name=ops.UPGRADE,
    option=ops.UPGRADE,
    facts=DrillFacts("the new version was applied"),
    does="Applies the new version over the old version and its data",
    suits=lambda _survey, _workload: False,
    inject=lambda _attempt: {},
)
ROLLBACK = Drill(
    name=ops.ROLLBACK,
    option=ops.ROLLBACK,
    facts=DrillFacts("the release was rolled back"),
    does="After the upgrade and further writes, goes back to the old version over the new data",
    suits=lambda _survey, _workload: False,
    inject=lambda _attempt: {},
)
