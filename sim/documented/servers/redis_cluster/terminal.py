"""``redis-cli`` in a node's own pod, logged in, and following redirections to the other nodes."""

from __future__ import annotations

from collections.abc import Mapping

from sim.documented.servers.redis.terminal import terminal as single_terminal
from sim.topology.plan.model import ServerSpec


def terminal(
    server: ServerSpec, secrets: Mapping[str, str], administrator: bool
) -> tuple[tuple[str, ...], dict[str, str]]:
    command, environment = single_terminal(server, secrets, administrator)
    return (*command, "-c"), environment
