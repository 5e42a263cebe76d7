"""The environment variables with which a program on this machine connects to a MySQL server."""

from __future__ import annotations

from collections.abc import Mapping

from sim.topology.plan.model import LOOPBACK, ServerSpec


def variables(server: ServerSpec, ports: Mapping[str, int], secrets: Mapping[str, str]) -> Mapping[str, str]:
    facts = server.facts
    return {
        "DB_HOST": LOOPBACK,
        "DB_PORT": str(ports["mysql"]),
        "DB_DATABASE": facts["schema"],
        "DB_USERNAME": facts["user"],
        "DB_PASSWORD": secrets[facts["password_secret"]],
    }
