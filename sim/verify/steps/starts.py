"""Step 3: whether the workloads start."""

from __future__ import annotations

from sim.verify.context import Verification
from sim.verify.deployment.deploy import deployed


def starts(context: Verification) -> None:
    """Every live step needs the workloads, so the first of them records how they start."""
    context.once(deployed)
