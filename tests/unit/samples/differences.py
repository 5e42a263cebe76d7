"""Compares a server's settings with the document's, and with the differences that its plan declares."""

from __future__ import annotations

from collections.abc import Mapping
from fnmatch import fnmatchcase

from sim.topology.plan.model import Plan, ServerSpec


def undeclared(plan: Plan, server: ServerSpec, actual: Mapping[str, str], documented: Mapping[str, str]) -> list[str]:
    """Names the settings that differ without a declaration. Values are left out, since some are secrets."""
    patterns: list[str] = []
    for departure in plan.departures:
        if departure.server in {server.name, server.app, server.kind}:
            patterns += departure.settings
    found = []
    for name in sorted({*actual, *documented}):
        value = actual.get(name, "absent")
        is_declared = any(fnmatchcase(f"{name}={value}" if "=" in pattern else name, pattern) for pattern in patterns)
        if value != documented.get(name, "absent") and not is_declared:
            found.append(name)
    return found
