"""With ``--against``, the new side is applied over the old side and its data: see :mod:`sim.run.verify.upgrade`.

It changes the manifests themselves, so it suits no single workload, and runs last on the old side's cluster.
"""

from __future__ import annotations

from sim.checks.verify.live import operations as ops
from sim.checks.verify.live.drill_facts import DrillFacts
from sim.run.verify.drills.drill import Drill

DRILL = Drill(
    name=ops.UPGRADE,
    option=ops.UPGRADE,
    facts=DrillFacts("the new version was applied"),
    does="Applies the new version over the old version and its data",
    suits=lambda _survey, _workload: False,
    inject=lambda _attempt: {},
)
