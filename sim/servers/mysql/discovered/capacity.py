"""MySQL's limit on connections, and its binary log."""

from __future__ import annotations

import math
import re

from sim.servers.discovered.capacity import DAY_S, GIB, ConnectionLimit, KeptLog, number_of, size_text
from sim.servers.discovered.container import Container, Value, parse_image, text_of

_CONNECTIONS = 151


def variable(container: Container, name: str) -> Value | None:
    """MySQL takes a dash for each underscore, and the command line before a file."""
    spelled = name.replace("_", "[-_]")
    given = re.findall(rf"--((?:loose[-_])?{spelled})[= ]", container.command_line)
    names = [f"{loose}{each}" for each in (name, name.replace("_", "-")) for loose in ("", "loose-", "loose_")]
    return container.option(given[-1]) if given else next(filter(None, map(container.setting, names)), None)


def has_flag(container: Container, pattern: str) -> bool:
    """An option that needs no value, on the command line or in a file."""
    texts = (
        container.command_line,
        *(text_of(each) for path, each in container.files.items() if path.endswith(".cnf")),
    )
    spelled = pattern.replace("_", "[-_]")
    return any(re.search(rf"(?:--|^[ \t]*)(?:{spelled})(?![\w-])", text, re.MULTILINE) for text in texts)


def connection_limit(container: Container) -> ConnectionLimit:
    given = variable(container, "max_connections")
    limit = ConnectionLimit(number_of(given, _CONNECTIONS), "max_connections", given is None)
    per_user = number_of(variable(container, "max_user_connections"), 0)
    return (
        ConnectionLimit(per_user, "max_user_connections", is_default=False)
        if 0 < per_user < limit.connections
        else limit
    )


def kept_log(container: Container) -> KeptLog | None:
    """Since 8.0 the binary log is on by default, and kept for 30 days. Before, it was off, and kept for ever."""
    is_old = parse_image(container.image).line.partition(".")[0] == "5"
    return binary_log(container, is_on=not is_old, default_s=0 if is_old else 30 * DAY_S)


def binary_log(container: Container, *, is_on: bool, default_s: int) -> KeptLog | None:
    """Only whole files expire, and only when the next is begun: there are two at least."""
    if has_flag(container, "(?:skip|disable)_log_bin") or not (is_on or has_flag(container, "log_bin")):
        return None
    file_bytes = number_of(variable(container, "max_binlog_size"), GIB)
    days = variable(container, "expire_logs_days")
    by_days_s = number_of(days, 1) * DAY_S if days else default_s
    kept_s = number_of(variable(container, "binlog_expire_logs_seconds"), by_days_s) or math.inf
    totals = (number_of(variable(container, name), 0) for name in ("max_binlog_total_size", "binlog_space_limit"))
    why, least_bytes = f"2 files x max_binlog_size {size_text(file_bytes)}", 2 * file_bytes
    if total_bytes := max(totals):
        why, least_bytes, kept_s = "the limit on its total size", total_bytes, 0
    path = text_of(variable(container, "log_bin"))
    fix = (
        "Lower max_binlog_size and binlog_expire_logs_seconds, or use --skip-log-bin without replicas and backups of it"
    )
    return KeptLog("binary log", least_bytes, why, fix, kept_s, path if path.startswith("/") else "")
