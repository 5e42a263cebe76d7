"""The single Redis server: what planning needs to know."""

from __future__ import annotations

from sim.servers.kind import MIB, Kind
from sim.servers.redis.plan import plan_redis
from sim.servers.redis.terminal import terminal
from sim.servers.redis.variables import variables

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
