"""What one drill has found out, and spares a later one time. All copies share it."""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass, field

from sim.support.object_id import ObjectId

Link = tuple[ObjectId, str]
"""An application and its peer."""


@dataclass(slots=True)
class Learned:
    serves_without: dict[tuple[ObjectId, ObjectId], bool] = field(default_factory=dict)
    """By client and dependency: whether a request or a journey of the client's worked in that outage."""
    receiving: dict[frozenset[ObjectId], Counter[Link]] = field(default_factory=dict)
    """By the applications that were watched: how many pods of each link kept receiving data."""
