"""Loads Redis at a fixed rate, separately with one command per round trip and with pipelines, as speeds may differ."""

from __future__ import annotations

from functools import partial

from sim.checks.statistics.load_history import CONTROL, MEASURED, WARM_UP
from sim.load.open_loop import Segment
from sim.scenario import Scenario, ScenarioContext
from sim.servers.protocol import CacheServer, CacheSession

from .checks.direct import MEASURED_S, PIPELINED, judge_redis
from .direct import CONTROL_S, STALL_S, WARM_UP_S, ReconnectingSession, load_server

RATE_PER_S = 100.0
PIPELINE = 16
CONNECTIONS = 4


def run(context: ScenarioContext) -> None:
    cache = context.servers.cache()
    prefix = f"sim-load:{context.rng.getrandbits(48):012x}"
    kept = [ReconnectingSession(cache.session) for _ in range(CONNECTIONS)]
    try:
        single = [partial(_one, connection, f"{prefix}:{n}", 1) for n, connection in enumerate(kept)]
        many = [partial(_one, connection, f"{prefix}:{n}", PIPELINE) for n, connection in enumerate(kept)]
        load_server(
            context,
            cache.name,
            single,
            (Segment(WARM_UP, RATE_PER_S, WARM_UP_S), Segment(MEASURED, RATE_PER_S, MEASURED_S)),
        )
        load_server(
            context,
            cache.name,
            many,
            (Segment(PIPELINED, RATE_PER_S, MEASURED_S), Segment(CONTROL, RATE_PER_S, CONTROL_S)),
        )
    finally:
        for connection in kept:
            connection.close()
        _clear(cache, prefix)


def _one(connection: ReconnectingSession[CacheSession], prefix: str, commands: int, number: int) -> str:
    values = {f"{prefix}:{key}": f"{number}.{key}" for key in range(commands)}
    connection.use(lambda session: session.pipeline(values))
    return f"pipeline of {commands}"


def _clear(cache: CacheServer, prefix: str) -> None:
    cache.delete(*(f"{prefix}:{n}:{key}" for n in range(CONNECTIONS) for key in range(PIPELINE)))


REDIS = Scenario(
    name="throughput/redis",
    claim="Redis sustains a minimum rate of single and pipelined commands, 99 % within a second of their "
    "scheduled time.",
    section="8",
    needs=("redis",),
    run=run,
    judge=judge_redis,
    source="redis-benchmark -P; document, section 9 (alert above 1 s)",
    parameters={
        "rate_per_s": RATE_PER_S,
        "pipeline": float(PIPELINE),
        "connections": float(CONNECTIONS),
        "measured_s": MEASURED_S,
        "control_s": CONTROL_S,
        "stall_s": STALL_S,
    },
)
