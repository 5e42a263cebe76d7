"""Step 3: whether the workloads start."""

from __future__ import annotations

from sim.verify.context import Verification
from sim.verify.deployment.deploy import deployed


def starts(context: Verification) -> None:
    """Deploys the workloads. Every live step needs them, so whichever comes first records how they start."""
    context.once(deployed)
