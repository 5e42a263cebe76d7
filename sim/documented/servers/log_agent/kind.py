"""The log agent: its row in the table of kinds."""

from __future__ import annotations

from sim.documented.servers.kind import MIB, HttpReadiness, Kind

HEALTH = "/cgi-bin/health"

LOG_AGENT = Kind(
    name="log-agent",
    package=__package__,
    image="log-agent",
    memory_bytes=12 * MIB,
    readiness=HttpReadiness("http", HEALTH),
    own_software="syslog-ng",
    workload="DaemonSet",
    on_kubernetes="beside",
)
