"""sim's receiver of notifications: what planning needs to know."""

from __future__ import annotations

from sim.documented.servers.alert_sink.plan import plan_alert_sink
from sim.documented.servers.kind import MIB, HttpReadiness, Kind

ALERT_SINK = Kind(
    name="alert-sink",
    package=__package__,
    plan=plan_alert_sink,
    image="alert-sink",
    memory_bytes=32 * MIB,
    readiness=HttpReadiness("http", "/deliveries"),
    own_software="alert-sink",
)
