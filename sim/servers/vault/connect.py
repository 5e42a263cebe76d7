"""The client of the secrets store."""

from __future__ import annotations

from typing import Any

from sim.errors import RigError
from sim.servers.connector import Connector
from sim.servers.live import Live
from sim.servers.vault import setup
from sim.servers.vault.client import VaultServer
from sim.servers.vault.plan import KEY_FILE
from sim.servers.web import HttpAnswer, http_request
from sim.topology.model import Topology
from sim.topology.plan.model import ServerSpec

_TIMEOUT_S = 15.0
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
    setup.set_up(client(stack, server), topology, stack.secrets, stack.clock)


LIVE = Live(client=client, set_up=set_up)
