"""Selects the numbers of a record that measure performance, and says whether lower or higher is better."""

from __future__ import annotations

import re
from enum import StrEnum

NEIGHBOUR = "neighbour_"
"""Prefix for the same figure of an unchanged service, measured at the same time.

The machine affects both services equally, so a figure with a neighbour is compared as a multiple of it.
"""


class Better(StrEnum):
    LOWER = "lower"
    HIGHER = "higher"


_MERITS = (
    (re.compile(r"(?:.*_)?p\d+_ms|(?:.*_)?mean_ms|(?:.*_)?(?:rto|outage|recovery|failover)_(?:ms|s)"), Better.LOWER),
    (re.compile(r"(?:.*_)?cpu_ms_per_request"), Better.LOWER),
    (re.compile(r"(?:.*_)?(?:achieved|knee|sustained|throughput|goodput)_per_s"), Better.HIGHER),
)
# These describe the rig or its deliberate faults, not the platform.
_OWN = re.compile(r"(?:generator|control|neighbour|offered|simulated|predicted)_.*")


def merit(name: str) -> Better | None:
    """Whether lower or higher is better; None if the number does not measure performance (counts, bounds, the rig)."""
    if _OWN.fullmatch(name):
        return None
    return next((better for pattern, better in _MERITS if pattern.fullmatch(name)), None)


def asked_merit(name: str) -> Better:
    """Like ``merit``, for a number that the user named: for rates higher is better, for all others lower."""
    return merit(name) or (Better.HIGHER if name.endswith("_per_s") else Better.LOWER)
