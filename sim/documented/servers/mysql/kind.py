"""The services' own MySQL servers: its row in the table of kinds."""

from __future__ import annotations

from sim.documented.servers.kind import MIB, Kind
from sim.documented.servers.mysql.terminal import terminal
from sim.documented.servers.mysql.variables import variables

MYSQL = Kind(
    name="mysql",
    package=__package__,
    has_documented_settings=True,
    image="mysql",
    memory_bytes=260 * MIB,
    variables=variables,
    terminal=terminal,
    runs_as=(999, 999),
    on_kubernetes="overlay",
)
