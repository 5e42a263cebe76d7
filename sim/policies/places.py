"""Formats the sources and destinations of the table for people: pods grouped by namespace, and addresses."""

from __future__ import annotations

import ipaddress
from collections import defaultdict
from collections.abc import Iterable


def listed(places: Iterable[str]) -> str:
    """``shop/a, b; monitoring/c``: each namespace is named once."""
    return "; ".join(
        f"{namespace}/{names}" if namespace else names
        for namespace, members in by_namespace(places).items()
        for names in [", ".join(split_place(place)[1] for place in members)]
    )


def by_namespace(places: Iterable[str]) -> dict[str, list[str]]:
    groups: dict[str, list[str]] = defaultdict(list)
    for place in places:
        groups[split_place(place)[0]].append(place)
    return groups


def split_place(place: str) -> tuple[str, str]:
    """Split into namespace and name; an address has no namespace. A placeholder's namespace may contain a slash."""
    bracket = place.find("/[")
    at = bracket if bracket >= 0 else place.rfind("/")
    if at < 0:
        return "", f"outside ({place})"
    return ("", place) if _is_block(place) else (place[:at], place[at + 1 :])


def _is_block(place: str) -> bool:
    if not ("." in place or ":" in place):  # namespace names contain neither
        return False
    try:
        ipaddress.ip_network(place, strict=False)
    except ValueError:
        return False
    return True
