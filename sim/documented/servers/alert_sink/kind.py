"""sim's receiver of notifications: its row in the table of kinds."""

from __future__ import annotations

from sim.documented.servers.kind import MIB, HttpReadiness, Kind

ALERT_SINK = Kind(
    name="alert-sink",
    package=__package__,
    image="alert-sink",
    memory_bytes=32 * MIB,
    readiness=HttpReadiness("http", "/deliveries"),
    own_software="alert-sink",
)
