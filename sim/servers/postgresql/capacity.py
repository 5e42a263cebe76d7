"""PostgreSQL's limit on connections, and its write-ahead log."""

from __future__ import annotations

import re

from sim.servers.discovered.capacity import GIB, MIB, ConnectionLimit, KeptLog, number_of, size_text
from sim.servers.discovered.container import Container, Value, text_of

_CONNECTIONS, _RESERVED = 100, 3
_SEGMENT_BYTES = 16 * MIB


def parameter(container: Container, name: str) -> Value | None:
    """From ``-c name=value``, ``--name=value`` or a configuration file."""
    given = re.findall(rf"(?:^|\s)-c\s*['\"]?{name}=([^\s'\"]+)", container.command_line)
    return Value(given[-1]) if given else container.configured(name) or container.option(name.replace("_", "-"))


def connection_limit(container: Container) -> ConnectionLimit:
    """The user that the official image creates is a superuser, and may take the reserved connections too."""
    short = re.search(r"(?:^|\s)-N\s*(\d+)", container.command_line)
    given = Value(short[1]) if short else parameter(container, "max_connections")
    given = given or container.variable("POSTGRESQL_MAX_CONNECTIONS")
    reserved = 0
    if container.is_bitnami:
        reserved = number_of(parameter(container, "superuser_reserved_connections"), _RESERVED)
    return ConnectionLimit(number_of(given, _CONNECTIONS) - reserved, "max_connections", given is None)


def kept_log(container: Container) -> KeptLog:
    """Under load the log grows to ``max_wal_size``, or to what is kept for standbys and slots if that is more."""
    sizes = {
        "max_wal_size": number_of(parameter(container, "max_wal_size"), GIB, unit_bytes=MIB),
        "wal_keep_segments": number_of(parameter(container, "wal_keep_segments"), 0) * _SEGMENT_BYTES,
        **{
            name: number_of(parameter(container, name), 0, unit_bytes=MIB)
            for name in ("min_wal_size", "wal_keep_size", "max_slot_wal_keep_size")
        },
    }
    name = max(sizes, key=sizes.__getitem__)
    path = text_of(container.variable("POSTGRES_INITDB_WALDIR", "POSTGRESQL_INITDB_WAL_DIR"))
    return KeptLog("write-ahead log", sizes[name], f"{name} {size_text(sizes[name])}", f"Lower {name}", path=path)
