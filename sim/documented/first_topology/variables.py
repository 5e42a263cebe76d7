"""Finds what a program's variables point at, and rewrites them as references. No password is ever copied."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field

from sim.manifests.compose.part import PlatformPart, Variable
from sim.manifests.discover.connections.addresses import URL, addresses_in
from sim.manifests.discover.connections.hosts import hosts_in
from sim.servers.discovered.store import TopologySection
from sim.support.redaction import GATE
from sim.topology.plan.model import ENDPOINT_HOST

_MYSQL, _RABBITMQ, _REDIS, _STORE = (
    TopologySection.DATABASE,
    TopologySection.BROKER,
    TopologySection.CACHE,
    TopologySection.OBJECT_STORE,
)
_KINDS = {  # in this order, because of REDIS_DB
    _REDIS: re.compile(r"REDIS"),
    _RABBITMQ: re.compile(r"RABBIT|AMQP"),
    _STORE: re.compile(r"MINIO|(^|_)(S3|AWS)_"),
    _MYSQL: re.compile(r"MYSQL|MARIADB|DATASOURCE|(^|_)(DB|DATABASE)_"),
}
_ENDINGS = {
    "host": "HOST|HOSTNAME|SERVER",
    "port": "PORT",
    "user": "USER|USERNAME|ACCESS_KEY(?<!SECRET_ACCESS_KEY)|ACCESS_KEY_ID",
    "password": "PASS|PASSWORD|PWD|SECRET|SECRET_KEY|SECRET_ACCESS_KEY",
    "path": "DATABASE|NAME|DB|VHOST|VIRTUAL_HOST|BUCKET",
    "url": "ENDPOINT|ENDPOINT_URL",
}
_GIVEN: Mapping[TopologySection, Mapping[str, str]] = {
    _MYSQL: {
        "host": "DB_HOST",
        "port": "DB_PORT",
        "user": "DB_USERNAME",
        "password": "DB_PASSWORD",
        "path": "DB_DATABASE",
    },
    _RABBITMQ: {
        "host": "RABBITMQ_HOST",
        "port": "RABBITMQ_PORT",
        "user": "RABBITMQ_USER",
        "password": "RABBITMQ_PASSWORD",
        "path": "RABBITMQ_VHOST",
    },
    _REDIS: {"host": "REDIS_HOST", "port": "REDIS_PORT", "user": "REDIS_USERNAME", "password": "REDIS_PASSWORD"},
    _STORE: {
        "url": "AWS_ENDPOINT_URL",
        "user": "AWS_ACCESS_KEY_ID",
        "password": "AWS_SECRET_ACCESS_KEY",
        "path": "AWS_BUCKET",
    },
}
_SECRET_NAME = re.compile(r"PASS|PWD|SECRET|TOKEN|CREDENTIAL|SALT|(^|_)(API)?KEY(_ID)?$", re.IGNORECASE)
_SECRET_INSIDE = re.compile(r"://[^/\s]+@|(pass(word)?|pwd|secret|token|key)=", re.IGNORECASE)
_HARMLESS = re.compile(r"true|false|[0-9]{1,5}|[a-z]{0,12}")
_TOKEN_KEY = "JWT_SECRET"  # noqa: S105 - the name of a variable, which a program gets only if it asks
_VALID_NAME = re.compile(r"[A-Za-z_][A-Za-z0-9_.]*")


def kind_in(variable: str) -> TopologySection | None:
    """The kind of server that a variable's name speaks of."""
    return next((kind for kind, pattern in _KINDS.items() if pattern.search(variable.upper())), None)


def named_parts(
    name: str, variable: Variable, by_host: Mapping[str, PlatformPart]
) -> Iterator[tuple[PlatformPart, int | None]]:
    """The parts whose host names are in a variable, with the port if it has one."""
    text = variable.text or ""
    # Compose allows names that Kubernetes does not.
    found = hosts_in(name, text) or [(address.host, None) for address in addresses_in(text)]
    if re.search(r"HOST|ADDR|SERVER", name.upper()):
        found.append((text.partition(":")[0], None))
    for host, port in found:
        inside = host.partition(".")[0] if ".svc" in host or host.count(".") == 1 else host
        if part := by_host.get(host) or by_host.get(inside):
            yield part, port


