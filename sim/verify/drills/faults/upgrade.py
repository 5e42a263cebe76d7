"""With ``--against``, the new side is applied over the old side and its data: see :mod:`sim.verify.upgrade`.

It changes the manifests themselves, so it suits no single workload, and runs last on the old side's cluster.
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
