"""Vault in memory: as much of its HTTP API as the client uses, with policies, logins by AppRole and the audit log."""

from __future__ import annotations

import json
import re
from collections.abc import Mapping
from dataclasses import dataclass, field
from fnmatch import fnmatchcase
from typing import Any

from sim.documented.servers.vault.client import ENTRIES, LOGIN, VaultServer
from sim.documented.servers.vault.setup import set_up
from sim.servers.web import HttpAnswer
from sim.topology.plan.model import ServerSpec
from tests.memory.servers.model import Model
from tests.memory.servers.processes import FakeProcesses

_RULE = re.compile(r'path "([^"]+)"')
_DATA, _FOLDERS = f"{ENTRIES}/data/", f"{ENTRIES}/metadata/"
_OPERATOR = "operator"
_UNAUTHENTICATED = frozenset({LOGIN, "sys/init", "sys/unseal"})


@dataclass(slots=True)
class InjectedBugs:
    """Each switch turns on one fault that a check must detect."""

    logs_no_refusals: bool = False
    logs_secrets: bool = False
    ignores_wildcards: bool = False
    stays_sealed: bool = False  # even after a restart


@dataclass(slots=True)
class FakeVault:
    """Called as :data:`sim.documented.servers.vault.client.Call`.

    ``tokens``: token → its service, or the operator; ``policies``: service → the paths that it may read; ``logins``:
    service → its secret id; ``entries``: path → versions.
    """

    spec: ServerSpec
    processes: FakeProcesses
    bugs: InjectedBugs = field(default_factory=InjectedBugs)
    sealed: bool = True
    tokens: dict[str, str] = field(default_factory=dict)
    policies: dict[str, list[str]] = field(default_factory=dict)
    logins: dict[str, str] = field(default_factory=dict)
    entries: dict[str, list[Mapping[str, str]]] = field(default_factory=dict)
    _starts: int = 1

    def __call__(self, method: str, path: str, token: str, body: Any) -> HttpAnswer:
        self.processes.require(self.spec.name)
        self._unseal_after_restart()
        if self.sealed and path not in {"sys/init", "sys/unseal"}:
            return _answer(503, "Vault is sealed")
        service = str(body["role_id"]) if path == LOGIN else self.tokens.get(token, "")
        if service == _OPERATOR or path in _UNAUTHENTICATED or self._is_allowed(service, method, path):
            answer = self._handle(method, path, token, body)
        else:
            answer = _answer(403, "permission denied")
        self._log(service, path, answer)
        return answer

    def _unseal_after_restart(self) -> None:
        starts = self.processes[self.spec.name].starts
        if starts != self._starts and not self.bugs.stays_sealed:
            self.sealed = False
        self._starts = starts

    def _is_allowed(self, service: str, method: str, path: str) -> bool:
        """No policy here allows more than reading."""
        rules = self.policies.get(service, ())
        matches = path in rules if self.bugs.ignores_wildcards else any(fnmatchcase(path, rule) for rule in rules)
        return method == "GET" and matches

    def _handle(self, method: str, path: str, token: str, body: Any) -> HttpAnswer:
        if path == LOGIN:
            return self._log_in(body["role_id"], body["secret_id"])
        if path.startswith(_DATA):
            return self._entry(method, path.removeprefix(_DATA), body)
        if path.startswith(_FOLDERS):
            names = [name for name in self.entries if name.startswith(path.removeprefix(_FOLDERS))]
            return _answer(200, {"data": {"keys": names}})
        return _answer(200, self._administer(path, token, body))

    def _log_in(self, service: str, secret_id: str) -> HttpAnswer:
        if self.logins.get(service) != secret_id:
            return _answer(400, "invalid role or secret ID")
        token = f"token-{len(self.tokens)}"
        self.tokens[token] = service
        return _answer(200, {"auth": {"client_token": token}})

    def _entry(self, method: str, name: str, body: Any) -> HttpAnswer:
        versions = self.entries.setdefault(name, [])
        if method == "POST":
            versions.append(body["data"])
        return _answer(200, {"data": {"version": len(versions), "data": versions[-1]}})

    def _administer(self, path: str, token: str, body: Any) -> Mapping[str, Any]:
        match path.split("/"):
            case ["sys", "init"]:
                self.tokens["first"] = _OPERATOR
                return {"keys": ["key"], "root_token": "first"}
            case ["sys", "unseal" | "seal" as verb]:
                self.sealed = verb == "seal"
            case ["auth", "token", "create"]:
                self.tokens[body["id"]] = _OPERATOR
            case ["auth", "token", "revoke-self"]:
                del self.tokens[token]
            case ["sys", "policies", "acl", service]:
                self.policies[service] = _RULE.findall(body["policy"])
            case ["auth", "approle", "role", service, "custom-secret-id"]:
                self.logins[service] = body["secret_id"]
        return {"data": {"stdout/": {}}}

    def _log(self, service: str, path: str, answer: HttpAnswer) -> None:
        refused = answer.status >= 400
        if refused and self.bugs.logs_no_refusals:
            return
        line = {
            "type": "response",
            "auth": {"metadata": {"role_name": service}},
            "request": {"path": path},
            "response": answer.text if self.bugs.logs_secrets else "hmac-sha256:…",
            **({"error": "permission denied"} if refused else {}),
        }
        self.processes.write(self.spec.name, json.dumps(line))


def _answer(status: int, document: Mapping[str, Any] | str) -> HttpAnswer:
    """A string is an error message."""
    content = {"errors": [document]} if isinstance(document, str) else document
    return HttpAnswer("the modelled Vault", status, json.dumps(content).encode())


def client(spec: ServerSpec, processes: FakeProcesses) -> VaultServer:
    """Its ``call`` is the :class:`FakeVault`."""
    return VaultServer(spec.name, FakeVault(spec, processes), lambda _: None)


MODEL = Model(client=client, set_up=set_up)
