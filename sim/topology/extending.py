"""``extends``: a file with only its differences from a packaged one, as a JSON merge patch (RFC 7386)."""

from __future__ import annotations

from collections.abc import Mapping

from sim.support.marked_yaml import Plain
from sim.support.plain import at, entries

EXTENDS = "extends"
PROMISES = "promises"

BASES: Mapping[str, dict[str, Plain]] = {
    "ecommerce": {},
    "ecommerce-servers": {
        "services": None,
        "databases": None,
        "objectStore": {"buckets": []},
        "autoscaling": None,
        "disruptionBudgets": None,
    },
}
"""Name → how it differs from the packaged file."""
EXTENDS_DESCRIPTION = (
    "Inherits from a packaged topology, so that this file holds only the differences. `ecommerce` is the documented"
    " platform; `ecommerce-servers` is the same without services, databases and buckets. Mappings are merged key by"
    " key, a key without a value is removed, and a list replaces the inherited one."
)


def merged(base: Plain, patch: Plain) -> Plain:
    """Mappings are merged key by key, a key without a value is removed, and any other value replaces the base's."""
    if not isinstance(patch, dict):
        return patch
    found = dict(base) if isinstance(base, dict) else {}
    for key, value in patch.items():
        if value is None:
            found.pop(key, None)
        else:
            found[key] = merged(found.get(key), value)
    return found


def extended(packaged: Plain, base: str, own: dict[str, Plain]) -> Plain:
    """The whole topology's data, without the key ``extends``."""
    whole = merged(merged(packaged, BASES[base]), {"services": {}, "databases": {}})
    if BASES[base]:  # it is for another platform, whose owner has no such document to change
        unranked = [merged(entry, {"damage": None}) for entry in entries(at(whole, "contradictions"))]
        whole = merged(whole, {"contradictions": unranked})
        return merged(whole, {**own, EXTENDS: None})
    # Stacks and runs store the merged data, which must still say whose promises it has to keep.
    return merged(whole, {**own, EXTENDS: None, PROMISES: base})
