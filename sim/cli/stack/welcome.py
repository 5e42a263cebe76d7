"""Suggests the next steps for a running stack: addresses, a login, example calls, the web consoles."""

from __future__ import annotations

import shlex
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path

from sim.documented.servers.kinds import KINDS
from sim.stacks.saved.state import authority_file
from sim.stacks.server_rows import ServerRow
from sim.topology.plan.model import LOOPBACK, Plan

_HOST = "http://127.0.0.1"
_DOCS = "/docs"
_SHOP = frozenset({"products", "auth"})


@dataclass(frozen=True, slots=True)
class SuggestedLogin:
    """An account that the welcome text suggests.

    ``secret`` is the name of the password among the stack's credentials, not the password itself.
    """

    user: str
    secret: str


@dataclass(frozen=True, slots=True)
class SecureAddress:
    """The ingress' HTTPS address. ``authority`` is the file of the certificate that a client has to trust."""

    host: str
    port: int
    authority: Path

    @property
    def url(self) -> str:
        return f"https://{self.host}:{self.port}"

    @property
    def resolve(self) -> str:
        """The value of curl's ``--resolve``, which maps the host to loopback."""
        return f"{self.host}:{self.port}:{LOOPBACK}"

    def lines(self, path: str) -> list[str]:
        """A curl command to copy."""
        return [
            f"HTTPS        {self.url}",
            "  curl -s \\",
            f"    --cacert {_from_home(self.authority)} \\",
            f"    --resolve {self.resolve} \\",
            f"    '{self.url}{path}'",
        ]


@dataclass(frozen=True, slots=True)
class Welcome:
    """Addresses on this machine; empty or None if the stack does not run the server.

    ``has_goods``: the stack has a catalogue, and an administrator can log in to fill it. ``own_gateway``: it is the
    user's, so its paths are unknown. ``own_services`` are the keys of those that sim's gateway calls over HTTP.
    """

    stack: str
    gateway: str
    secure: SecureAddress | None
    has_goods: bool
    administrator: SuggestedLogin | None
    broker: str
    broker_login: SuggestedLogin | None
    consoles: Mapping[str, str]
    own_gateway: bool = False
    own_services: tuple[str, ...] = ()

    @property
    def docs(self) -> str:
        return f"{self.gateway}{_DOCS}" if self.gateway and not self.own_gateway else ""

    @property
    def _path(self) -> str:
        """A path that needs no login."""
        if self.own_gateway or self.own_services:
            return "/" if self.own_gateway else f"/api/{self.own_services[0]}"
        return "/api/products?limit=3" if self.has_goods else "/health"

    def document(self) -> dict[str, object]:
        """The addresses and logins for ``--json``, without passwords."""
        consoles = {**({"rabbitmq": self.broker} if self.broker else {}), **self.consoles}
        found: dict[str, object] = {"consoles": consoles}
        if self.gateway:
            found |= {"gateway": self.gateway, "docs": self.docs}
        if self.secure:
            secure = self.secure
            found["https"] = {"url": secure.url, "resolve": secure.resolve, "authority": str(secure.authority)}
        if self.administrator:
            found["login"] = {"email": self.administrator.user, "password_secret": self.administrator.secret}
        return found

    def lines(self, secrets: Mapping[str, str]) -> list[str]:
        """Lines for people, within 80 columns. The passwords are valid for this stack only."""
        shown: list[str] = []
        if self.gateway:
            shown.append(f"Gateway      {self.gateway}{f'  (documentation: {_DOCS})' if self.docs else ''}")
            shown += _calls(self.gateway, self.administrator, secrets, path=self._path)
        if self.secure:
            shown += self.secure.lines(self._path)
        if self.broker and self.broker_login:
            login = self.broker_login
            shown.append(f"RabbitMQ     {self.broker}  ({login.user} {secrets[login.secret]})")
        shown += [f"{name.capitalize():<12} {url}" for name, url in self.consoles.items()]
        if self.gateway and self.has_goods:
            shown.append(f"Sample data  sim seed --stack {self.stack}")
        return shown

    def brief(self) -> list[str]:
        """One line for ``sim status``."""
        if not self.gateway:
            return []
        who = f", sign in as {self.administrator.user}" if self.administrator else ""
        return [f"Gateway      {self.docs or self.gateway}{who}"]


def welcome(stack: str, plan: Plan, rows: Sequence[ServerRow]) -> Welcome:
    """Built from the servers that are ready; the first of several replicas is used."""
    facts = {server.name: server.facts for server in plan.servers}
    users_programs = {server.name for server in plan.servers if not server.keeps_contract}
    ready = [row for row in rows if row.state == "ready"]

    secure = administrator = broker_login = None
    shop_services, own_services, own_gateway = set(), [], False
    for row in ready:
        server_facts = facts[row.name]
        if administrator is None and "admin_email" in server_facts:
            administrator = SuggestedLogin(server_facts["admin_email"], server_facts["admin_password_secret"])
        if row.kind == "traefik" and secure is None:
            secure = SecureAddress(server_facts["host"], row.ports["https"], authority_file(stack))
        elif row.kind == "rabbitmq" and broker_login is None:
            broker_login = SuggestedLogin(server_facts["admin_user"], server_facts["admin_password_secret"])
        elif row.kind == "gateway" and row.name in users_programs:
            own_gateway = True
        elif row.kind == "service" and row.name not in users_programs:
            shop_services.add(server_facts["service"])
        elif row.kind == "service" and "http" in row.ports:
            own_services.append(server_facts["service"])

    return Welcome(
        stack=stack,
        gateway=_url(ready, "gateway", "http"),
        secure=secure,
        has_goods=shop_services >= _SHOP,
        administrator=administrator,
        broker=_url(ready, "rabbitmq", "management"),
        broker_login=broker_login,
        consoles=_consoles(ready),
        own_gateway=own_gateway,
        own_services=tuple(own_services),
    )


def _consoles(ready: Sequence[ServerRow]) -> dict[str, str]:
    """Returns the URL of each web console by its name."""
    consoles = {}
    for kind in KINDS.values():
        if kind.console:
            name, port = kind.console
            if url := _url(ready, kind.name, port):
                consoles[name] = url
    return consoles


def _url(ready: Iterable[ServerRow], kind: str, port: str) -> str:
    return next((f"{_HOST}:{row.ports[port]}" for row in ready if row.kind == kind and port in row.ports), "")


def _from_home(path: Path) -> str:
    """The path quoted for a shell, with ``~`` for the home folder."""
    home = Path.home()
    return f"~/{shlex.quote(str(path.relative_to(home)))}" if path.is_relative_to(home) else shlex.quote(str(path))


def _calls(gateway: str, login: SuggestedLogin | None, secrets: Mapping[str, str], *, path: str) -> list[str]:
    """Two curl commands to copy: one without a login, one that logs in as the administrator."""
    calls = [f"  curl -s {shlex.quote(gateway + path)}"]
    if login:
        calls += [
            f"  curl -s {gateway}/api/auth/login \\",
            "    -H 'content-type: application/json' \\",
            f"""    -d '{{"email": "{login.user}",""",
            f"""         "password": "{secrets[login.secret]}"}}'""",
        ]
    return calls
