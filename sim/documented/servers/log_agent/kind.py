"""The log agent: what planning needs to know."""

from __future__ import annotations

from sim.documented.servers.kind import MIB, HttpReadiness, Kind
from sim.documented.servers.log_agent.plan import HEALTH, plan_log_agent

LOG_AGENT = Kind(
    name="log-agent",
    package=__package__,
    plan=plan_log_agent,
    image="log-agent",
    memory_bytes=12 * MIB,
    readiness=HttpReadiness("http", HEALTH),
    own_software="syslog-ng",
    workload="DaemonSet",
    on_kubernetes="beside",
)
