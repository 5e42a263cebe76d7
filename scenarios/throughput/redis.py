"""Loads Redis with one write for each round trip, at its objective's rate and then at a rising one."""

from __future__ import annotations

from functools import partial

from sim.documented.objective_keys import server_keys
from sim.scenario import Scenario, ScenarioContext
from sim.servers.protocol import CacheSession

from .checks.servers import judge_redis
from .direct import ReconnectingSession
from .measuring import STAGE_S, STEADY_S, announce, measure
from .server_flow import server_flow

RATE_PER_S = 100.0
CONNECTIONS = 8


def run(context: ScenarioContext) -> None:
    cache = context.servers.cache()
    server = context.plan.server(cache.name)
    announce(context, [server.app])
    prefix = f"sim-load:{context.rng.getrandbits(48):012x}"
    kept = {f"{prefix}:{number}": ReconnectingSession(cache.session) for number in range(CONNECTIONS)}
    try:
        workers = [partial(_one, connection, key) for key, connection in kept.items()]
        measure(context, server_flow(context, [server], workers, "writes", RATE_PER_S))
    finally:
        for connection in kept.values():
            connection.close()
        cache.delete(*kept)


def _one(connection: ReconnectingSession[CacheSession], key: str, number: int) -> str:
    connection.use(lambda session: session.pipeline({key: str(number)}))
    return "write"


REDIS = Scenario(
    name="throughput/redis",
    claim="Redis meets its objective for writes, and is no slower than in an earlier run.",
    section="8",
    needs=("redis",),
    run=run,
    judge=judge_redis,
    source="redis-benchmark; document, section 9 (alert above 1 s)",
    parameters={"rate_per_s": RATE_PER_S, "connections": float(CONNECTIONS), "steady_s": STEADY_S, "stage_s": STAGE_S},
    objective_keys=partial(server_keys, "redis"),
)
