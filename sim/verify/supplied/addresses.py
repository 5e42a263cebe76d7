"""Reads a server's address and account from a URL or a connection string."""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import dataclass
from urllib.parse import parse_qsl, unquote

from sim.servers.managed import Account

_HOST_AND_PORT = r"(?P<host>[A-Za-z0-9](?:[A-Za-z0-9.-]{0,251}[A-Za-z0-9])?)(?::(?P<port>\d{1,5}))?"
_DATABASE = r"""(?:/(?P<database>[^\s?;"'#]*))?"""
_URL = re.compile(
    r"\b(?P<scheme>[a-z][a-z0-9]{1,15})(?:\+(?!sentinel|cluster)\w{1,20})?://"
    rf"(?:(?P<user>[^:/@\s]*)(?::(?P<password>[^/@\s]*))?@)?{_HOST_AND_PORT}(?![\w$%{{-]|\.\w){_DATABASE}"
    r"""(?:\?(?P<query>[^\s"']*))?"""
)
_GO_DSN = re.compile(rf"(?P<user>[\w.-]+)(?::(?P<password>\S*))?@tcp\({_HOST_AND_PORT}\){_DATABASE}(?P<query>)")
_KEYWORD = re.compile(r"(?:^|[;\s])\s?([A-Za-z]+(?: id)?)=([^;\s]*)", re.IGNORECASE)
_MAX_STRING_LENGTH = 2048
_MAX_PORT = 65535


@dataclass(frozen=True, slots=True)
class Address:
    """``scheme`` is empty and ``port`` is 0 where the text has none."""

    host: str
    port: int = 0
    scheme: str = ""
    account: Account = Account()  # noqa: RUF009 - it is frozen


def urls_in(text: str) -> Iterator[Address]:
    return (_address(url, url["scheme"]) for url in _URL.finditer(text))


def connection_string(text: str) -> Address | None:
    """In the form of Go's MySQL driver, of libpq or of ADO.NET."""
    if len(text) > _MAX_STRING_LENGTH:
        return None
    if dsn := _GO_DSN.match(text):
        return _address(dsn, "mysql")
    values = {key.lower(): value for key, value in _KEYWORD.findall(text)}

    def value(*keys: str) -> str:
        return next((values[key] for key in keys if key in values), "")

    address = plain_address(value("host", "server"))
    account = Account(
        value("user", "username", "user id", "uid"), value("password", "pwd"), value("dbname", "database")
    )
    if address is None or not account.database:
        return None
    return Address(address.host, port_of(value("port")) or address.port, account=account)


def plain_address(text: str) -> Address | None:
    """From ``host`` or ``host:port``."""
    address = re.fullmatch(_HOST_AND_PORT, text.strip())
    return Address(address["host"].lower(), port_of(address["port"] or "")) if address else None


def port_of(text: str) -> int:
    """0 if it is none."""
    return int(text) if re.fullmatch("[0-9]{1,5}", text) and int(text) <= _MAX_PORT else 0


def _address(parts: re.Match[str], scheme: str) -> Address:
    query = dict(parse_qsl(parts["query"] or ""))
    user, password = (unquote(parts[key] or "") or query.get(key, "") for key in ("user", "password"))
    account = Account(user, password, unquote(parts["database"] or ""))
    return Address(parts["host"].lower(), port_of(parts["port"] or ""), scheme, account)
