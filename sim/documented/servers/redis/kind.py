"""The single Redis server: its row in the table of kinds."""

from __future__ import annotations

from sim.documented.servers.kind import MIB, Kind
from sim.documented.servers.redis.terminal import terminal
from sim.documented.servers.redis.variables import variables

REDIS = Kind(
    name="redis",
    package=__package__,
    has_documented_settings=True,
    image="redis",
    memory_bytes=16 * MIB,
    variables=variables,
    terminal=terminal,
    runs_as=(999, 1000),
    on_kubernetes="overlay",
)
