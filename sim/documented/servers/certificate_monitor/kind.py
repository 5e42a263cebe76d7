"""The monitor of certificates: its row in the table of kinds."""

from __future__ import annotations

from sim.documented.servers.kind import MIB, HttpReadiness, Kind

CERTIFICATE_MONITOR = Kind(
    name="certificate-monitor",
    package=__package__,
    image="alert-sink",
    memory_bytes=16 * MIB,
    readiness=HttpReadiness("metrics", "/"),
    on_request=True,
)
