"""A static web server: its row in the table of kinds."""

from __future__ import annotations

from sim.documented.servers.kind import MIB, HttpReadiness, Kind
from tests.unit.samples.static_web.plan import KIND

STATIC_WEB = Kind(
    name=KIND,
    package=__package__,
    image=KIND,
    memory_bytes=8 * MIB,
    readiness=HttpReadiness("http", "/"),
)
