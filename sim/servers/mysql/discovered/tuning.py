"""When MySQL and MariaDB sync a commit."""

from __future__ import annotations

from sim.servers.discovered.container import Container, parse_image, text_of
from sim.servers.discovered.tuning import SettingValues, Tuning, Unsynced, is_off, with_all_flags
from sim.servers.mysql.discovered.capacity import has_flag, variable

FLUSH = "innodb_flush_log_at_trx_commit"
_TIMEOUT, _METHOD, _SYNC_BINLOG = "innodb_flush_log_at_timeout", "innodb_flush_method", "sync_binlog"
REPORTED = (FLUSH, _TIMEOUT, _METHOD, _SYNC_BINLOG, "log_bin", "innodb_doublewrite", "max_connections")
"""The variables that are read from the running server."""


def configured(container: Container, *, logs_by_default: bool) -> SettingValues:
    container = with_all_flags(container)
    logs = (logs_by_default or has_flag(container, "log_bin")) and not has_flag(container, "(?:skip|disable)_log_bin")
    names = (FLUSH, _TIMEOUT, _METHOD, _SYNC_BINLOG)
    values = {name: value for name in names if (value := text_of(variable(container, name)))}
    return values | {"log_bin": "ON" if logs else "OFF"}


def _configured(container: Container) -> SettingValues:
    return configured(container, logs_by_default=not parse_image(container.image).line.startswith("5"))


def _unsynced(settings: SettingValues) -> list[Unsynced]:
    found, every = [], settings.get(_SYNC_BINLOG, "1")
    if settings.get(FLUSH) in {"0", "2"}:
        window = f"the commits of about the last {settings.get(_TIMEOUT, '1')} s"
        found.append(Unsynced(f"{FLUSH}={settings[FLUSH]}", f"Set {FLUSH} to 1.", window, is_buffered=True))
    if every.isdigit() and every != "1" and not is_off(settings.get("log_bin", "OFF")):
        # Crash recovery rolls back a prepared transaction that the binary log lacks.
        window = "the commits that its binary log has not synced"
        found.append(Unsynced(f"{_SYNC_BINLOG}={every}", f"Set {_SYNC_BINLOG} to 1.", window))
    if settings.get(_METHOD, "").lower() == "nosync":
        found.append(Unsynced(f"{_METHOD}=nosync", f"Remove {_METHOD}, or set it to O_DIRECT."))
    return found


TUNING = Tuning(_configured, _unsynced, names=(FLUSH, _SYNC_BINLOG))
