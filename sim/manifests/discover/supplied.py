"""How the servers are known that sim starts in place of those outside the cluster."""

from __future__ import annotations

from sim.support.object_id import ObjectId

SUPPLIED_NAMESPACE = "sim-supplied"
OUTSIDE_NAMES = "sim.local/outside-names"
"""An annotation of their Services: the host names and addresses that lead there, with commas between them."""
DESCRIBED_AS = "sim.local/described-as"
"""A label of the pods that run what the settings describe: a ``CONTAINER`` of the team's, or canned ``ANSWERS``."""
CONTAINER, ANSWERS = "container", "answers"
BUILT_IMAGES = "built.invalid/"
"""The start of the images that are always built for such a container. No registry has that domain."""
MADE_UP_DOMAIN = "sim.internal"
"""Of the hosts that sim makes up. Only those of its servers resolve."""


def is_supplied(subject: ObjectId | str) -> bool:
    """Whether the object, or the subject of a result, belongs to such a server."""
    return f" {SUPPLIED_NAMESPACE}/" in str(subject)
