"""The secrets store: what planning needs to know."""

from __future__ import annotations

from sim.documented.servers.kind import MIB, HttpReadiness, Kind
from sim.documented.servers.vault.plan import HEALTH, plan_vault
from sim.documented.servers.vault.terminal import terminal
from sim.documented.servers.vault.variables import variables

VAULT = Kind(
    name="vault",
    package=__package__,
    plan=plan_vault,
    image="vault",
    memory_bytes=100 * MIB,
    readiness=HttpReadiness("http", HEALTH),
    variables=variables,
    terminal=terminal,
    on_request=True,
)
