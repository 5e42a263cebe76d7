"""When PostgreSQL syncs a commit."""

from __future__ import annotations

import re

from sim.servers.discovered.container import Container, text_of
from sim.servers.discovered.tuning import SettingValues, Tuning, Unsynced, is_off, with_all_flags
from sim.servers.postgresql.capacity import parameter

REPORTED = ("fsync", "synchronous_commit", "wal_writer_delay", "full_page_writes", "max_connections")
"""The parameters that are read from the running server, as they apply to the application's user and database."""
_NAMES = ("fsync", "synchronous_commit")


def _configured(container: Container) -> SettingValues:
    container = with_all_flags(container)
    values = {name: text_of(parameter(container, name)) for name in _NAMES}
    if container.is_bitnami:
        values["fsync"] = values["fsync"] or text_of(container.variable("POSTGRESQL_FSYNC"))
    if re.search(r"(?:^|\bpostgres\s(?:[^;&|\n]*\s)?)-F(?:\s|$)", container.command_line):
        values["fsync"] = "off"
    return {name: value for name, value in values.items() if value}


def _unsynced(settings: SettingValues) -> list[Unsynced]:
    found = []
    if is_off(settings.get("fsync", "on")):
        found.append(Unsynced("fsync=off", "Set fsync to on."))
    if is_off(settings.get("synchronous_commit", "on")):
        window = "the commits of up to three times wal_writer_delay"
        found.append(Unsynced("synchronous_commit=off", "Set synchronous_commit to on.", window, is_buffered=True))
    return found


TUNING = Tuning(_configured, _unsynced, names=_NAMES)
