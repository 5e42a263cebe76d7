"""What the name of a variable or a key says about its value."""

from __future__ import annotations

import re
from dataclasses import dataclass
from enum import StrEnum
from functools import lru_cache

_RUN_TOGETHER = re.compile(r"^(PG|DB|MYSQL|REDIS)(?=HOST|PORT|USER|PASS|NAME|DATABASE)")
DOTNET_CONNECTION = re.compile("CONNECTION_?STRINGS_", re.IGNORECASE)
_CAMEL_CASE = re.compile(r"(?<=[a-z0-9])(?=[A-Z])")


class ConnectionPart(StrEnum):
    """A part of a connection. The value matches the end of a name, and the first that does holds."""

    URL = "URL|URI|DSN|CONNECTION_?STRING"
    USER = "USER_?NAME|USER|LOGIN"
    PASSWORD = "PASSWORD|PASSWD|PASS|PWD|AUTH_TOKEN|AUTH"  # noqa: S105 - names
    VIRTUAL_HOST = "VHOST|VIRTUAL_HOST"
    HOST = "HOST_?NAME|HOSTS?|ADDRS?|ADDRESS(?:ES)?|ENDPOINT|SERVER|IP|SERVICE"
    PORT = "PORT|PORT_NUMBER"
    DATABASE = "DBNAME|DATABASE|DB|NAME"
    DRIVER = "ENGINE|TYPE|DRIVER|ADAPTER|CONNECTION|CLIENT|DIALECT|VENDOR"
    TLS = "(?:USE_|ENABLE_)?(?:SSL|TLS)(?:_ENABLED?)?|SECURE|SCHEME|PROTOCOL"


@dataclass(frozen=True, slots=True)
class Name:
    """``ORDERS_DB_HOST`` has the role ``HOST``, and the ``prefix`` ORDERS and DB."""

    role: ConnectionPart | None
    prefix: tuple[str, ...]


def words_of(text: str) -> list[str]:
    """In capitals. ``PGHOST``, ``pgHost`` and ``pg.host`` have the same."""
    return re.findall("[A-Z0-9]+", _RUN_TOGETHER.sub(r"\1_", _CAMEL_CASE.sub("_", text).upper()))


@lru_cache(maxsize=4096)
def plain_name(name: str) -> str:
    """``spring.mail.host`` is ``SPRING_MAIL_HOST``."""
    return "_".join(words_of(name))


@lru_cache(maxsize=4096)
def read_name(name: str) -> Name:
    """A name that ends in ``_FILE`` is read like that of the value in the file."""
    joined = plain_name(name).removesuffix("_FILE")
    if entry := DOTNET_CONNECTION.search(joined):
        words = words_of(joined[entry.end() :])
        return Name(ConnectionPart.URL, (*words, "DB") if "DEFAULT" in words else tuple(words))
    if joined == "DSN":  # unlike URL alone, it is never the program's own address
        return Name(ConnectionPart.URL, ("DB",))
    for role in ConnectionPart:
        if ending := re.search(f"(?:^|_)(?:{role})$", joined):
            prefix = tuple(words_of(joined[: ending.start()]))
            return Name(ConnectionPart.DATABASE if role is ConnectionPart.VIRTUAL_HOST else role, prefix)
    return Name(None, tuple(words_of(joined)))
