"""Fail2Ban: what planning needs to know."""

from __future__ import annotations

from sim.documented.servers.fail2ban.plan import READY, plan_fail2ban
from sim.documented.servers.fail2ban.terminal import terminal
from sim.documented.servers.kind import MIB, ExecReadiness, Kind

FAIL2BAN = Kind(
    name="fail2ban",
    package=__package__,
    plan=plan_fail2ban,
    image="fail2ban",
    memory_bytes=20 * MIB,
    readiness=ExecReadiness(READY),
    terminal=terminal,
    sidecar_of="traefik",
)
