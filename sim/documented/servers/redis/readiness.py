"""Redis' readiness: an answer to PING, then one with the operator's password."""

from __future__ import annotations

from collections.abc import Mapping

from sim.documented.servers.readiness import greeting, login_result, staged
from sim.servers.endpoint import PortLookup, Probe
from sim.servers.redis.client import redis_ping
from sim.topology.plan.model import ServerSpec

_HELLO = b"PING\r\n"


def login_probe(server: ServerSpec, endpoint: PortLookup, secrets: Mapping[str, str]) -> Probe:
    password = secrets[server.facts["password_secret"]]
    return staged(
        lambda: greeting(endpoint("redis"), _HELLO, is_loaded),
        lambda: login_result(redis_ping(server.name, endpoint("redis"), password)),
    )


def is_loaded(answer: bytes) -> bool:
    """``+PONG``, or an error other than ``-LOADING``: ``-NOAUTH`` also shows that the server answers."""
    return answer[:1] in b"+-" and not answer.startswith(b"-LOADING")


PROBE = login_probe
