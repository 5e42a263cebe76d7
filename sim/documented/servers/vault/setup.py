"""Initialises a new secrets store, and fills it with the stack's credentials, a policy and a login for each service."""

from __future__ import annotations

from collections.abc import Mapping

from sim.clock import Clock
from sim.documented.servers.vault.client import ENTRIES, VaultServer, VaultSession
from sim.documented.servers.vault.entries import all_entries, login_secret, operator_secret
from sim.errors import Refused
from sim.support.waiting import wait_until
from sim.topology.model import Topology
from sim.topology.names import deployment_names

_ANSWERS_S = 15.0


def set_up(vault: VaultServer, topology: Topology, secrets: Mapping[str, str], clock: Clock) -> None:
    """``secrets`` are all of the stack's, by name. The initial root token is revoked at the end."""
    root = vault.initialise()
    _wait_for(root, "auth/token/lookup-self", clock)  # it becomes the Raft leader shortly after unsealing
    operator = {"id": secrets[operator_secret(vault.name)], "policies": ["root"], "no_parent": True}
    root.request("POST", "auth/token/create", operator)
    if not root.request("GET", "sys/audit")["data"]:
        root.request("PUT", "sys/audit/stdout", {"type": "file", "options": {"file_path": "stdout"}})
    root.request("POST", f"sys/mounts/{ENTRIES}", {"type": "kv", "options": {"version": "2"}})
    root.request("POST", "sys/auth/approle", {"type": "approle"})
    stored = all_entries(topology, secrets)
    for service in deployment_names(topology):
        role = f"auth/approle/role/{service}"
        root.set_policy(service, [entry.path for entry in stored if service in entry.readers])
        root.request("POST", role, {"role_id": service, "token_policies": [service], "token_ttl": "1h"})
        root.request("POST", f"{role}/custom-secret-id", {"secret_id": secrets[login_secret(service)]})
    _wait_for(root, f"{ENTRIES}/config", clock)  # a new KV v2 mount refuses writes at first
    for entry in stored:
        root.write(entry.path, entry.filled(secrets.__getitem__))
    root.request("POST", "auth/token/revoke-self")


def _wait_for(session: VaultSession, path: str, clock: Clock) -> None:
    def answers() -> str | None:
        try:
            session.request("GET", path)
        except Refused as refusal:
            return refusal.evidence
        return None

    wait_until(answers, f"the secrets store answers {path}", clock, deadline_s=_ANSWERS_S)
