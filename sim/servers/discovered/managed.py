"""How sim runs a kind of server in place of a provider's: the ``MANAGED`` of its folder's ``managed.py``."""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field

ADMINISTRATOR = "sim_admin"
"""The account with which sim watches such a server. No application has it."""
INIT_SCRIPTS = "/docker-entrypoint-initdb.d"
DUMP_DIRECTORY = "/dump"
AUTHORITY_FILE, CERTIFICATE_FILE, KEY_FILE = "/tls/ca.crt", "/tls/tls.crt", "/tls/tls.key"
PEM_FILE = "/tls/tls.pem"
"""Has both the key and the certificate."""
CLIENTS_AUTHORITY_FILE = "/etc/sim-authority/ca.crt"
PRINT_DUMP = f"cat {DUMP_DIRECTORY}/part-* | gzip -dc"
"""A dump is gzipped, and split so that each part fits into a ConfigMap."""


@dataclass(frozen=True, slots=True)
class Account:
    """``database`` is a schema, a virtual host or a database's number."""

    user: str = ""
    password: str = field(default="", repr=False)
    database: str = ""


@dataclass(frozen=True, slots=True)
class Order:
    """What the server is to have when it first accepts connections."""

    accounts: Sequence[Account]
    administrators_password: str = field(repr=False)
    version: str
    has_dump: bool = False
    challenged: Sequence[Account] = ()
    """Those whose clients refuse a server that asks for no password."""
    host: str = ""
    """A name under which all clients reach it."""
    client_settings: Sequence[str] = field(default=(), repr=False)
    """Of each client, lines of ``name=value``: its scheme, host, options and variables. Names have only a-z and 0-9."""
    hosts: Sequence[str] = field(default=(), repr=False)
    """All names that lead to it."""


@dataclass(frozen=True, slots=True, kw_only=True)
class TlsPort:
    """For a protocol that does not negotiate TLS. Clients that are given no port connect to ``default_port``."""

    port: int
    default_port: int
    only_below: tuple[str, ...] = ("",)
    """The domains in which ``port`` always means TLS."""

    def is_meant_by(self, host: str, port: int) -> bool:
        return port == self.port and host.endswith(self.only_below)


@dataclass(frozen=True, slots=True, repr=False)
class Setup:
    """What its official image is given. ``files`` are by their paths."""

    variables: Mapping[str, str] = field(default_factory=dict)
    arguments: tuple[str, ...] = ()
    files: Mapping[str, str] = field(default_factory=dict)
    calls_itself: bool = False
    """By the order's ``host``, also while only its own pod can reach it."""
    command: tuple[str, ...] = ()
    """In place of the image's entrypoint."""
    group: int | None = None
    """That of an image which does not start as root. It gets the data directory."""
    web_port: int = 0
    """Where a developer can look at what the server has."""
    renewal: str = ""
    """A shell script that brings a running server up to date with ``files``, if only its first start reads them."""


@dataclass(frozen=True, slots=True)
class UrlChange:
    """For a client's variable that cannot work as it is. ``words`` tell of that, followed by the variable's name."""

    pattern: str
    replacement: str
    words: str


@dataclass(frozen=True, slots=True, kw_only=True)
class Managed:
    """``names`` and ``roles`` are regular expressions for a word of a variable, a key or a host, in capitals.

    A kind with ``Store.conventions`` has neither.
    """

    software: str = ""
    """What runs, where the store's title does not say."""
    names: str = ""
    """The words that name this software, or a provider's service of it."""
    roles: str = ""
    """The words that name only its purpose, and so suit other kinds too."""
    scheme: str
    tls: TlsPort | None = None
    proxied_tls_port: int = 0
    """For a server that listens either with TLS or without. A proxy in its pod terminates TLS there."""
    authority_variable: str = ""
    """Names the file of trusted certificates, for a client that ignores the system's."""
    url_variable: str
    """The variable from which applications most often take its URL."""
    url_change: UrlChange | None = None
    root_query: str = ""
    """What a URL needs at its end for the superuser's login."""
    defaults: Account
    """What clients use where they are given none."""
    image: str
    """With ``{version}`` in its tag."""
    version: str
    data_path: str
    setup: Callable[[Order], Setup]
    loads_sql: bool = False
    lacks: Callable[[str], str] = lambda _client_settings: ""
    """What such a client needs that this server does not have."""


def load_if_empty(listing_tables: str, clients: Sequence[str]) -> str:
    """For ``Setup.renewal``: pipes the dump into each client, unless the commands print a table, or fail.

    They must look at the whole server. A dump may choose its own database, and drop the tables there.
    """
    loads = "".join(f"  {PRINT_DUMP} | {client} >/dev/null\n" for client in clients)
    return f'tables=$({listing_tables})\nif [ -z "$tables" ]; then\n{loads}fi\n'


def first_lacking(by_sign: Mapping[str, str], client_settings: str) -> str:
    """For ``Managed.lacks``. Each key is a regular expression for the lines of a client that needs its value."""
    flags = re.IGNORECASE | re.MULTILINE
    return next((what for sign, what in by_sign.items() if re.search(sign, client_settings, flags)), "")
