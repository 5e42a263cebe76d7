"""Ends what clients hold on a Redis server: a pause, replication, cached scripts, and connections that wait."""

from __future__ import annotations

from collections.abc import Container
from typing import Any

_HOLDING = {"b": "is blocked", "x": "is inside MULTI", "P": "is subscribed", "O": "runs MONITOR"}
"""By the flags of CLIENT LIST."""


def release(client: Any, spared: Container[str]) -> list[str]:
    """Returns what was held. Connections from the addresses in ``spared`` stay."""
    asked = client.pipeline(transaction=False)
    for command in (("CLIENT", "UNPAUSE"), ("REPLICAOF", "NO", "ONE"), ("SCRIPT", "FLUSH")):
        asked.execute_command(*command)
    asked.execute(raise_on_error=False)  # where a command is disabled, no test has used it either
    return close_waiting(client, spared)


def close_waiting(client: Any, spared: Container[str]) -> list[str]:
    """Closes the connections that wait, and returns what each was doing."""
    held: list[str] = []
    for one in client.client_list():
        why = [words for flag, words in _HOLDING.items() if flag in one["flags"]]
        if why and one["addr"].rpartition(":")[0] not in spared:
            client.client_kill_filter(_id=one["id"])
            held.append(f"client {one['id']} {why[0]}")
    return held
