"""What the ingress and the secrets store cost: memory, start-up time, and throughput and latency through Traefik.

Each pair starts the whole stack once without these servers and once with them. On the second stack the same request
goes straight to the gateway and through Traefik with TLS, in short turns. Both sides spread their requests over many
client addresses, so that no rate limit applies. The knee is the rate that the gateway carries when saturated.
"""

from __future__ import annotations

import ssl
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Final

import docker

from sim.checks.statistics.percentiles import percentile
from sim.documented.backends.preparing import complete_plan
from sim.documented.containers.stack import DocumentedStack, open_stack
from sim.servers.traefik.certificate import authority_of
from sim.topology.load import read_topology_file
from tests.bench.http_load import Ingress, Target, http_latencies, http_rate
from tests.bench.measuring import STACK, Figure, keep, sim, timed, usages

_KINDS: Final = ("traefik", "fail2ban", "vault", "acme-server")
_PATH: Final = "/api/payments/ping"
_UNDER_WAY: Final = 32
_CONNECTIONS: Final = 256
_WARM_UP_S: Final = 2.0
_TURN_S: Final = 3.0
_STRAIGHT, _TRAEFIK = "straight", "traefik"
_TURNS: Final = ((_STRAIGHT, _TRAEFIK), (_TRAEFIK, _STRAIGHT))
_OK: Final = 200

Turn = Mapping[str, Mapping[str, float]]
"""Side → its figures."""


def measure(client: docker.DockerClient, pairs: int, reports: Path) -> None:
    servers = complete_plan(read_topology_file(None), "development").servers
    others = ",".join(s.name for s in servers if s.kind not in {*_KINDS, "certificate-monitor"})
    starts: list[dict[str, float]] = []
    turns: list[Turn] = []
    for number in range(pairs):
        start: dict[str, float] = {}
        for with_them in (False, True) if number % 2 == 0 else (True, False):
            try:
                if with_them:
                    start["with_s"] = _up_s("--with", "vault,acme-server")
                    stack = open_stack(client, STACK)
                    start["idle_mib"] = _memory_mib(client, stack)
                    turns += _turns(stack)
                    start["loaded_mib"] = _memory_mib(client, stack)
                else:
                    start["without_s"] = _up_s("--only", others)
            finally:
                sim("down", "--stack", STACK)
        print({key: round(value, 1) for key, value in start.items()}, flush=True)
        starts.append(start)
    keep("Ingress", _figures(starts, turns), {"starts": starts, "turns": turns}, reports)


def _figures(starts: Sequence[Mapping[str, float]], turns: Sequence[Turn]) -> tuple[Figure, ...]:
    def ratios(key: str) -> list[float]:
        return [turn[_TRAEFIK][key] / turn[_STRAIGHT][key] for turn in turns]

    return (
        Figure("Traefik, Fail2Ban, secrets store and ACME server, MiB", "≤", 150, [s["idle_mib"] for s in starts]),
        Figure("the same after the load, MiB", "≤", 150, [s["loaded_mib"] for s in starts]),
        Figure("start-up that they add, s", "≤", 3, [s["with_s"] - s["without_s"] for s in starts]),
        Figure("requests through Traefik ÷ straight, at half the knee", "≥", 0.85, ratios("half_per_s")),
        Figure(
            "p99 that Traefik adds at half the knee, ms",
            "≤",
            5,
            [turn[_TRAEFIK]["p99_ms"] - turn[_STRAIGHT]["p99_ms"] for turn in turns],
        ),
        Figure("requests through Traefik ÷ straight, saturated", "≥", 0, ratios("saturated_per_s")),
        Figure("the knee, requests a second", "≥", 0, [turn[_STRAIGHT]["saturated_per_s"] for turn in turns]),
        Figure("answers that were not 200", "≤", 0, [side["refused"] for turn in turns for side in turn.values()]),
    )


def _up_s(*words: str) -> float:
    return timed(lambda: sim("up", "--stack", STACK, "--limits", "none", *words)).wall_s


def _memory_mib(client: docker.DockerClient, stack: DocumentedStack) -> float:
    """Their pause containers included, whose names contain the server's."""
    names = [server.name for kind in _KINDS for server in stack.plan.of_kind(kind)]
    return sum(one.memory_bytes for one in usages(client) if any(name in one.server for name in names)) / 2**20


def _targets(stack: DocumentedStack) -> Mapping[str, Target]:
    gateway, (traefik,) = stack.plan.of_kind("gateway")[0], stack.plan.of_kind("traefik")
    context = ssl.create_default_context(cadata=authority_of(stack.secrets[traefik.facts["certificate_secret"]]))
    ingress = Ingress(traefik.facts["host"], context)
    return {
        _STRAIGHT: Target(gateway.address, gateway.port("http").number, _PATH),
        _TRAEFIK: Target(traefik.address, traefik.port("https").number, _PATH, ingress=ingress),
    }


def _turns(stack: DocumentedStack) -> list[Turn]:
    targets, each = _targets(stack), _CONNECTIONS // _UNDER_WAY
    for target in targets.values():
        http_rate(target, _UNDER_WAY, _WARM_UP_S, each)
    turns: list[Turn] = []
    for sides in _TURNS:
        saturated = {side: http_rate(targets[side], _UNDER_WAY, _TURN_S, each) for side in sides}
        half_per_s = saturated[_STRAIGHT][0] / 2
        turns.append({side: _side(targets[side], half_per_s, *saturated[side]) for side in sides})
    return turns


def _side(target: Target, half_per_s: float, saturated_per_s: float, refused: int) -> Mapping[str, float]:
    """Open loop: a side that falls behind takes longer for the same requests, which lowers its rate."""
    samples = http_latencies(target, half_per_s, _TURN_S, _CONNECTIONS)
    served = sum(sample.status == _OK for sample in samples)
    lasted_s = max(s.intended_s + s.latency_s for s in samples) - min(s.intended_s for s in samples)
    return {
        "saturated_per_s": saturated_per_s,
        "half_per_s": served / lasted_s,
        "p99_ms": 1000 * percentile(sorted(sample.latency_s for sample in samples), 0.99),
        "refused": refused + len(samples) - served,
    }
