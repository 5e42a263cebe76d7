"""What the checks know of a drill. It is recorded with each injection, so that they need no table of drills."""

from __future__ import annotations

from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class DrillFacts:
    """``when`` ends the sentence "Rows were lost when …". ``not_back`` says that the workload did not recover.

    ``replaces_pod``: the pod is shut down and a new one is created. Otherwise its container crashes and restarts.
    ``all_at_once_fix`` is for a workload that loses all its pods at the same time.
    """

    when: str
    replaces_pod: bool = True
    not_back: str = ""
    all_at_once_fix: str = ""
