"""The command line client in a Redis server's own pod, logged in.

The password is passed as an environment variable, because arguments are visible in the process list.
"""

from __future__ import annotations

from collections.abc import Mapping

from sim.topology.plan.model import ServerSpec


def terminal(
    server: ServerSpec, secrets: Mapping[str, str], _administrator: bool
) -> tuple[tuple[str, ...], dict[str, str]]:
    port = str(server.port("redis").number)
    return ("redis-cli", "-p", port), {"REDISCLI_AUTH": secrets[server.facts["password_secret"]]}
