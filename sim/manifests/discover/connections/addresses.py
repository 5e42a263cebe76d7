"""Reads hosts, accounts and options from URLs and connection strings, in the forms of the common drivers."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import dataclass, field, replace
from urllib.parse import unquote, unquote_plus

from sim.servers.discovered.managed import Account

_SCHEME = r"[A-Za-z][\w+]{0,30}(?::[a-z][\w+-]{0,20}){0,3}"
_NEXT_URL = rf"[,;]{_SCHEME}://"
# People leave an @ in a user's name or a password unescaped, so the host begins after the last one.
_LOGIN = (
    r"""(?P<login>(?P<user>[^:/\s?#;,"']*)"""
    r"""(?::(?!\d+[;?]\w+=)(?P<password>[^/@\s]*(?:@[^/@\s"',;?]*)*))?)@"""
)
URL = re.compile(
    rf"(?P<scheme>\b{_SCHEME}|)://(?:{_LOGIN})?"
    rf"""(?P<hosts>(?:(?!{_NEXT_URL})[^/\s?#;"'<>|&\\`])*)"""
    rf"""(?P<path>/(?:(?!{_NEXT_URL})[^\s?;"'#])*)?"""
    rf"""(?P<query>(?!{_NEXT_URL})[?;](?:(?!{_NEXT_URL})[^\s"'])*)?"""
)
_GO_DSN = re.compile(
    r"(?<![\w/.-])(?:(?P<user>[\w.-]{1,128})(?::(?!//)(?P<password>\S{0,256}))?@)?(?:tcp|unix)\((?P<hosts>[^()\s]*)\)"
    r"""(?P<path>/[^\s?"']*)?(?P<query>\?[^\s"']*)?"""
)
_HOST_AND_PORT = re.compile(
    r"(?P<host>[A-Za-z0-9](?:[\w.-]{0,251}[A-Za-z0-9])?)\.?(?::(?:(?P<port>\d{1,5})|(?P<variable>[$%{].*)))?", re.ASCII
)
_PDO_DRIVER = re.compile(r"(?i:dbi:)?(mysql|pgsql|Pg|MariaDB|sqlsrv):(?=\w+=)")
_ADO_PAIR = re.compile(r"""\s*([A-Za-z][\w ]*)=\s*("(?:[^"]|"")*"|'(?:[^']|'')*'|\{[^{}]*\}|[^;]*?)\s*(?:;+|$)""")
_LIBPQ_PAIR = re.compile(r"(\w+)(?: = |=)('(?:[^'\\]|\\.)*'|\S*)(?:\s+|$)")
_COMMA_PAIR = re.compile(r"(\w+)=([^,]*)(?:,|$)")
_ADDR_WITH_A_PORT = re.compile(r"(?:^|,)addr=[\w.-]+:\d+(?:,|$)")
_OPTION = re.compile(r"[?&;]([\w.-]+)=([^&;]*)")
_HOST_KEYS = ("host", "server", "datasource", "address", "addr", "hostaddr")
_USER_KEYS = ("user", "username", "userid", "uid")
_PASSWORD_KEYS = ("password", "pwd")
_DATABASE_KEYS = ("dbname", "database", "initialcatalog", "databasename", "defaultdatabase", "virtualhost", "db")
_REDIS_OPTIONS = frozenset({"password", "ssl", "abortconnect", "defaultdatabase", "connecttimeout", "allowadmin"})
_WRAPPERS = frozenset({"jdbc", "r2dbc", "pool", "aws", "aws-wrapper", "otel", "p6spy", "db", "sqla"})
_SCHEME_ALIASES = {"pyamqp": "amqp", "librabbitmq": "amqp", "valkeys": "rediss", "pg": "postgresql"}
_MAX_STRING_LENGTH = 2048
_MAX_PORT = 65535


@dataclass(frozen=True, slots=True)
class Address:
    """Where a URL or a connection string leads.

    ``host`` is in lower case, and empty if it is a socket or a placeholder. ``port`` is 0 if there is none.
    """

    host: str
    port: int = 0
    scheme: str = ""
    """The scheme without the driver's name: ``postgresql`` for ``jdbc:postgresql`` and for ``postgresql+asyncpg``."""
    account: Account = Account()  # noqa: RUF009 - it is frozen
    options: Mapping[str, str] = field(default_factory=dict, repr=False, compare=False)
    """By their names in lower case and without separators: ``sslmode`` for ``SSL Mode``."""
    written_password: str | None = field(default=None, repr=False, compare=False)
    """As the text has it, with its escapes. None if it gives no password, not even an empty one."""
    has_unknown_port: bool = False


def addresses_in(text: str) -> list[Address]:
    """Lists one address for each host of a connection string, or of the URLs anywhere in a text."""
    text = text.strip()
    may_be_keywords = "=" in text and "\n" not in text and len(text) <= _MAX_STRING_LENGTH
    if may_be_keywords and (addresses := _of_keywords(text) or _of_redis_options(text)):
        return addresses
    addresses = []
    if "tcp(" in text or "@unix(" in text:
        for dsn in _GO_DSN.finditer(text):
            addresses += _of_go_dsn(dsn)
    if "://" in text:
        for url in URL.finditer(text):
            addresses += _of_url(url)
    return addresses


def plain_addresses(text: str) -> list[Address]:
    """Reads ``host`` or ``host:port``, or a list of them. With ``user:password@`` it may have a path, as in Spring."""
    addresses: list[Address] = []
    for part in map(str.strip, text.split(",")):
        url = URL.fullmatch(f"://{part}")
        if url and (url["password"] or url["hosts"] == part):
            addresses += _of_url(url)
    return [address for address in addresses if address.host]


def with_new_address(text: str, host: str, new: Callable[[int], str | None]) -> str:
    """Points a connection string, or ``host:port``, elsewhere. A bare host stays: it has no place for a port.

    ``new`` returns ``address:port`` for the written port, which may be 0; None leaves it as it is.
    """
    name = rf"(?<![\w.-]){re.escape(host)}\.?(?![\w.-])"

    def moved(address: re.Match[str]) -> str:
        return new(port_of(address[1] or "")) or address[0]

    def in_hosts(url: re.Match[str]) -> str:
        hosts = re.sub(rf"{name}(?::(\d+))?", moved, url["hosts"])
        return url.string[url.start() : url.start("hosts")] + hosts + url.string[url.end("hosts") : url.end()]

    if (keywords := _of_keywords(text.strip())) and not re.search(rf"{name}:\d", text):
        address, _, port = (new(keywords[0].port) or "").partition(":")
        return _with_new_keywords(text, name, address, port) if address else text
    if "tcp(" in text or "://" in text:
        return URL.sub(in_hosts, _GO_DSN.sub(in_hosts, text))
    if _of_redis_options(text):
        return re.sub(rf"(?<!=){name}(?::(\d+))?(?=,|$)", moved, text)
    return re.sub(rf"{name}:(\d+)\b(?!@)", moved, text)


def _with_new_keywords(text: str, name: str, address: str, port: str) -> str:
    key = r"(?i)\b((?:host|server|data ?source|addr(?:ess)?)\s*=\s*['\"]?(?:tcp:)?)"
    text, with_port = re.subn(rf"{key}{name}, ?\d+", rf"\g<1>{address},{port}", text)
    text = re.sub(key + name, rf"\g<1>{address}", text)
    text, ports = re.subn(r"(?i)\b(port\s*=\s*['\"]?)\d+", rf"\g<1>{port}", text)
    if with_port or ports:
        return text
    has_spaces = len(_pairs(text, _LIBPQ_PAIR)) > len(_pairs(text, _ADO_PAIR))
    return f"{text.rstrip('; ')}{' ' if has_spaces else ';'}port={port}"


def port_of(text: str) -> int:
    """Returns 0 if the text is no port."""
    return int(text) if re.fullmatch("[0-9]{1,5}", text) and int(text) <= _MAX_PORT else 0


def _of_url(url: re.Match[str]) -> Iterator[Address]:
    scheme = _server_scheme(url["scheme"])
    written = _by_name(_OPTION.findall(url["query"] or ""))
    options = {name: unquote_plus(value) for name, value in written.items()}
    database = (url["path"] or "")[1:]
    if scheme.startswith(("amqp", "redis")) and not database.startswith("/"):
        database = database.partition("/")[0]  # Symfony appends the name of a queue
    in_options = _account_in(options)
    account = Account(
        unquote(url["user"] or "") or in_options.user,
        unquote(url["password"] or "") or in_options.password,
        unquote(database) or in_options.database,
    )
    password = url["password"] or _first(written, _PASSWORD_KEYS) or url["password"]
    address = Address("", scheme=scheme, account=account, options=options, written_password=password)
    return _for_each_host(address, url["hosts"].rstrip(",)]") or options.get("host", ""))


def _server_scheme(written: str) -> str:
    names = [name for name in re.split("[:+]", written.lower()) if name not in _WRAPPERS] or [""]
    if names[-1] in {"sentinel", "cluster", "srv", "unix", "socket"}:  # no single server listens at that host
        return "+".join(names)
    return _SCHEME_ALIASES.get(names[0], names[0])


def _of_go_dsn(dsn: re.Match[str]) -> Iterator[Address]:
    if dsn["user"] or dsn["path"]:
        account = Account(dsn["user"] or "", dsn["password"] or "", (dsn["path"] or "")[1:])
        options = _by_name(_OPTION.findall(dsn["query"] or ""))
        address = Address("", scheme="mysql", account=account, options=options, written_password=dsn["password"])
        yield from _for_each_host(address, dsn["hosts"])


def _of_keywords(text: str) -> list[Address]:
    """Reads the forms of ADO.NET, ODBC, PDO and libpq, and Go's ``addr=host:6379,db=0``."""
    driver = _PDO_DRIVER.match(text)
    text = text[driver.end() :] if driver else text
    forms = (_pairs(text, _ADO_PAIR), _pairs(text, _LIBPQ_PAIR))
    written = _pairs(text, _COMMA_PAIR) if _ADDR_WITH_A_PORT.search(text) else max(forms, key=len)
    options = {name: _unquote(value, has_backslashes=written is forms[1]) for name, value in written.items()}
    hosts = _first(options, _HOST_KEYS)
    account = _account_in(options)
    if not hosts or "://" in hosts or not (driver or account.database or account.password):
        return []
    address = Address(
        "",
        port=port_of(options.get("port", "")),
        scheme=_server_scheme(driver[1]) if driver else "",
        account=account,
        options=options,
        written_password=account.password if options.keys() & _PASSWORD_KEYS else None,
    )
    # SQL Server's clients write tcp:HOST,PORT.
    return list(_for_each_host(address, re.sub(r", ?(?=\d+$)", ":", hosts.removeprefix("tcp:"))))


def _of_redis_options(text: str) -> list[Address]:
    """Reads the form of StackExchange.Redis: ``host:6380,password=…,ssl=true``."""
    parts = [part.strip().partition("=") for part in text.split(",")]
    hosts = [name for name, equals, _ in parts if name and not equals]
    options = _by_name((name, value) for name, equals, value in parts if equals)
    if not hosts or _REDIS_OPTIONS.isdisjoint(options) or not all(map(_HOST_AND_PORT.fullmatch, hosts)):
        return []
    scheme = "redis+sentinel" if "servicename" in options else "redis"
    password = options.get("password")
    address = Address("", scheme=scheme, account=_account_in(options), options=options, written_password=password)
    return list(_for_each_host(address, ",".join(hosts)))


def _for_each_host(address: Address, hosts: str) -> Iterator[Address]:
    for part in hosts.split(","):
        if named := _HOST_AND_PORT.fullmatch(part.strip()):
            port = port_of(named["port"] or "") or address.port
            yield replace(address, host=named["host"].lower(), port=port, has_unknown_port=bool(named["variable"]))
        else:
            yield address


def _pairs(text: str, form: re.Pattern[str]) -> dict[str, str]:
    """Returns nothing unless the whole text is of that form."""
    pairs = []
    position = 0
    while position < len(text):
        pair = form.match(text, position)
        if pair is None:
            return {}
        pairs.append((pair[1], pair[2]))
        position = pair.end()
    return _by_name(pairs)


def _unquote(value: str, *, has_backslashes: bool) -> str:
    if len(value) < 2 or value[0] + value[-1] not in {'""', "''", "{}"} or value.startswith("{{"):
        return value
    inner, quote = value[1:-1], value[-1]
    return re.sub(r"\\(.)", r"\1", inner) if has_backslashes else inner.replace(quote * 2, quote)


def _by_name(pairs: Iterable[tuple[str, str]]) -> dict[str, str]:
    return {re.sub(r"[ _.-]", "", name.lower()): value for name, value in pairs}


def _account_in(options: Mapping[str, str]) -> Account:
    return Account(_first(options, _USER_KEYS), _first(options, _PASSWORD_KEYS), _first(options, _DATABASE_KEYS))


def _first(options: Mapping[str, str], names: Iterable[str]) -> str:
    return next((options[name] for name in names if name in options), "")