def is_secret(name: str, text: str) -> bool:
    return (
        bool(_SECRET_NAME.search(name))
        and not name.upper().endswith(("_FILE", "_TTL"))
        and text not in {"true", "false"}
    )


def holds_secret(word: str) -> bool:
    return bool(_SECRET_INSIDE.search(word)) or GATE.safeguard(word) != word


@dataclass(slots=True)
class Rewriter:
    """Rewrites the variables of all programs. The same password becomes the same generated secret everywhere.

    ``urls``: a part's name → the variable that has its URL.
    """

    by_host: Mapping[str, PlatformPart]
    urls: Mapping[str, str]
    _secrets: dict[str, str] = field(default_factory=dict, repr=False)

    def rewritten(
        self, part: PlatformPart, uses: frozenset[TopologySection], called: frozenset[str]
    ) -> tuple[dict[str, str], list[str]]:
        """(its ``env``, the names of the variables that are left out). What sim gives anyway is in neither."""
        env, left_out = {}, []
        for name, variable in part.variables.items():
            value = self._value(name, variable, uses, called) if _VALID_NAME.fullmatch(name) else None
            if value is None:
                left_out.append(name)
            elif value != f"${{{name}}}" or name == _TOKEN_KEY:
                env[name] = value
        return env, left_out

    def _value(
        self, name: str, variable: Variable, uses: frozenset[TopologySection], called: frozenset[str]
    ) -> str | None:
        text = variable.text or ""
        target = next((part for part, _ in named_parts(name, variable, self.by_host)), None)
        url = URL.fullmatch(text)
        if target and target.kind in uses:
            return _of_server(target.kind, text, url)
        if (kind := kind_in(name)) in uses and (given := _given_for(kind, name)):
            return f"${{{given}}}"
        if name in {self.urls.get(name) for name in called} or name == _TOKEN_KEY:
            return f"${{{name}}}"
        if url and target and (address := self._of_program(target, url, called)):
            return address
        if is_secret(name, text) and variable.text != "":
            return self._secret(name, text)
        harmless = target is not None or not variable.private or _HARMLESS.fullmatch(text)
        return variable.text if harmless and "${" not in text and not holds_secret(text) else None

    def _of_program(self, target: PlatformPart, url: re.Match[str], called: frozenset[str]) -> str | None:
        rest = (url["path"] or "") + (url["query"] or "")
        if holds_secret(rest) or "${" in url[0]:
            return None
        if url["scheme"] == "http" and not url["login"] and target.name in called and target.name in self.urls:
            return f"${{{self.urls[target.name]}}}{rest}"
        user, _, password = (url["login"] or "").partition(":")
        secret = self._secret(f"{target.label}-password", password)
        return url[0].replace(f"{url['login']}@", f"{user}:{secret}@", 1) if password else None

    def _secret(self, name: str, text: str) -> str:
        wanted = re.sub(r"[^a-z0-9]+", "-", name.lower()).strip("-")
        return f"${{secret.{self._secrets.setdefault(text, wanted) if text else wanted}}}"


def _given_for(kind: TopologySection | None, name: str) -> str | None:
    roles = (role for role, endings in _ENDINGS.items() if re.search(rf"(^|_)({endings})$", name.upper()))
    return _GIVEN[kind].get(next(roles, "")) if kind else None


def _of_server(kind: TopologySection | None, text: str, url: re.Match[str] | None) -> str | None:
    given = {role: f"${{{name}}}" for role, name in _GIVEN[kind].items()} if kind else {}
    if "host" not in given:
        return given["url"] + (url["path"] or "") if url else f"${{{ENDPOINT_HOST}}}"
    if url is None and addresses_in(text):  # its form would be lost
        return None
    if url is None:
        return f"{given['host']}:{given['port']}" if ":" in text else given["host"]
    # JDBC takes the account from properties of its own.
    login = "" if url["scheme"].startswith("jdbc") else f"{given['user']}:{given['password']}@"
    path = f"/{given['path']}" if "path" in given else url["path"] or ""
    query = "" if holds_secret(url["query"] or "") or "${" in text else url["query"] or ""
    return f"{url['scheme']}://{login}{given['host']}:{given['port']}{path}{query}"
