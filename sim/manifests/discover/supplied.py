"""How the servers are known that sim starts in place of those outside the cluster."""

from __future__ import annotations

from sim.support.object_id import ObjectId

SUPPLIED_NAMESPACE = "sim-supplied"
OUTSIDE_NAMES = "sim.local/outside-names"
"""An annotation of their Services: the host names and addresses that lead there, with commas between them."""
MADE_UP_DOMAIN = "sim.internal"
"""Of the hosts that sim makes up. Only those of its servers resolve."""


def is_supplied(subject: ObjectId | str) -> bool:
    """Whether the object, or the subject of a result, belongs to such a server."""
    return f" {SUPPLIED_NAMESPACE}/" in str(subject)
