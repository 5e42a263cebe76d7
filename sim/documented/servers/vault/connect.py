"""The client of the secrets store."""

from __future__ import annotations

import json
from collections.abc import Mapping
from dataclasses import replace
from typing import Any

from sim.documented.servers.connector import Connector
from sim.documented.servers.live import Live
from sim.documented.servers.vault import setup
from sim.documented.servers.vault.client import VaultServer
from sim.documented.servers.vault.plan import DATA_PATH, KEY_FILE
from sim.errors import RigError
from sim.servers.web import HttpAnswer, http_request
from sim.topology.model import Topology
from sim.topology.plan.model import FileSpec, ServerSpec

_TIMEOUT_S = 15.0
_KEY_SECRET = "VAULT_UNSEAL_KEY"  # noqa: S105 - its name
_KEEP = f'umask 077 && printf \'{{"key": "%s"}}\' "$KEY" > {KEY_FILE}'


def client(stack: Connector, server: ServerSpec) -> VaultServer:
    endpoint = stack.port(server, "http")

    def call(method: str, path: str, token: str, body: Any) -> HttpAnswer:
        headers = {"X-Vault-Token": token} if token else {}
        return http_request(
            method, f"http://{endpoint()}/v1/{path}", headers=headers, json_body=body, timeout_s=_TIMEOUT_S
        )

    def keep_key(key: str) -> None:
        code, output = stack.execute(server.name, ("sh", "-c", _KEEP), {"KEY": key})
        if code:
            raise RigError(f"{server.name} cannot keep its unseal key.", evidence=output[-300:])

    return VaultServer(server.name, call, keep_key)


def set_up(stack: Connector, server: ServerSpec, topology: Topology) -> None:
    if _KEY_SECRET not in stack.secrets:  # else it comes from a snapshot, with all that the set-up has made
        setup.set_up(client(stack, server), topology, stack.secrets, stack.clock)


def for_snapshot(stack: Connector, server: ServerSpec) -> tuple[ServerSpec, Mapping[str, str]]:
    """Its storage is encrypted, so a copy needs the unseal key, which lies beside that directory."""
    code, key = stack.execute(server.name, ("cat", KEY_FILE), {})
    if code:
        raise RigError(f"The unseal key of {server.name} cannot be read.", evidence=key[-300:])
    others = (file for file in server.files if file.path != KEY_FILE)
    files = (*others, FileSpec(KEY_FILE, f'{{"key": "${{{_KEY_SECRET}}}"}}'))
    return replace(server, data_path=DATA_PATH, files=files), {_KEY_SECRET: json.loads(key)["key"]}


LIVE = Live(client=client, set_up=set_up, for_snapshot=for_snapshot)
