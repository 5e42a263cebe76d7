"""What a backup costs shoppers: their latency while ``sim backup`` runs, beside the same load just before it."""

from __future__ import annotations

import time
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import docker
from sim.scenarios.platform.shoppers import enrol

from sim.checks.statistics.percentiles import percentile
from sim.documented.containers.stack import open_stack
from sim.faults.by_hand import context_on
from sim.topology.load import load_topology
from tests.bench.http_load import Sample, Target, http_latencies
from tests.bench.measuring import STACK, Figure, keep, sim, timed

_PATH = "/api/baskets/current"
"""Read from MySQL every time, unlike the catalogue."""
_RATE_PER_S = 40.0
"""Below the rate limit of one customer."""
_CONNECTIONS = 32
_WARM_UP_S = 5.0


def measure(client: docker.DockerClient, pairs: int, reports: Path) -> None:
    """All eleven databases are backed up. Only the requests that were due during a backup count for it."""
    measured: list[dict[str, float]] = []
    topology = load_topology()
    only = ",".join(("gateway", "auth", "baskets", "minio", *(one.deployment for one in topology.databases.values())))
    try:
        sim("up", "--stack", STACK, "--env", "production", "--limits", "none", "--only", only)
        stack = open_stack(client, STACK)
        token = enrol(context_on(stack, topology, stack.clock)).token
        gateway = stack.plan.of_kind("gateway")[0]
        target = Target(gateway.address, gateway.port("http").number, _PATH, f"Authorization: Bearer {token}\r\n")
        http_latencies(target, _RATE_PER_S, _WARM_UP_S, _CONNECTIONS)
        turn_s = timed(_back_up).wall_s
        for _ in range(pairs):
            measured.append(_pair(target, turn_s))
            print(measured[-1], flush=True)
    finally:
        sim("down", "--stack", STACK)
    figures = (
        Figure("p99 during a backup ÷ before it", "≤", 1.1, [m["during_ms"] / m["before_ms"] for m in measured]),
        Figure("answers that were not 200", "≤", 0, [m["refused"] for m in measured]),
    )
    keep("Backup", figures, {"pairs": measured}, reports)


def _back_up() -> None:
    sim("backup", "--stack", STACK)


def _pair(target: Target, turn_s: float) -> dict[str, float]:
    before = http_latencies(target, _RATE_PER_S, turn_s, _CONNECTIONS)
    with ThreadPoolExecutor(1) as pool:
        began_s, backup = time.monotonic(), pool.submit(timed, _back_up)
        samples = http_latencies(target, _RATE_PER_S, turn_s, _CONNECTIONS)
        backup_s = backup.result().wall_s
    during = [sample for sample in samples if sample.intended_s < began_s + backup_s]
    return {
        "before_ms": _p99_ms(before),
        "during_ms": _p99_ms(during),
        "backup_s": backup_s,
        "refused": sum(sample.status != 200 for sample in (*before, *during)),
    }


def _p99_ms(samples: Sequence[Sample]) -> float:
    return 1000 * percentile(sorted(sample.latency_s for sample in samples), 0.99)
