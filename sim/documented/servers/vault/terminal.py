"""``sim shell vault kv get secret/tokens/jwt``: the store's own client, as its operator."""

from __future__ import annotations

from collections.abc import Mapping

from sim.topology.plan.model import ServerSpec


def terminal(
    server: ServerSpec, secrets: Mapping[str, str], _administrator: bool
) -> tuple[tuple[str, ...], dict[str, str]]:
    address, token = f"http://127.0.0.1:{server.port('http').number}", secrets[server.facts["token_secret"]]
    return (server.facts["program"],), {"VAULT_ADDR": address, "VAULT_TOKEN": token}
