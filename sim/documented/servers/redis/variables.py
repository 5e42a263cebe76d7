"""The address and operator's account of a Redis server, for a program on this machine."""

from __future__ import annotations

from collections.abc import Mapping

from sim.topology.plan.model import LOOPBACK, ServerSpec


def variables(server: ServerSpec, ports: Mapping[str, int], secrets: Mapping[str, str]) -> Mapping[str, str]:
    return {
        "REDIS_HOST": LOOPBACK,
        "REDIS_PORT": str(ports["redis"]),
        "REDIS_USERNAME": "default",
        "REDIS_PASSWORD": secrets[server.facts["password_secret"]],
    }
