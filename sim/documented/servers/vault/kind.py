"""The secrets store: its row in the table of kinds."""

from __future__ import annotations

from sim.documented.servers.kind import MIB, HttpReadiness, Kind
from sim.documented.servers.vault.terminal import terminal
from sim.documented.servers.vault.variables import variables

HEALTH = "/v1/sys/health?uninitcode=200"

VAULT = Kind(
    name="vault",
    package=__package__,
    image="vault",
    memory_bytes=100 * MIB,
    readiness=HttpReadiness("http", HEALTH),
    variables=variables,
    terminal=terminal,
    on_request=True,
)
