"""What identifies an object."""

from __future__ import annotations

from sim.topology.marked_yaml import Plain
from sim.topology.object_id import ObjectId

Objects = dict[ObjectId, dict[str, Plain]]
