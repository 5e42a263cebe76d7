"""Fail2Ban: its row in the table of kinds."""

from __future__ import annotations

from sim.documented.servers.fail2ban.terminal import terminal
from sim.documented.servers.kind import MIB, ExecReadiness, Kind

READY = (
    "sh",
    "-c",
    "test -S /run/fail2ban/fail2ban.sock && fail2ban-client status | grep 'Jail list:[[:space:]]*[a-z0-9]'",
)
"""The server answers before it has loaded its jails, so the probe waits for one."""

FAIL2BAN = Kind(
    name="fail2ban",
    package=__package__,
    image="fail2ban",
    memory_bytes=20 * MIB,
    readiness=ExecReadiness(READY),
    terminal=terminal,
    sidecar_of="traefik",
)
