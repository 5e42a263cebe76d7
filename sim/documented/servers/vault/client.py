"""The client of Vault's HTTP API, which OpenBao has as well."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from typing import Any

from sim.servers.web import HttpAnswer

Call = Callable[[str, str, str, Any], HttpAnswer]
"""(method, path below ``/v1/``, token, body) → the answer. Raises Unreachable without one."""

ENTRIES = "secret"
"""Where the entries are mounted."""
LOGIN = "auth/approle/login"
_NO_CONTENT = 204


class VaultServer:
    """Implements :class:`sim.documented.servers.vault.protocol.SecretsStore`.

    ``keep_key`` puts the unseal key where the server finds it when it starts again.
    """

    def __init__(self, name: str, call: Call, keep_key: Callable[[str], None]) -> None:
        self.name = name
        self.call = call
        self._keep_key = keep_key

    def log_in(self, service: str, secret_id: str) -> VaultSession:
        login = {"role_id": service, "secret_id": secret_id}
        return self.session(self.call("POST", LOGIN, "", login).json()["auth"]["client_token"])

    def session(self, token: str) -> VaultSession:
        return VaultSession(self.call, token)

    def initialise(self) -> VaultSession:
        """Initialise and unseal a new server; returns a session with its root token."""
        created = self.call("PUT", "sys/init", "", {"secret_shares": 1, "secret_threshold": 1}).json()
        key = str(created["keys"][0])
        self._keep_key(key)
        self.call("PUT", "sys/unseal", "", {"key": key}).json()
        return self.session(created["root_token"])


class VaultSession:
    """Implements :class:`sim.documented.servers.vault.protocol.SecretsSession`."""

    def __init__(self, call: Call, token: str) -> None:
        self._call = call
        self._token = token

    def request(self, method: str, path: str, body: Any = None) -> Any:
        """The response's JSON, None if it has no body. Raises Refused for any error."""
        answer = self._call(method, path, self._token, body)
        return None if answer.status == _NO_CONTENT else answer.json()

    def read(self, path: str) -> Mapping[str, str]:
        found: Mapping[str, str] = self.request("GET", f"{ENTRIES}/data/{path}")["data"]["data"]
        return found

    def write(self, path: str, properties: Mapping[str, str]) -> int:
        return int(self.request("POST", f"{ENTRIES}/data/{path}", {"data": dict(properties)})["data"]["version"])

    def names(self, folder: str) -> tuple[str, ...]:
        return tuple(self.request("LIST", f"{ENTRIES}/metadata/{folder}")["data"]["keys"])

    def set_policy(self, service: str, paths: Iterable[str]) -> None:
        rules = "".join(f'path "{ENTRIES}/data/{path}" {{ capabilities = ["read"] }}\n' for path in paths)
        self.request("PUT", f"sys/policies/acl/{service}", {"policy": rules})

    def seal(self) -> None:
        self.request("PUT", "sys/seal")
