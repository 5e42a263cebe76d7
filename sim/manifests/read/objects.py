"""Objects by what identifies them."""

from __future__ import annotations

from collections.abc import Mapping

from sim.support.marked_yaml import Plain
from sim.support.object_id import ObjectId
from sim.support.plain import at

Objects = dict[ObjectId, dict[str, Plain]]
LAST_APPLIED = "kubectl.kubernetes.io/last-applied-configuration"
GENERATED = "sim.local/generated"
"""A Secret's annotation: the keys, with commas between them, whose real values sim does not know."""


def generated_keys(secret: Mapping[str, Plain]) -> list[str]:
    return str(at(secret, "metadata", "annotations", GENERATED) or "").split(",")
