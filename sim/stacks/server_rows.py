"""A stack's servers as sim status and the reports list them."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass

from sim.verdict import Fidelity


@dataclass(frozen=True, slots=True)
class ServerRow:
    """One server of a stack.

    ``ports``: name → published loopback port; ``ready_at_s`` is in seconds since the startup began. ``stack`` is set
    only when a run had several stacks, which have servers of the same names.
    """

    name: str
    kind: str
    namespace: str
    app: str
    state: str
    address: str
    ports: Mapping[str, int]
    fidelity: Fidelity
    section: str
    ready_at_s: float | None = None
    stack: str = ""


@dataclass(frozen=True, slots=True)
class StartupSpan:
    """When a server was created, started and ready, in seconds since the startup began; None when it never was.

    ``stack`` is set only when a run had several stacks; each counts from its own start.
    """

    server: str
    create_s: float
    start_s: float | None = None
    ready_s: float | None = None
    stack: str = ""
