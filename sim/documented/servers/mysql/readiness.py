"""MySQL's readiness: its handshake packet, then the application's login."""

from __future__ import annotations

from collections.abc import Mapping

from sim.documented.servers.readiness import greeting, login_result, staged
from sim.servers.endpoint import PortLookup, Probe
from sim.servers.mysql.driver import mysql_login
from sim.topology.plan.model import ServerSpec


def login_probe(server: ServerSpec, endpoint: PortLookup, secrets: Mapping[str, str]) -> Probe:
    facts = server.facts
    password = secrets[facts["password_secret"]]
    return staged(
        lambda: greeting(endpoint("mysql"), b"", is_handshake),
        lambda: login_result(mysql_login(server.name, endpoint("mysql"), facts["user"], password, facts["schema"])),
    )


def is_handshake(answer: bytes) -> bool:
    """A handshake packet of protocol version 10, after the four-byte header."""
    return len(answer) > 4 and answer[4] == 10


PROBE = login_probe
