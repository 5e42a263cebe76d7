"""The single Redis server: what planning needs to know."""

from __future__ import annotations

from sim.documented.servers.kind import MIB, Kind
from sim.documented.servers.redis.plan import plan_redis
from sim.documented.servers.redis.terminal import terminal
from sim.documented.servers.redis.variables import variables

REDIS = Kind(
    name="redis",
    package=__package__,
    plan=plan_redis,
    has_documented_settings=True,
    image="redis",
    memory_bytes=16 * MIB,
    variables=variables,
    terminal=terminal,
    runs_as=(999, 1000),
    on_kubernetes="overlay",
)
