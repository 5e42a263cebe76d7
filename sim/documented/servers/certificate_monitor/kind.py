"""The monitor of certificates: what planning needs to know."""

from __future__ import annotations

from sim.documented.servers.certificate_monitor.plan import plan_certificate_monitor
from sim.documented.servers.kind import MIB, HttpReadiness, Kind

CERTIFICATE_MONITOR = Kind(
    name="certificate-monitor",
    package=__package__,
    plan=plan_certificate_monitor,
    image="alert-sink",
    memory_bytes=16 * MIB,
    readiness=HttpReadiness("metrics", "/"),
    on_request=True,
)
